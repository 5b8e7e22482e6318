/**
 * Zab's invariants (protocols/consensus/src/zab/PROTOCOL.md). Those without a check here are asserted by the class
 * itself.
 */

import { BoundedMap, type Invariant, type NodeId } from "@quorate/kernel";

import { type Entry, type Index, sameEntry, type Term } from "../log/entry.ts";
import {
  CommittedIsDurable,
  CommittedIsHeld,
  CompactedIsCommitted,
  ElectionSafety,
  LeaderCompleteness,
  LostIsUnknown,
  type ObservedLog,
  StateMachineSafety,
} from "../log/invariants.ts";
import type { Message } from "./messages.ts";
import type { Zab } from "./zab.ts";
import { compareZxids, indexIn, zxidIn } from "./zxid.ts";

/** Creates the invariants for one run. */
export function zabInvariants(): readonly Invariant<Zab>[] {
  return [
    new StateMachineSafety("zab-H1", "one entry is committed at an index, on all nodes", "epoch"),
    new AcceptedEpochsGrow(),
    new CurrentEpochsGrow(),
    new CommittedIsHeld("zab-H4", "committed entries are in the history, or in the snapshot"),
    { name: "zab-H5", sentence: "committed entries are never dropped" },
    new CompactedIsCommitted("zab-H6", "only committed entries are compacted"),
    new ZxidsGrow(),
    new LeaderCompleteness("zab-H8", "an established leader has all entries that were committed before", "epoch"),
    { name: "zab-H9", sentence: "only rounds of pings that were sent are answered" },
    new ElectionSafety("zab-H10", "an epoch has at most one established leader", "epoch"),
    new AcceptedIsDurable(),
    new InitialHistoryFirst(),
    new ZxidsNameOneEntry(),
    new AcknowledgedIsDurable(),
    new CommittedInEpoch("zab-B19", "the disks of a quorum hold committed entries, in the epoch", "epoch"),
    new LostIsUnknown("zab-B25", "a node neither leads with lost entries nor commits them", "epoch"),
  ];
}

/** Number of epochs to remember. Must exceed the difference between any two nodes' epochs. */
const EPOCHS = 1_000;
/** Number of entries to remember. Must exceed the number that are uncommitted at any time. */
const ENTRIES = 10_000;

/** An accepted epoch that a node has reported stays accepted, also after a restart. */
class AcceptedEpochsGrow implements Invariant<Zab> {
  readonly name = "zab-H2";
  readonly sentence = "accepted epochs grow, and an epoch is accepted from one leader";
  private readonly reported: Map<NodeId, Term> = new Map();

  checkMessage(node: NodeId, message: Message): undefined {
    if (message.type !== "ackEpoch" && message.type !== "leaderInfo") return;
    this.reported.set(node, Math.max(this.reported.get(node) ?? 0, message.epoch));
  }

  check(node: NodeId, { log }: Zab): string | undefined {
    const reported = this.reported.get(node) ?? 0;
    if (log.acceptedEpoch >= reported) return undefined;
    return `${node} has accepted epoch ${log.acceptedEpoch}, having reported ${reported}`;
  }
}

/** The epoch of an accepted NEWLEADER stays current, also after a restart. */
class CurrentEpochsGrow implements Invariant<Zab> {
  readonly name = "zab-H3";
  readonly sentence = "current epochs grow and never exceed the accepted one";
  private readonly reported: Map<NodeId, Term> = new Map();

  checkMessage(node: NodeId, message: Message): undefined {
    if (!("synced" in message) || !message.synced) return;
    this.reported.set(node, Math.max(this.reported.get(node) ?? 0, message.epoch));
  }

  check(node: NodeId, { log }: Zab): string | undefined {
    const { acceptedEpoch, currentEpoch } = log;
    const reported = this.reported.get(node) ?? 0;
    if (currentEpoch < reported) return `${node} is in epoch ${currentEpoch} after ${reported}`;
    if (currentEpoch <= acceptedEpoch) return undefined;
    return `${node} is in epoch ${currentEpoch}, having accepted ${acceptedEpoch}`;
  }
}

/** Checks that zxids increase along the committed history, for local and global primary order (paper, §III). */
class ZxidsGrow implements Invariant<Zab> {
  readonly name = "zab-H7";
  readonly sentence = "zxids increase along a history";
  private lastIndex: Index = 0;

  check(node: NodeId, { commitIndex, log }: Zab): string | undefined {
    for (; this.lastIndex < commitIndex; this.lastIndex++) {
      const index = this.lastIndex + 1;
      if (index <= log.base.index) continue;
      if (compareZxids(zxidIn(log, index - 1), zxidIn(log, index)) >= 0) {
        return `the zxid at ${index} on ${node} is not above the one before`;
      }
    }
    return undefined;
  }
}

class AcceptedIsDurable implements Invariant<Zab> {
  readonly name = "zab-B7";
  readonly sentence = "a node persists an epoch before it proposes or accepts it";

