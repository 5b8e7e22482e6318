/**
 * Lists and changes the members of a cluster. A change is applied to each of the node's groups in turn. If it fails for
 * some groups, it is safe to repeat, because groups that already have the change are skipped.
 *
 * The consensus protocols keep every change safe, but they allow changes that make the cluster unavailable. So a voter
 * is removed only if enough other voters are running to form a quorum, and a leader hands over its leadership first.
 */

import { pause } from "@quorate/calls";
import type { ChangeProblem, Index, MembershipChange } from "@quorate/consensus";
import {
  checkMajority,
  HostError,
  type Member as GroupMember,
  memberAddress,
  type MemberProblem,
  type NodeGroup,
  type Ports,
  transferLeadership,
} from "@quorate/host";
import type { Member, NamedPort } from "@quorate/service";

import { HTTP, PEER } from "../ports.ts";
import type { KnownMember } from "./known-members.ts";
import { addressOf } from "./members.ts";

/** The reason why the members were not changed. */
export interface Refusal {
  readonly problem: MemberProblem;
  readonly reason: string;
}

type AnyGroup = Pick<NodeGroup, "name" | "log" | "status" | "members" | "reconfigure" | "checkReadiness" | "transfer">;

export interface ClusterMembersOptions {
  readonly self: string;
  readonly groups: () => readonly AnyGroup[];
  /**
   * Lets the service that owns a consensus group carry out a membership change itself. Returns undefined if the caller
   * should reconfigure the group directly.
   */
  readonly reconfigure?: (group: string, changes: readonly MembershipChange[]) => Promise<void> | undefined;
  /** False while this node would found the cluster again if it lost its disk. Default true. */
  readonly mayGrow?: boolean;
  /**
   * The member list from the node's settings. It is used until the replicated log contains a member list. After that,
   * it only supplies the addresses that the log lacks.
   */
  readonly configured: readonly Member[];
  /** Returns the port numbers that a member has told this node about. */
  readonly announced: (name: string) => Ports | undefined;
  /** Whether the members answer status requests on their peer ports instead of their HTTP ports. */
  readonly sharesPeerPort?: boolean | undefined;
  /** If false, a voter is removed even if too few others are running. Default true. */
  readonly checksRemovals?: boolean | undefined;
}

/** How long to keep retrying after a temporary error, such as an election or another membership change in progress. */
const TRANSIENT_MS = 3000;
const RETRY_MS = 100;
const TRANSFER_MS = 2000;
/** A readiness check ends by itself. This limit is only for a group that has not started, and so never begins one. */
const READINESS_MS = 60_000;

const TRANSIENT: ReadonlySet<ChangeProblem> = new Set(["pending", "notReady", "outdated"]);
/** Errors which show that a consensus group has already applied the requested membership change. */
const MADE: ReadonlySet<MemberProblem> = new Set(["alreadyMember", "unknownMember", "wrongRole"]);

export class ClusterMembers {
  private readonly options: ClusterMembersOptions;

  constructor(options: ClusterMembersOptions) {
    this.options = options;
  }

  /** The members with their current addresses, by name. */
  list(): readonly Member[] {
    const { groups, configured } = this.options;
    const listed = groups().flatMap(({ members }) => members);
    if (listed.length === 0) return configured;
    const known = new Map<string, Member>();
    for (const { node: name, address } of listed) {
      const member = memberAt(name, address) ?? configured.find((each) => each.name === name);
      if (member !== undefined) known.set(name, member);
    }
    return [...known.values()].toSorted((a, b) => (sortKey(a.name) < sortKey(b.name) ? -1 : 1));
  }

  /** `host:port` of one of a member's ports. */
  addressOf(member: Member, port: NamedPort): string {
    const { sharesPeerPort = false, announced } = this.options;
    const used = sharesPeerPort && port.name === HTTP.name ? PEER : port;
    return addressOf(member, used, announced(member.name));
  }

  /** Lists the members with their peer and HTTP addresses, so that command-line tools can contact them. */
  known(): readonly KnownMember[] {
    return this.list().map((member) => {
      const [peer, http] = [this.addressOf(member, PEER), this.addressOf(member, HTTP)];
      return { name: member.name, peer, http };
    });
  }

  /** Looks up a member's role and address in the replicated configuration. */
  find(name: string): GroupMember | undefined {
    const { groups } = this.options;
    return groups()
      .flatMap(({ members }) => members)
      .find(({ node }) => node === name);
  }

