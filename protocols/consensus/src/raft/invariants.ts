/**
 * Raft's invariants, as protocols/consensus/src/raft/PROTOCOL.md numbers them. Those without a check here are asserted
 * by the class itself.
 */

import { decode, type Invariant, type NodeId } from "@quorate/kernel";

import { type Configuration, configurationCodec, type Index } from "../log/entry.ts";
import {
  CommittedIsDurable,
  CommittedIsHeld,
  CompactedIsCommitted,
  ElectionSafety,
  LeaderCompleteness,
  LostIsUnknown,
  StateMachineSafety,
} from "../log/invariants.ts";
import { isQuorum, voters } from "../membership/quorum.ts";
import type { Raft } from "./raft.ts";

// region: list
/** Creates the invariants for one run. */
export function raftInvariants(): readonly Invariant<Raft>[] {
  return [
    { name: "raft-I1", sentence: "a node votes for one candidate in a term" },
    { name: "raft-I2", sentence: "terms never decrease" },
    new ElectionSafety("raft-I3", "a term has at most one leader"),
    new CommittedIsHeld("raft-I4", "committed entries are in the log, or in the snapshot before it"),
    { name: "raft-I5", sentence: "committed entries are never replaced" },
    { name: "raft-I6", sentence: "a follower acknowledges only entries that the leader has" },
    new CompactedIsCommitted("raft-I7", "only committed entries are compacted"),
    new StateMachineSafety("raft-I8", "one entry is committed at each index"),
    new LeaderCompleteness("raft-I8", "a leader has all entries that were committed in earlier terms"),
    { name: "raft-I9", sentence: "only rounds of heartbeats that were sent are answered" },
    new OverlappingQuorums(),
    new OneChangeAtATime(),
    new CommittedIsDurable("raft-R16", "an entry is committed when the disks of a quorum hold it"),
    new LostIsUnknown("raft-R36", "lost entries are unknown: no node leads with them or commits them"),
  ];
}
// endregion

/** Raft §6: every quorum of a configuration overlaps every quorum of the next one. */
class OverlappingQuorums implements Invariant<Raft> {
  readonly name = "raft-I10";
  readonly sentence = "consecutive configurations of the log have no disjoint quorums";
  /** The last committed configuration, unless it was compacted before it was checked. */
  private configuration: Configuration | undefined;
  private lastIndex: Index = 0;

  check(node: NodeId, { commitIndex, log }: Raft): string | undefined {
    if (this.lastIndex === 0) {
      const { configuration } = log.control.at(log.base.index);
      if (configuration.voters.length > 0) this.configuration ??= configuration;
    }
    for (; this.lastIndex < commitIndex; this.lastIndex++) {
      const index = this.lastIndex + 1;
      if (index <= log.base.index) this.configuration = undefined;
      else if (log.at(index).kind === "configuration") {
        const next = decode(configurationCodec, log.at(index).data);
        const { configuration: before } = this;
        this.configuration = next;
        if (before !== undefined && haveDisjointQuorums(before, next)) {
          return `at ${index} ${node} goes from ${before.voters.join()} to ${next.voters.join()}`;
        }
      }
    }
    return undefined;
  }
}

/** Dissertation §4.1: a leader begins a change only when the previous one is committed. */
class OneChangeAtATime implements Invariant<Raft> {
  readonly name = "raft-I11";
  readonly sentence = "a leader's log has at most one uncommitted configuration of its own term";

  check(node: NodeId, raft: Raft): string | undefined {
    const { role, term, commitIndex, configurationIndex, log } = raft;
    if (role !== "leader" || configurationIndex <= commitIndex) return undefined;
    const changes = log
      .range(commitIndex + 1, log.lastIndex)
      .filter((entry) => entry.kind === "configuration" && entry.term === term);
    return changes.length > 1 ? `${node} has begun ${changes.length} changes at once` : undefined;
  }
}

/** Whether disjoint sets of nodes are quorums of two configurations. Tries all of them. */
function haveDisjointQuorums(a: Configuration, b: Configuration): boolean {
  const nodes = [...new Set([...voters(a), ...voters(b)])];
  for (let bits = 0; bits < 1 << nodes.length; bits++) {
    const inside = (node: NodeId) => ((bits >> nodes.indexOf(node)) & 1) === 1;
    const outside = (node: NodeId) => nodes.includes(node) && !inside(node);
    if (isQuorum(a, inside) && isQuorum(b, outside)) return true;
  }
  return false;
}
