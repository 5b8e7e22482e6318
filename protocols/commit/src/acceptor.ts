/**
 * An acceptor of Paxos Commit (Gray and Lamport, "Consensus on Transaction Commit", 2006). A transaction has one Paxos
 * instance for each participant, and the acceptor makes one promise that covers all of them.
 *
 * In the first ballot, each participant proposes `prepared` for its own instance. In a later ballot, the leader
 * proposes a value for every instance at once. The accepted values can therefore be stored as one ballot plus the list
 * of participants that are `prepared` in it. An instance that is not listed has no value yet in the first ballot, and
 * is `aborted` in a later one.
 */

import type { NodeId } from "@quorate/kernel";

import type { TxId } from "./outcome.ts";
import { type Ballot, FIRST_BALLOT, isLower } from "./ballot.ts";
import type { Accepted, Record } from "./messages.ts";
import { parseTxId, txId } from "./tx-id.ts";

interface Instances {
  readonly participants: readonly NodeId[];
  promised: Ballot;
  accepted: Accepted;
  /** The participants that have reported finishing the transaction. */
  readonly ended: Set<NodeId>;
}

const NOTHING: Accepted = { ballot: FIRST_BALLOT, prepared: [] };

/**
 * A coordinator's low-water mark: all transactions of this incarnation with a lower sequence number have ended on every
 * node.
 */
interface Floor {
  readonly incarnation: number;
  readonly sequence: number;
}

export class Acceptor {
  protected readonly transactions: Map<TxId, Instances> = new Map();
  private readonly floors: Map<NodeId, Floor> = new Map();

  /**
   * Paxos phase 1: promises to accept no lower ballot. Returns false if this ballot, or a higher one, was promised
   * before.
   */
  promise(tx: TxId, participants: readonly NodeId[], ballot: Ballot): boolean {
    const instances = this.instancesOf(tx, participants);
    if (instances === undefined || !isLower(instances.promised, ballot)) return false;
    instances.promised = ballot;
    return true;
  }

  /**
   * Returns a transaction's state, including the highest ballot promised and the values accepted in the highest ballot.
   */
  get(tx: TxId): Readonly<Instances> | undefined {
    return this.transactions.get(tx);
  }

  /**
   * Paxos phase 2: accepts values. Returns all values accepted in this ballot so far, or `undefined` if a higher ballot
   * was promised.
   */
  accept(tx: TxId, participants: readonly NodeId[], { ballot, prepared }: Accepted): Accepted | undefined {
    const instances = this.instancesOf(tx, participants);
    if (instances === undefined || isLower(ballot, instances.promised)) return undefined;
    const before = ballot.round === 0 ? instances.accepted.prepared : [];
    const all = Object.freeze([...new Set([...before, ...prepared])].toSorted());
    instances.promised = ballot;
    instances.accepted = Object.freeze({ ballot, prepared: all });
    return instances.accepted;
  }

  /**
   * Forgets old transactions of the coordinator that began `tx`: those of the same incarnation with a sequence number
   * below `floor`. Returns true if `tx` shows that the coordinator has restarted. Its earlier transactions are then
   * {@link orphans}.
   */
  raiseFloor(tx: TxId, floor: number): boolean {
    const { coordinator, incarnation } = parseTxId(tx)!;
    const known = this.floors.get(coordinator);
    if (known !== undefined && known.incarnation > incarnation) return false;
    if (known !== undefined && known.incarnation === incarnation && known.sequence >= floor) return false;
    this.floors.set(coordinator, { incarnation, sequence: floor });
    // Another coordinator's floor may be stuck, with many transactions above it. So look only at the newly ended ones,
    // unless those are more than all that are stored.
    const from = known?.incarnation === incarnation ? known.sequence : 0;
    const nameAt = (_: unknown, i: number): TxId => txId({ coordinator, incarnation, sequence: from + i });
    const length = floor - from;
    const candidates = length < this.transactions.size ? Array.from({ length }, nameAt) : this.transactions.keys();
    for (const other of candidates) if (this.isBelowFloor(other)) this.transactions.delete(other);
    return known?.incarnation !== incarnation;
  }

  /**
   * The stored transactions whose coordinator has restarted since it began them. The coordinator no longer knows them,
   * so it will never tell this acceptor that they have ended.
   */
  get orphans(): readonly TxId[] {
    return [...this.transactions.keys()].filter((tx) => this.latestIncarnationOf(tx) !== undefined);
  }

  /** Returns the coordinator's current incarnation if it has restarted since it began `tx`, and otherwise undefined. */
  latestIncarnationOf(tx: TxId): number | undefined {
    const { coordinator, incarnation } = parseTxId(tx)!;
    const latest = this.floors.get(coordinator)?.incarnation ?? incarnation;
    return latest > incarnation ? latest : undefined;
  }

  /**
   * Records that a participant has finished a transaction whose coordinator has since restarted. Once all participants
   * have, nobody will start another ballot, so the transaction is removed. This only applies after a restart, because a
   * coordinator that still knows the transaction may start a ballot to learn its outcome.
   */
  endedAt(tx: TxId, participant: NodeId): void {
    const instances = this.transactions.get(tx);
    if (instances === undefined || this.latestIncarnationOf(tx) === undefined) return;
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
    const { coordinator, incarnation, sequence } = parseTxId(tx)!;
    const floor = this.floors.get(coordinator);
    return floor !== undefined && floor.incarnation === incarnation && sequence < floor.sequence;
  }
}
