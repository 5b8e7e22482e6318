/**
 * A Zab node's durable state (paper, §V): its history of entries, and two epochs. `acceptedEpoch` is the last epoch
 * that the node has promised to follow. `currentEpoch` is the last epoch whose initial history it has adopted. Both
 * names are ZooKeeper's.
 */

import { type Context, invariant, type NodeId, type Position, unreachable } from "@quorate/kernel";

import type { Configuration, Index, SnapshotMeta, Term } from "../log/entry.ts";
import { Log } from "../log/log.ts";
import { joint } from "../membership/changes.ts";
import type { Received, Record, ZabVocabulary } from "./messages.ts";
import { compareZxids, isCounterFull, type Zxid, zxidIn } from "./zxid.ts";

type Ctx = Context<ZabVocabulary>;

/** Recovery uses this name for an epoch's leader if the record with the real name is missing. It matches no node. */
const LOST_NAME: NodeId = "?";

export class History extends Log {
  /**
   * The epoch of the last NEWEPOCH that this node has accepted (the paper's `f.p`). It follows no leader of an earlier
   * epoch.
   */
  acceptedEpoch: Term = 0;
  /**
   * The leader that proposed the accepted epoch. Empty if the epoch is only known from a snapshot, so that this node
   * has promised it to no leader.
   */
  acceptedFrom: NodeId = "";
  /** The epoch of the last NEWLEADER that this node has accepted (the paper's `f.a`). Never above `acceptedEpoch`. */
  currentEpoch: Term = 0;
  /** The last entry that is recorded as committed on disk (zab-B22). */
  settledIndex: Index = 0;

  /** Replays one record from the disk. Returns the snapshot's last index for a snapshot record, and 0 for any other. */
  recover(record: Record): Index {
    const covered = this.apply(record);
    this.markPersisted();
    return covered;
  }

  private apply(record: Record): Index {
    switch (record.type) {
      case "acceptedEpoch":
        this.acceptedEpoch = record.epoch;
        this.acceptedFrom = record.from;
        return 0;
      case "currentEpoch":
        this.reachEpoch(record.epoch, LOST_NAME);
        return 0;
      case "history": {
        const from = this.firstReplaceable(record.index);
        this.replaceFrom(from, record.entries.slice(from - record.index));
        return 0;
      }
      case "damaged": {
        const from = this.firstReplaceable(record.index);
        this.replaceFrom(from, []);
        this.appendLost(record.terms.slice(from - record.index));
        return 0;
      }
      case "repaired":
        this.repair(record);
        return 0;
      case "committed":
        this.settledIndex = Math.max(this.settledIndex, record.index);
        return 0;
      case "base":
        this.reset(record.index, record.term);
        return 0;
      case "snapshot":
        this.restore(record.meta);
        this.reachEpoch(record.meta.term, "");
        this.settledIndex = Math.max(this.settledIndex, record.meta.index);
        return record.meta.index;
      default:
        return unreachable(record);
    }
  }

  /**
   * During recovery, returns the first index that a record may overwrite if its entries start at `index`. A record that
   * was written after a checkpoint may repeat entries that the checkpoint already contains. Those that are committed
   * are left alone.
   */
  private firstReplaceable(index: Index): Index {
    return Math.max(index, Math.min(this.settledIndex, this.knownIndex) + 1);
  }

  /**
   * Raises both epochs to at least `epoch`. Recovery needs this when a record shows that the node was in `epoch`, but
   * the record of accepting it is missing.
   */
  private reachEpoch(epoch: Term, from: NodeId): void {
    this.currentEpoch = Math.max(this.currentEpoch, epoch);
    if (this.acceptedEpoch >= this.currentEpoch) return;
    this.acceptedEpoch = this.currentEpoch;
    this.acceptedFrom = from;
  }

  get lastZxid(): Zxid {
    return zxidIn(this, this.lastIndex);
  }

  /** Whether the history is intact, which means that no entry is lost to disk damage. */
  get isIntact(): boolean {
    return this.lost.size === 0;
  }

  /** Persists the entries appended since the last call, as one record. */
  persist(ctx: Ctx): Position | undefined {
    const tail = this.takeUnpersisted();
    if (tail === undefined) return undefined;
    const { index, entries } = tail;
    return ctx.persist({ type: "history", index, entries });
  }

