/**
 * An acceptor of Paxos Commit. A transaction has one instance of Paxos for each participant; the acceptor gives one
 * promise for all of them. In the first ballot each participant proposes `prepared` for its own instance. In a later
 * ballot the leader proposes a value for every instance at once. So the accepted values are stored as one ballot and
 * the participants that are `prepared` in it. The other instances are free in the first ballot, and `aborted` in a
 * later one.
 */

import type { NodeId } from "@quorate/kernel";

import type { TxId } from "./outcome.ts";
import { type Ballot, FIRST_BALLOT, isLower } from "./ballot.ts";
import type { Accepted, Record } from "./messages.ts";
import { parseTxId } from "./tx-id.ts";

interface Instances {
  readonly participants: readonly NodeId[];
  promised: Ballot;
  accepted: Accepted;
  /** Participants at which the transaction has ended, as far as they have reported. */
  readonly ended: Set<NodeId>;
}

const NOTHING: Accepted = { ballot: FIRST_BALLOT, prepared: [] };

/** Transactions of a coordinator's epoch with lower sequence numbers have ended everywhere. */
interface Floor {
  readonly epoch: number;
  readonly sequence: number;
}

export class Acceptor {
  protected readonly transactions: Map<TxId, Instances> = new Map();
  private readonly floors: Map<NodeId, Floor> = new Map();

  /** Phase 1. Returns false if this ballot, or a higher one, was promised before. */
  promise(tx: TxId, participants: readonly NodeId[], ballot: Ballot): boolean {
    const instances = this.instancesOf(tx, participants);
    if (instances === undefined || !isLower(instances.promised, ballot)) return false;
    instances.promised = ballot;
    return true;
  }

  /** Includes the highest ballot promised, and the values accepted in the highest ballot. */
  get(tx: TxId): Readonly<Instances> | undefined {
    return this.transactions.get(tx);
  }

  /** Phase 2. Returns all values accepted in this ballot, or `undefined` if a higher one was promised. */
  accept(
    tx: TxId,
    participants: readonly NodeId[],
    { ballot, prepared }: Accepted,
  ): Accepted | undefined {
    const instances = this.instancesOf(tx, participants);
    if (instances === undefined || isLower(ballot, instances.promised)) return undefined;
    const before = ballot.round === 0 ? instances.accepted.prepared : [];
    const all = Object.freeze([...new Set([...before, ...prepared])].toSorted());
    instances.promised = ballot;
    instances.accepted = Object.freeze({ ballot, prepared: all });
    return instances.accepted;
  }

  /**
   * Removes the transactions of the same epoch as `tx` with sequence numbers below `floor`. Returns whether the epoch
   * is new: earlier transactions of the coordinator are {@link orphans} then.
   */
  raiseFloor(tx: TxId, floor: number): boolean {
    const { coordinator, epoch } = parseTxId(tx)!;
    const known = this.floors.get(coordinator);
    if (known !== undefined && known.epoch > epoch) return false;
    if (known !== undefined && known.epoch === epoch && known.sequence >= floor) return false;
    this.floors.set(coordinator, { epoch, sequence: floor });
    for (const other of this.transactions.keys()) {
      if (this.isBelowFloor(other)) this.transactions.delete(other);
    }
    return known?.epoch !== epoch;
  }

  /** Transactions of coordinators that have restarted since. No floor will rise above them. */
  get orphans(): readonly TxId[] {
    return [...this.transactions.keys()].filter((tx) => this.latestEpochOf(tx) !== undefined);
  }

  /** The epoch of the coordinator, if it has restarted since it named the transaction. */
  latestEpochOf(tx: TxId): number | undefined {
    const { coordinator, epoch } = parseTxId(tx)!;
    const latest = this.floors.get(coordinator)?.epoch ?? epoch;
    return latest > epoch ? latest : undefined;
  }

  /**
   * Removes an orphan once it has ended at all participants: none of them will lead a ballot again. A coordinator that
   * has not restarted may still lead one, since it may not have the outcome.
   */
  endedAt(tx: TxId, participant: NodeId): void {
    const instances = this.transactions.get(tx);
    if (instances === undefined || this.latestEpochOf(tx) === undefined) return;
    instances.ended.add(participant);
    if (instances.participants.every((node) => instances.ended.has(node))) {
      this.transactions.delete(tx);
    }
  }

  recover(record: Extract<Record, { readonly type: "promised" | "accepted" }>): void {
    if (record.type === "promised") {
      this.promise(record.tx, record.participants, record.ballot);
      return;
    }
    this.raiseFloor(record.tx, record.floor);
    this.accept(record.tx, record.participants, record);
  }

  image(): readonly Record[] {
    return [...this.transactions].flatMap(([tx, instances]): readonly Record[] => {
      const { participants, promised, accepted } = instances;
      return [
        { type: "accepted", tx, participants, floor: 0, ...accepted },
        { type: "promised", tx, participants, ballot: promised },
      ];
    });
  }

  private instancesOf(tx: TxId, participants: readonly NodeId[]): Instances | undefined {
    if (this.isBelowFloor(tx)) return undefined;
    const known = this.transactions.get(tx);
    if (known !== undefined) return known;
    const instances = {
      // Frozen, because other parts of this node may keep the same list.
      participants: Object.freeze([...participants]),
      promised: FIRST_BALLOT,
      accepted: NOTHING,
      ended: new Set<NodeId>(),
    };
    this.transactions.set(tx, instances);
    return instances;
  }

  private isBelowFloor(tx: TxId): boolean {
    const { coordinator, epoch, sequence } = parseTxId(tx)!;
    const floor = this.floors.get(coordinator);
    return floor !== undefined && floor.epoch === epoch && sequence < floor.sequence;
  }
}
