/**
 * Reads that wait until the state machine has applied enough: the leader
 * determines the index (ReadIndex, Raft thesis §6.4), once for all reads of a
 * turn, and the reads are served when the state machine has reached it.
 *
 * Local reads need no index, except after a start (replica-S25). The disk cannot tell what the
 * member has shown before: a replica applies entries as soon as a quorum has them, which need not
 * include its own disk, and the disk may have been replaced. But everything that was shown was
 * committed, so it is covered by any read index that is requested after the start.
 */

import type { NodeId, RequestId } from "@quorate/kernel";

import type { Index } from "../log/entry.ts";
import type { PartContext } from "./messages.ts";

type Level = "linearizable" | "lease";

/** A group of reads that share one request to the log for a read index. */
interface Round {
  readonly ids: readonly RequestId[];
  readonly peers: readonly PeerRound[];
  /** The lowest index that the reads may be served at. */
  readonly atLeast: Index;
}

/** A request for a read index from another replica, identified by that replica's incarnation and round number. */
interface PeerRound {
  readonly peer: NodeId;
  readonly incarnation: number;
  readonly round: number;
}

/**
 * Maximum number of other replicas' requests for a read index that may wait at the leader. Further ones are dropped,
 * and their senders repeat them.
 */
const MAX_PEER_ROUNDS = 10_000;

/**
 * After a start, a replica catches up by making an internal read with this request id. It cannot collide with other
 * ids, because drivers use no negative ones.
 */
const CATCH_UP: RequestId = -1;

export class Reads {
  /**
   * Whether the replica has caught up since its start: it has fetched a read index, and applied the log up to that
   * index.
   */
  hasCaughtUp = false;
  /** The `local` reads that wait until the replica has caught up. Undefined unless it is catching up. */
  private held: RequestId[] | undefined;
  private waiting: { readonly [L in Level]: RequestId[] } = { linearizable: [], lease: [] };
  private peers: PeerRound[] = [];
  /** The reads that wait for a read index from the local log, by the id of the request to the log. */
  private readonly asked: Map<RequestId, Round> = new Map();
  /** The reads whose index the local log has not committed yet. */
  private uncommitted: Round[] = [];
  /** The reads that wait for a read index from the leader, by the number of the request to the leader. */
  private readonly forwarded: Map<number, readonly RequestId[]> = new Map();
  private rounds = 0;
  /** The value of `rounds` at the last call of `repeatIfStuck`. */
  private roundsBefore = 0;
  /** Whether a request for a read index has gone unanswered by the leader for so long that it must be repeated. */
  private isOverdue = false;
  /** Reads that are served once the state machine has applied their index. */
  private confirmed: { readonly index: Index; readonly ids: readonly RequestId[] }[] = [];
  /** The number of this node's own reads that are not served yet. */
  size = 0;

  /**
   * Adds a read. A `local` read needs no read index, and waits only until the replica has caught up after its start.
   */
  add(id: RequestId, level: Level | "local"): void {
    if (level === "local" && this.hasCaughtUp) return this.addAt(id, 0);
    if (level === "local") {
      this.catchUp();
      this.held?.push(id);
    } else this.waiting[level].push(id);
    this.size++;
  }

  /** Adds a read that is served once the state machine has applied `index`, without asking the leader. */
  addAt(id: RequestId, index: Index): void {
    this.confirmed.push({ index, ids: [id] });
    this.size++;
  }

  /**
   * Starts catching up after a start, unless that has already begun. The replica requests a read index, and holds back
   * `local` reads until it has applied that index.
   */
  catchUp(): void {
    if (this.hasCaughtUp || this.held !== undefined) return;
    this.held = [];
    this.waiting.linearizable.push(CATCH_UP);
  }

  /** Queues another replica's request for a read index, which this node handles as the leader. */
  addPeer(round: PeerRound): void {
    if (this.peers.length < MAX_PEER_ROUNDS) this.peers.push(round);
  }

  /** Whether any reads are waiting for a new read index to be requested. */
  wantsRound(isLeader: boolean): boolean {
    const hasOwn = this.waiting.linearizable.length > 0 || this.waiting.lease.length > 0;
    return hasOwn || (isLeader ? this.peers.length > 0 : this.isOverdue);
  }

