/**
 * Keeps the other members' latest reports, and draws two conclusions from them: which settings the cluster should have,
 * and whether this replica's state matches the majority's.
 */

import type { NodeId } from "@quorate/kernel";

import type { Configuration, Index } from "../log/entry.ts";
import { members } from "../membership/quorum.ts";
import type { ClusterSettings, Quotas } from "./cluster-settings.ts";
import type { Report } from "./messages.ts";

/** A member's status report is dropped after this many reporting intervals without a newer one. */
const MAX_AGE = 4;

export type Comparison =
  /** This replica's state checksum is not disputed: no voter is known to have another one, or only a minority has. */
  | { readonly type: "agreed" }
  /**
   * The voters in `others` have a different state checksum than this replica. With `outvoted`, they agree with each
   * other and are a majority. With `disputed`, no checksum has a majority.
   */
  | { readonly type: "outvoted" | "disputed"; readonly index: Index; readonly others: readonly NodeId[] };

/** This replica and its report. */
type Own = readonly [NodeId, Report];

export class Reports {
  private readonly received: Map<NodeId, { readonly report: Report; age: number }> = new Map();

  add(from: NodeId, report: Report): void {
    this.received.set(from, { report, age: 0 });
  }

  has(member: NodeId): boolean {
    return this.received.has(member);
  }

  /** Whether a member has recently reported that it leads but cannot commit. */
  isStalled(member: NodeId): boolean {
    return this.received.get(member)?.report.isStalled === true;
  }

  /** Whether a member has recently reported that it knows `busy` and the messages of a `FollowerQuorum`. */
  countsQuorums(member: NodeId): boolean {
    return this.received.get(member)?.report.countsQuorums === true;
  }

  /** Called once per report interval. Drops the reports that have become too old. */
  age(): void {
    for (const [member, each] of this.received) {
      if (++each.age > MAX_AGE) this.received.delete(member);
    }
  }

  /** The members that can send a snapshot. */
  get sources(): readonly NodeId[] {
    const usable = [...this.received].filter(([, { report }]) => report.isUsable);
    return usable.map(([member]) => member).toSorted();
  }

  /**
   * Computes the settings that the cluster should have. The cluster version rises once all members support a later one
   * (replica-S14).
   *
   * Each quota is the highest value that a majority of the voters allows (replica-S18). So a single misconfigured
   * member cannot change a quota, and a single member that is down cannot block a change.
   * @param isUnused - Whether the cluster has executed no command. A silent member then does not hold the version back,
   *   because the first commands would get version 1, whose rules the others may not have any more.
   */
  settings(own: Own, configuration: Configuration, current: ClusterSettings, isUnused: boolean): ClusterSettings {
    const supported = members(configuration).map((each) => this.of(each, own)?.supported ?? (isUnused ? Infinity : 0));
    const agreed = (name: keyof Quotas): number => {
      const quotas = configuration.voters.map((each) => this.of(each, own)?.[name]);
      // A voter that has not reported could have any quota. So compute the cluster's quota twice: once as if all such
      // voters had the lowest possible quota, and once the highest. Keep the current quota if it lies between the two
      // results, and otherwise take the nearer one.
      const least = medianOf(quotas.map((quota) => quota ?? 0));
      const most = medianOf(quotas.map((quota) => quota ?? Number.MAX_SAFE_INTEGER));
      return Math.min(Math.max(current[name] || own[1][name], least), most);
    };
    return {
      version: Math.max(current.version, Math.min(own[1].supported, ...supported)),
      quotaBytes: agreed("quotaBytes"),
      memoryQuotaBytes: agreed("memoryQuotaBytes"),
    };
  }

  /** Compares the digests of this replica with those of the voters, the newest first (replica-S16). */
  compare(own: Own, { voters }: Configuration): Comparison {
    let result: Comparison = { type: "agreed" };
    for (const { index, value } of own[1].digests) {
      const values = voters.map((voter) => {
        return this.of(voter, own)?.digests.find((each) => each.index === index)?.value;
      });
      const majority = majorityOf(values);
      if (majority === value) break;
      if (majority !== undefined) {
        return { type: "outvoted", index, others: voters.filter((_, i) => values[i] === majority) };
      }
      const others = voters.filter((_, i) => (values[i] ?? value) !== value);
      if (others.length > 0) result = { type: "disputed", index, others };
    }
    return result;
  }

  private of(member: NodeId, [self, report]: Own): Report | undefined {
    return member === self ? report : this.received.get(member)?.report;
  }
}

/** Returns the median of `values`: the highest number that more than half of them reach. */
function medianOf(values: readonly number[]): number {
  return values.toSorted((a, b) => b - a)[values.length >> 1] ?? 0;
}

/** The value that more than half of the list has. */
function majorityOf(values: readonly (number | undefined)[]): number | undefined {
  return values.find((value) => 2 * values.filter((each) => each === value).length > values.length);
}
