/**
 * Tells the operator why a group has no leader. A consensus protocol only knows that its requests for votes go
 * unanswered. This class also knows the state of the connections, so it can name each unreachable voter and its last
 * connection error.
 */

import type { NodeId } from "@quorate/kernel";
import type { Logger } from "@quorate/net/logging";

/** What the watch reads from a group. */
interface WatchedGroup {
  status(): { readonly name: string; readonly leader: NodeId | undefined; readonly voters: readonly NodeId[] };
}

interface WatchedNode {
  readonly name: NodeId;
  readonly logger: Pick<Logger, "warn" | "info">;
  readonly groups: readonly WatchedGroup[];
  /** For each peer whose link is down, the reason why. */
  readonly linkProblems: ReadonlyMap<NodeId, string>;
}

interface Outage {
  /** Number of checks in a row that have found no leader. */
  checks: number;
  /**
   * The last warning that was logged about this outage. `check` is the value that `checks` had then, and `missing`
   * lists the voters that were unreachable.
   */
  warned?: { readonly check: number; readonly missing: string };
}

const CHECK_MS = 1000;
/**
 * No warning is logged until this many checks in a row have found no leader. An ordinary election or cluster start is
 * over sooner.
 */
const QUIET_CHECKS = 3;
/** The warning is repeated after this many checks, or earlier if the set of missing voters changes. */
const REPEAT_CHECKS = 60;

export class QuorumWatch {
  private readonly node: WatchedNode;
  /** The current outages, by group name. */
  private readonly outages = new Map<string, Outage>();
  private timer: NodeJS.Timeout | undefined;

  constructor(node: WatchedNode) {
    this.node = node;
  }

  start(): void {
    this.timer = setInterval(() => this.check(), CHECK_MS).unref();
  }

  stop(): void {
    clearInterval(this.timer);
  }

  /** Looks at all groups once. */
  check(): void {
    const { name: self, groups, logger } = this.node;
    for (const group of groups) {
      const { name, leader, voters } = group.status();
      const outage = this.outages.get(name) ?? { checks: 0 };
      if (leader !== undefined) {
        if (outage.warned) logger.info({ group: name, leader }, `${name} has a leader again`);
        this.outages.delete(name);
      } else if (voters.length > 0) {
        this.outages.set(name, outage);
        if (++outage.checks >= QUIET_CHECKS) this.warn(name, voters, self, outage);
      }
    }
  }

  private warn(group: string, voters: readonly NodeId[], self: NodeId, outage: Outage): void {
    const { linkProblems, logger } = this.node;
    const missing = voters.filter((voter) => voter !== self && linkProblems.has(voter));
    const { checks, warned } = outage;
    if (warned?.missing === missing.join() && checks - warned.check < REPEAT_CHECKS) return;
    outage.warned = { check: checks, missing: missing.join() };
    const present = voters.length - missing.length;
    const state = present * 2 > voters.length ? "no leader" : "no quorum";
    const causes = missing.map((voter) => `; ${voter} is missing (${linkProblems.get(voter)!})`);
    const reach = `this node reaches ${present} of ${voters.length} voters`;
    logger.warn({ group, missing }, `${group} has ${state}: ${reach}${causes.join("")}`);
  }
}