  isWaiting(level: Level): boolean {
    return this.waiting[level].length > 0 || (level === "linearizable" && this.peers.length > 0);
  }

  /**
   * Assigns all reads that wait at `level` to one read request to the local log.
   * @param atLeast - The last entry that another member may have answered without this one's knowledge.
   */
  begin(request: RequestId, level: Level, atLeast: Index): void {
    const peers = level === "linearizable" ? this.peers.splice(0) : [];
    this.asked.set(request, { ids: this.waiting[level].splice(0), peers, atLeast });
  }

  /** Assigns all waiting reads to one new request to the leader. Returns that request's round number. */
  beginRound(): number {
    const ids = [...this.waiting.lease.splice(0), ...this.waiting.linearizable.splice(0)];
    this.isOverdue = false;
    this.rounds++;
    if (ids.length > 0) this.forwarded.set(this.rounds, ids);
    return this.rounds;
  }

  /**
   * Handles the local log's read index for a request: confirms this node's reads, and sends the index to the replicas
   * that asked.
   */
  onReadable(ctx: Pick<PartContext, "sendEagerly">, request: RequestId, index: Index): void {
    const round = this.asked.get(request);
    if (round === undefined) return;
    this.asked.delete(request);
    if (index < round.atLeast) this.uncommitted.push(round);
    else this.confirm(ctx, round, index);
  }

  /** Confirms the reads that have waited for the local log to commit more than its read index (replica-S37). */
  onCommitIndex(ctx: Pick<PartContext, "sendEagerly">, commitIndex: Index): void {
    if (this.uncommitted.length === 0) return;
    for (const round of this.uncommitted) if (round.atLeast <= commitIndex) this.confirm(ctx, round, round.atLeast);
    this.uncommitted = this.uncommitted.filter(({ atLeast }) => atLeast > commitIndex);
  }

  private confirm(ctx: Pick<PartContext, "sendEagerly">, { ids, peers }: Round, index: Index): void {
    if (ids.length > 0) this.confirmed.push({ index, ids });
    for (const { peer, incarnation, round } of peers) {
      ctx.sendEagerly(peer, { type: "readAt", incarnation, round, index });
    }
  }

  /**
   * Handles the leader's answer to this node's request number `last` for a read index. The index also serves the reads
   * of all earlier requests, because those reads arrived before this request was sent.
   */
  onReadAt(last: number, index: Index): void {
    for (const [round, ids] of this.forwarded) {
      if (round > last) return;
      this.forwarded.delete(round);
      this.confirmed.push({ index, ids });
    }
  }

  /**
   * Handles a read request that the log rejected. This node's reads wait for the next request, and other replicas
   * repeat theirs.
   */
  onRejected(request: RequestId): void {
    const round = this.asked.get(request);
    if (round === undefined) return;
    this.asked.delete(request);
    this.waiting.linearizable.push(...round.ids);
  }

  /** Queues the reads again that depend on the leader, because it has changed. */
  repeat(): void {
    for (const { ids } of this.uncommitted.splice(0)) this.waiting.linearizable.push(...ids);
    for (const ids of this.forwarded.values()) this.waiting.linearizable.push(...ids);
    this.forwarded.clear();
  }

  /**
   * Called periodically. Repeats the request for a read index if the leader has left one unanswered since before the
   * previous call. A late answer to the old request still counts.
   */
  repeatIfStuck(): void {
    const [oldest = Infinity] = this.forwarded.keys();
    this.isOverdue = oldest <= this.roundsBefore;
    this.roundsBefore = this.rounds;
  }

  /** Takes the reads that can be served once the state machine has applied `applied`. */
  takeReadable(applied: Index): readonly RequestId[] {
    if (this.confirmed.length === 0) return [];
    let ready: RequestId[] = [];
    const later: typeof this.confirmed = [];
    for (const round of this.confirmed) {
      if (round.index <= applied) ready.push(...round.ids);
      else later.push(round);
    }
    this.confirmed = later;
    if (this.held !== undefined && ready.includes(CATCH_UP)) {
      ready = [...this.held, ...ready.filter((id) => id !== CATCH_UP)];
      this.held = undefined;
      this.hasCaughtUp = true;
    }
    this.size -= ready.length;
    return ready;
  }
}