  checkMessage(node: NodeId, message: Message, { log }: Zab): string | undefined {
    if (message.type !== "ackEpoch" && message.type !== "leaderInfo") return undefined;
    if (log.acceptedEpoch >= message.epoch) return undefined;
    return `${node} reports epoch ${message.epoch}; its disk holds ${log.acceptedEpoch}`;
  }
}

class InitialHistoryFirst implements Invariant<Zab> {
  readonly name = "zab-B14";
  readonly sentence = "a member persists the initial history, then the epoch, then acknowledges";
  /** The last entry of each epoch's initial history. */
  private readonly initial: BoundedMap<Term, { readonly index: Index; readonly term: Term | undefined }> =
    new BoundedMap(EPOCHS);
  private readonly nodes: Set<NodeId> = new Set();
  /**
   * For each node whose disk has lost entries, the epoch in which that happened. The node is then allowed to drop part
   * of that epoch's history (zab-B26).
   */
  private readonly damagedIn: Map<NodeId, Term> = new Map();

  check(node: NodeId, { leadership, log }: Zab): undefined {
    this.nodes.add(node);
    if (log.lost.size > 0) this.damagedIn.set(node, log.currentEpoch);
    if (leadership === undefined || leadership.phase === "discovery") return;
    const { epoch, initialEnd: index } = leadership;
    if (!this.initial.has(epoch)) this.initial.set(epoch, { index, term: log.termAt(index) });
  }

  checkMessage(node: NodeId, message: Message, { log }: Zab): string | undefined {
    if (!("synced" in message) || !message.synced) return undefined;
    if (log.currentEpoch >= message.epoch) return undefined;
    return `${node} has acknowledged epoch ${message.epoch}; its disk is in ${log.currentEpoch}`;
  }

  checkDisks(recovered: (node: NodeId) => Zab): string | undefined {
    for (const node of this.nodes) {
      const { log } = recovered(node);
      const end = this.initial.get(log.currentEpoch);
      if (end === undefined || end.index <= log.base.index) continue;
      if (log.currentEpoch <= (this.damagedIn.get(node) ?? 0)) continue;
      // The leader of a later epoch may replace an uncommitted history.
      if (log.acceptedEpoch > log.currentEpoch) continue;
      if (log.termAt(end.index) === end.term) continue;
      return `the disk of ${node} is in epoch ${log.currentEpoch} without its initial history, up to ${end.index}`;
    }
    return undefined;
  }
}

/** Checks that no two different entries have the same zxid, for the integrity property (paper, §III). */
class ZxidsNameOneEntry implements Invariant<Zab> {
  readonly name = "zab-B16";
  readonly sentence = "a zxid identifies one entry";
  /** Entries by epoch and index. */
  private readonly named: BoundedMap<string, Entry> = new BoundedMap(ENTRIES);
  /** The end of each node's history at the last check. */
  private readonly ends: Map<NodeId, string> = new Map();

  check(node: NodeId, { commitIndex, log }: Zab): string | undefined {
    const end = `${log.lastTerm} ${log.lastIndex}`;
    if (this.ends.get(node) === end) return undefined;
    this.ends.set(node, end);
    for (let index = Math.max(commitIndex, log.base.index) + 1; index <= log.lastIndex; index++) {
      if (log.lost.has(index)) continue;
      const entry = log.at(index);
      const name = `${entry.term} ${index}`;
      const first = this.named.get(name);
      if (first === undefined) this.named.set(name, entry);
      else if (!sameEntry(first, entry)) {
        return `${node} holds another entry of epoch ${entry.term} at ${index} than was proposed`;
      }
    }
    return undefined;
  }
}

class AcknowledgedIsDurable implements Invariant<Zab> {
  readonly name = "zab-B18";
  readonly sentence = "a follower acknowledges an entry when its disk holds it";

  checkMessage(node: NodeId, message: Message, { log }: Zab): string | undefined {
    if (message.type !== "ack" && message.type !== "pong") return undefined;
    const { epoch, counter } = message.zxid;
    // The leader of a later epoch may have replaced the entry since.
    if (log.acceptedEpoch > message.epoch || indexIn(log, message.zxid) !== undefined) return undefined;
    // Treat the zxid's counter as a log index. The two are equal in test runs, which are too short for the counter to
    // wrap.
    if (counter <= log.base.index) return undefined;
    return `${node} acknowledges ${epoch}:${counter}, which its disk does not hold`;
  }
}

/**
 * Checks that a committed entry is on a quorum's disks. A disk counts only if it has entered the epoch in which the
 * entry was committed.
 */
class CommittedInEpoch extends CommittedIsDurable {
  private lastIndex: Index = 0;
  private epoch: Term = 0;

  override check(node: NodeId, zab: ObservedLog): undefined {
    if (zab.commitIndex > this.lastIndex) {
      this.lastIndex = zab.commitIndex;
      this.epoch = zab.term;
    }
    super.check(node, zab);
  }

  protected override holds(recovered: ObservedLog, index: Index, term: Term): boolean {
    return recovered.term >= this.epoch && super.holds(recovered, index, term);
  }
}