  /**
   * Applies `changes` to every consensus group. All the changes concern the same member, and each group applies them
   * atomically.
   * @returns The reason if they were rejected; undefined if they were made.
   * @throws HostError if the outcome is unknown or the cluster is unavailable.
   */
  async change(changes: readonly MembershipChange[]): Promise<Refusal | undefined> {
    const { self: node, mayGrow } = this.options;
    if (changes.some(({ type }) => type === "add") && mayGrow === false) {
      return {
        problem: "foundsAlone",
        reason: `nothing was changed: ${new HostError({ code: "foundsAlone", node }).message}`,
      };
    }
    // A removal cannot be undone, so first check that no consensus group would refuse it.
    const removed = changes.find((change) => change.type === "remove")?.node;
    const quorumRefusal = removed === undefined ? undefined : await this.checkQuorumWithout(removed);
    if (quorumRefusal !== undefined) return quorumRefusal;
    let made = false;
    let first: Refusal | undefined;
    // A new service comes last, because it may begin only when the others have removed a member that is down.
    const isNew = (group: AnyGroup): number => Number(group.status().voters.length === 0);
    for (const group of this.options.groups().toSorted((a, b) => isNew(a) - isNew(b))) {
      const refusal = await this.changeIn(group, changes, removed);
      if (refusal === undefined) made = true;
      else if (MADE.has(refusal.problem)) first ??= refusal;
      else return refusal;
    }
    return made ? undefined : first;
  }

  /**
   * Returns the reason why {@link change} would refuse to remove a member right now, or undefined if it would succeed.
   */
  async checkRemovable(node: string): Promise<Refusal | undefined> {
    if (this.find(node) === undefined) {
      return { problem: "unknownMember", reason: `${node} is not a member` };
    }
    return this.checkQuorumWithout(node);
  }

  /**
   * Makes a member hand over its leadership in every group that it leads. Resolves to the new leaders by group name.
   * @throws HostError if no other member can lead, or the outcome is unknown.
   */
  async stepDown(node: string): Promise<ReadonlyMap<string, string>> {
    const leaders = new Map<string, string>();
    for (const group of this.options.groups()) {
      if (group.status().leader !== node) continue;
      leaders.set(group.name, await transferLeadership(group, undefined, TRANSFER_MS));
    }
    return leaders;
  }

  private async changeIn(
    group: AnyGroup,
    changes: readonly MembershipChange[],
    removed: string | undefined,
  ): Promise<Refusal | undefined> {
    const deadline = performance.now() + TRANSIENT_MS;
    /** Whether an earlier attempt may have made the change. */
    let isUncertain = false;
    for (;;) {
      try {
        const { basedOn, refusal } = removed === undefined ? {} : await this.checkRemoval(group, removed);
        if (refusal !== undefined) return refusal;
        if (removed !== undefined && group.status().leader === removed) {
          // Best effort: a removed leader also transfers its leadership when it stops.
          await group.transfer(undefined, TRANSFER_MS).catch(() => undefined);
        }
        await (this.options.reconfigure?.(group.name, changes) ?? group.reconfigure(changes, { basedOn }));
        return undefined;
      } catch (error) {
        if (!(error instanceof HostError)) throw error;
        const { data } = error;
        const isLate = performance.now() > deadline;
        if (data.code === "changeRefused") {
          if (isUncertain && MADE.has(data.problem)) return undefined;
          if (isLate || !TRANSIENT.has(data.problem)) {
            return { problem: data.problem, reason: error.message };
          }
        } else if (data.code === "rejected" && !isLate) isUncertain ||= !data.definite;
        else throw error;
      }
      await pause(RETRY_MS);
    }
  }

  /** Returns a refusal if any group would lose its quorum without `node`. */
  private async checkQuorumWithout(node: string): Promise<Refusal | undefined> {
    const { groups } = this.options;
    const checks = await Promise.all(groups().map((group) => this.checkRemoval(group, node)));
    return checks.find((check) => check.refusal !== undefined)?.refusal;
  }

  private async checkRemoval(group: AnyGroup, node: string): Promise<{ basedOn?: Index; refusal?: Refusal }> {
    if (group.status().voters.join() === node) {
      return { refusal: { problem: "noVoters", reason: `${node} is the last voter of ${group.name}` } };
    }
    if (this.options.checksRemovals === false) return {};
    const { basedOn, shortfall } = await checkMajority(group, node, [{ type: "remove", node }], READINESS_MS);
    if (shortfall === undefined) return { basedOn };
    const hasLeader = group.status().leader !== undefined;
    const reason = hasLeader
      ? `${group.name} needs ${node}: ${shortfall.reason}`
      : withoutQuorum(group.name, shortfall.absent);
    return { refusal: { problem: "quorum", reason } };
  }
}

/**
 * Builds the error message for a membership change in a group that has no majority, including what the operator can do.
 */
function withoutQuorum(group: string, down: readonly string[]): string {
  const cause = down.length === 0 ? "" : `: no answer from ${down.join(", ")}`;
  return (
    `${group} has no majority, which every membership change needs${cause}. Start them. If their disks are lost ` +
    "for good, stop this node and create a new cluster with its data: quorate recover --data-dir DIR --as NAME"
  );
}

/** Builds a member from its name and the `HOST:PEERPORT` address that the log has for it. */
function memberAt(name: string, address: string): Member | undefined {
  const place = memberAddress(address);
  return place && { name, ...place };
}

/**
 * Pads the numbers in a name, so that n2 comes before n10. `Intl.Collator` could do that too, but it slows a node's
 * start.
 */
function sortKey(name: string): string {
  return name.toLowerCase().replaceAll(/\d+/g, (digits) => digits.padStart(20, "0"));
}
