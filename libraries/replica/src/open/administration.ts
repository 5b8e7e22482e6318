/**
 * Changes of members and of the leader. The protocols keep each change safe, and this file keeps it from causing an
 * outage.
 */

import { type CallOptions, cancelled, LONGEST_TIMER_MS, pause, QuorateError, waitFor } from "@quorate/calls";
import type { ChangeProblem, MembershipChange } from "@quorate/consensus";
import { checkMajority, type Group, HostError, publicError, transferLeadership } from "@quorate/host/portable";

import type { Requests } from "./requests.ts";

/** Pause before a membership change or a leadership transfer is retried. */
const RETRY_MS = 100;
/** The transient reasons to refuse a change, besides those that `publicError` knows. */
const TRANSIENT: ReadonlySet<ChangeProblem> = new Set(["outdated", "lagging"]);

export class Administration {
  private readonly group: Group<number>;
  private readonly requests: Requests;

  constructor(group: Group<number>, requests: Requests) {
    this.group = group;
    this.requests = requests;
  }

  /** Adds a member. That cannot cost the majority, because a member votes only once its machine has caught up. */
  async add(node: string, address: string | undefined, isVoter: boolean, options: CallOptions): Promise<void> {
    const change = { type: "add", node, as: isVoter ? "voter" : "learner", address } as const;
    await this.retry(options, (left) => this.send(this.group.reconfigure([change], { timeoutMs: left() }), options));
  }

  remove(node: string, options: CallOptions): Promise<void> {
    return this.retry(options, (left) => this.change(node, [{ type: "remove", node }], left, options));
  }

  update(node: string, address: string | undefined, isVoter: boolean | undefined, options: CallOptions): Promise<void> {
    const { group, requests } = this;
    return this.retry(options, async (left) => {
      // What has to change depends on the present members, which this one may not have heard of yet.
      await requests.caughtUp({ signal: options.signal, timeoutMs: left() });
      const member = group.members.find((each) => each.node === node);
      const changes: MembershipChange[] = [];
      if (member === undefined || (address ?? member.address) !== member.address) {
        changes.push({ type: "describe", node, address });
      }
      if (isVoter !== undefined && member?.part !== (isVoter ? "voter" : "learner")) {
        changes.push({ type: isVoter ? "promote" : "demote", node });
      }
      if (changes.length > 0) await this.change(node, changes, left, options);
    });
  }

  transfer(to: string | undefined, options: CallOptions): Promise<string> {
    return this.retry(options, (left) => {
      // A member that belongs to no cluster yet knows no members, and cannot tell.
      const { voters, outgoing } = this.group.log.configuration;
      if (to !== undefined && voters.length > 0 && ![...voters, ...outgoing].includes(to)) {
        throw new QuorateError("refused", `${to} is not a voting member, so it cannot lead`);
      }
      return this.send(transferLeadership(this.group, to, left()), options);
    });
  }

  /** Changes a member, unless the voters would then have no working majority. */
  private async change(
    node: string,
    changes: readonly MembershipChange[],
    left: () => number,
    options: CallOptions,
  ): Promise<void> {
    const { group } = this;
    if (group.log.configuration.voters.length === 0) {
      throw new QuorateError("unavailable", "this member belongs to no cluster yet");
    }
    const checked = checkMajority(group, node, changes, LONGEST_TIMER_MS).catch((cause: unknown) => {
      throw new QuorateError("unavailable", "the other members could not be asked", "never", { cause });
    });
    const limits = { signal: options.signal, timeoutMs: left() };
    const { basedOn, shortfall } = await waitFor(checked, limits, "no answer from the members");
    if (shortfall?.isTransient === true) throw new QuorateError("unavailable", shortfall.reason);
    if (shortfall !== undefined) throw new QuorateError("refused", `nothing was changed: ${shortfall.reason}`);
    await this.send(group.reconfigure(changes, { timeoutMs: left(), basedOn }), options);
  }

  private send<T>(request: Promise<T>, { signal }: CallOptions): Promise<T> {
    return waitFor(request, { signal }, "no answer", "unknown");
  }

  /**
   * Repeats an attempt while it is rejected without effect for a temporary reason, such as an election.
   * @param attempt - Gets a function that returns the milliseconds that are left.
   */
  private async retry<T>(options: CallOptions, attempt: (left: () => number) => Promise<T>): Promise<T> {
    const { requests } = this;
    const { signal, timeoutMs = requests.timeoutMs } = options;
    const deadlineMs = performance.now() + Math.min(timeoutMs, LONGEST_TIMER_MS);
    const left = (): number => Math.max(1, Math.ceil(deadlineMs - performance.now()));
    for (;;) {
      requests.checkOpen();
      try {
        return await attempt(left);
      } catch (cause) {
        const isTransient =
          cause instanceof HostError && cause.data.code === "changeRefused" && TRANSIENT.has(cause.data.problem);
        const error = isTransient
          ? new QuorateError("unavailable", cause.message, "never", { cause })
          : publicError(cause);
        if (!(error instanceof QuorateError)) throw error;
        requests.checkOpen(error.outcome);
        if (error.code !== "unavailable" || error.outcome !== "never" || left() < 2 * RETRY_MS) throw error;
      }
      await pause(RETRY_MS, { signal });
      if (signal?.aborted === true) throw cancelled(signal);
    }
  }
}
