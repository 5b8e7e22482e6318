/**
 * Runs one state machine from `Node.replicate` on one instance of the application. It is an {@link EditMachine},
 * replicated in the same way as a machine passed to `open`. A command passes through these parts:
 *
 *     Caller ──request──▶ Runner on the leader ──proposal──▶ log ──▶ EditMachine on every instance ──receipt──▶ Caller
 *
 * docs/internals/tours/open-and-replicate.md follows it step by step.
 */

import { createHash } from "node:crypto";

import { type CallOptions, QuorateError, waitFor } from "@quorate/calls";
import type { Log } from "@quorate/net/log";
import type { RunningNode } from "@quorate/server";

import { Applier } from "../open/applier.ts";
import { fileSpool } from "../open/file-spool.ts";
import { APPLIER_SETTINGS, RunningReplica } from "../open/running-replica.ts";
import { Caller, STOPPED } from "./caller.ts";
import type { ChangeListeners } from "./change-events.ts";
import type { Message, Request, Send } from "./forwarding.ts";
import { EditMachine } from "./edit-machine.ts";
import { onLongWork } from "./json/long-work.ts";
import { type CheckedMachine, isOutdated, readState } from "./machine.ts";
import type { ProposalLog } from "./migrator.ts";
import { Runner } from "./runner.ts";

export interface ReplicationOptions {
  /** The id of the machine's group. */
  readonly id: number;
  readonly name: string;
  /** The name of this instance. */
  readonly self: string;
  readonly dataDir: string;
  readonly machine: CheckedMachine;
  readonly listeners: ChangeListeners;
  readonly logger: Log;
  /** The timeout of a call that has none of its own. */
  readonly timeoutMs: number;
}

const MIGRATING = "the state is being migrated to a new version";

export class Replication {
  readonly caller: Caller;
  private readonly options: ReplicationOptions;
  private readonly send: Send;
  /**
   * A hash of the machine's version and the source text of `apply`. It tells us whether two instances run the same
   * code.
   */
  private readonly release: string;
  private readonly state: EditMachine;
  private readonly runner: Runner;
  private readonly applier: Applier<EditMachine>;
  private readonly replica: RunningReplica<EditMachine>;
  private readonly stopReporting: () => void;
  /** The request that this instance has last sent to the leader. */
  private forwarded: Request | undefined;
  /** The reads that wait for the state to be migrated. Each is called with an error if the node stops first. */
  private readonly waitingReads = new Set<(error?: Error) => void>();

  /** Adds the machine to a node that has not started. */
  constructor(node: RunningNode, send: Send, onFatal: (error: unknown) => void, options: ReplicationOptions) {
    const { id, name, self, dataDir, machine, listeners, logger, timeoutMs } = options;
    this.options = options;
    this.send = send;
    this.release = createHash("sha256")
      .update(`${machine.version} ${String(machine.apply)}`)
      .digest("base64")
      .slice(0, 12);
    this.state = new EditMachine((event) => {
      listeners.onEvent(event, this.state.head.root);
      this.runner.onEvent(event);
      if ("proposal" in event ? event.proposal.from === self : event.type === "replaced") this.caller.wake();
    });
    const applier = new Applier(this.state, () => fileSpool(dataDir));
    const group = node.replicate({ id, name, machine: applier, replica: APPLIER_SETTINGS });
    this.applier = applier;
    this.stopReporting = onLongWork(() => {
      group.reportBusy();
      node.flush();
    });
    // The replica has no host of its own to stop, because the node belongs to `Node`.
    this.replica = new RunningReplica({ name: self, group, applier, timeoutMs, logger, stop: async () => {}, onFatal });
    const log: ProposalLog = {
      self,
      head: () => this.state.head,
      propose: (json, from = self) => {
        if (from !== self) group.reportWaiting(from);
        return this.replica.execute(json);
      },
      logError: (message) => logger.error(`${name}: ${message}`),
    };
    this.runner = new Runner(machine, log, () => {
      if (!this.runner.migrator.isDue) for (const wake of this.waitingReads) wake();
    });
    this.caller = new Caller(
      {
        receipt: () => this.state.head.receipts.get(self),
        send: (request) => this.submit({ ...request, from: self, release: this.release }),
        advice: () => (this.state.head.migration === undefined ? undefined : MIGRATING),
      },
      timeoutMs,
    );
    this.replica.on("leader", () => this.caller.resend());
  }

  /** Resolves when the state that this instance had on its disk is in memory again. */
  loaded(): Promise<void> {
    return this.applier.drained();
  }

  async read(select: ((state: unknown) => unknown) | undefined, options: CallOptions): Promise<unknown> {
    const { machine } = this.options;
    const { migrator } = this.runner;
    const { signal, timeoutMs = this.options.timeoutMs } = options;
    const endMs = performance.now() + timeoutMs;
    let root = await this.replica.read(({ head }) => head.root, options);
    if (isOutdated(root, machine)) {
      if (migrator.isDue)
        await this.migrated({ signal, timeoutMs: Math.max(0, Math.round(endMs - performance.now())) });
      // The read stays linearizable, because this state is later than the one that the leader has confirmed.
      root = this.state.head.root;
    }
    return readState(machine, root, select, migrator.failure);
  }

  /** Resolves when the commands and reads that are waiting now have ended, or after `timeoutMs`. */
  async drained(timeoutMs: number): Promise<void> {
    await Promise.all([this.caller.drained(timeoutMs), this.replica.drained(timeoutMs)]);
  }

  /** Fails the calls that are still waiting, and stops applying commands. */
  close(): Promise<void> {
    this.stopReporting();
    this.caller.close();
    this.runner.migrator.close();
    for (const wake of this.waitingReads) wake(new QuorateError("closed", STOPPED));
    return this.replica.close({ timeoutMs: 0 });
  }

  onMessage(message: Message): void {
    if (message.type === "declined") {
      if (message.id === this.forwarded?.id) this.runner.run(this.forwarded, true);
      return;
    }
    // Drop the request if we do not lead. The sender will resend it when it learns of the new leader.
    if (!this.replica.isLeader) return;
    const { request, machine } = message;
    // Run the request only if the sender has the same code. During a rolling upgrade, our code may not know its
    // commands.
    if (request.release === this.release) this.runner.run(request, false);
    else this.send(request.from, { type: "declined", machine, id: request.id });
  }

  private migrated(options: CallOptions): Promise<void> {
    let wake: (error?: Error) => void;
    const ended = new Promise<void>((resolve, reject) => {
      this.waitingReads.add((wake = (error) => (error ? reject(error) : resolve())));
    });
    return waitFor(ended, options, `${MIGRATING}, and that has not ended`).finally(() =>
      this.waitingReads.delete(wake),
    );
  }

  private submit(request: Request): boolean {
    const { leader } = this.replica;
    if (leader === undefined) return false;
    if (leader === this.options.self) this.runner.run(request, false);
    else {
      this.forwarded = request;
      this.send(leader, { type: "run", machine: this.options.name, request });
    }
    return true;
  }
}