  /** Drops the uncommitted entries after `last`. Returns whether another configuration is in force now. */
  truncate(ctx: Ctx, last: Index, commitIndex: Index): boolean {
    if (last >= this.lastIndex) return false;
    invariant(last >= commitIndex, "zab-H5: committed entries are never dropped");
    this.persist(ctx);
    ctx.note({ type: "truncated", from: last + 1, to: this.lastIndex });
    ctx.persist({ type: "history", index: last + 1, entries: [] });
    return this.truncateFrom(last + 1);
  }

  /** Whether this node may follow `leader` in `epoch`: an epoch is promised to one leader (zab-B7). */
  mayAccept(epoch: Term, leader: NodeId): boolean {
    if (epoch !== this.acceptedEpoch) return epoch > this.acceptedEpoch;
    return this.acceptedFrom === "" || leader === this.acceptedFrom;
  }

  acceptEpoch(ctx: Ctx, epoch: Term, from: NodeId): void {
    invariant(this.mayAccept(epoch, from), "zab-H2: an epoch is promised to one leader");
    this.acceptedEpoch = epoch;
    this.acceptedFrom = from;
    ctx.persist({ type: "acceptedEpoch", epoch, from });
    ctx.note({ type: "acceptedEpoch", epoch, from });
  }

  /**
   * Makes the accepted epoch the current one, once this node's history equals the leader's. The history is persisted
   * before the epoch (zab-B14).
   */
  enterEpoch(ctx: Ctx): Position | undefined {
    const position = this.persist(ctx);
    if (this.currentEpoch === this.acceptedEpoch) return position;
    this.currentEpoch = this.acceptedEpoch;
    return ctx.persist({ type: "currentEpoch", epoch: this.currentEpoch });
  }

  /**
   * Summarises the history for the ACK-E message. The summary has the zxid of the last committed entry, followed by the
   * last zxid of each epoch in the uncommitted part.
   */
  epochEnds(commitIndex: Index): readonly Zxid[] {
    const ends: Zxid[] = [];
    for (let index = commitIndex; index < this.lastIndex; index++) {
      const isEnd = this.termAt(index) !== this.termAt(index + 1);
      if (index === commitIndex || isEnd) ends.push(zxidIn(this, index));
    }
    return [...ends, this.lastZxid];
  }

  /**
   * If the latest configuration has just become committed, records that on disk and returns true. From then on, the
   * previous configuration's quorums are no longer needed.
   */
  settle(ctx: Ctx, commitIndex: Index): boolean {
    const { index } = this.control.last;
    if (index <= this.settledIndex || index > commitIndex) return false;
    this.persist(ctx);
    ctx.persist({ type: "committed", index });
    this.settledIndex = index;
    return true;
  }

  /**
   * The configuration that determines quorums. While the latest configuration may be uncommitted, a decision needs
   * quorums of both it and the previous one, so this returns their joint configuration (zab-B22).
   */
  get decidingConfiguration(): Configuration {
    const { index, configuration } = this.control.last;
    const before = index > this.settledIndex ? this.control.before(index) : undefined;
    return before === undefined ? configuration : joint(before, configuration);
  }

  /** Whether no zxid is left in this epoch (zab-B16). */
  get isEpochFull(): boolean {
    return this.lastTerm === this.currentEpoch && isCounterFull(this.lastIndex);
  }

  /** Whether this history is older than the one that a follower reports in its ACK-E (zab-B8). */
  isOlderThan(m: Received<"ackEpoch">): boolean {
    if (m.currentEpoch !== this.currentEpoch) return m.currentEpoch > this.currentEpoch;
    const last = m.ends.at(-1);
    return last !== undefined && compareZxids(last, this.lastZxid) > 0;
  }

  /** The records of a checkpoint: the snapshot that `meta` describes, and the entries after it. */
  image(meta: SnapshotMeta): readonly Record[] {
    const { index, term } = meta;
    const history = this.ranges(index + 1).map(({ index: from, entries, lost }): Record => {
      if (!lost) return { type: "history", index: from, entries };
      return { type: "damaged", index: from, terms: entries.map((entry) => entry.term) };
    });
    return [
      { type: "base", index, term },
      ...history,
      { type: "snapshot", meta },
      { type: "committed", index: Math.max(meta.index, this.settledIndex) },
      { type: "acceptedEpoch", epoch: this.acceptedEpoch, from: this.acceptedFrom },
      { type: "currentEpoch", epoch: this.currentEpoch },
    ];
  }
}
