/**
 * The follower's side of Zab's three phases (zab-B6, zab-B7, zab-B10 to zab-B14, zab-B17, zab-B18). In discovery, the
 * follower sends CEPOCH (`request`) and answers NEWEPOCH with ACK-E (`open`). In synchronisation, it takes over the
 * leader's history and acknowledges NEWLEADER. In broadcast, it appends and acknowledges proposals (`process`).
 *
 * Zab assumes reliable FIFO channels (paper, §II), but our links reorder and lose messages. So the leader numbers the
 * messages of a *session*, and the follower processes them in order. If one is missing, the follower ends the session
 * and requests another, which begins with a new synchronisation. Accepted epochs and acknowledgements outlive a
 * session, so safety does not depend on sessions.
 */

import { type Context, type NodeId, unreachable } from "@quorate/kernel";

import { repairLog } from "../leader/repair.ts";
import { demandAgreement } from "../log/divergence.ts";
import type { Entry, Index, Term } from "../log/entry.ts";
import type { History } from "./history.ts";
import type { Received, Streamed, ZabVocabulary } from "./messages.ts";
import { continues, indexIn, type Zxid, zxidIn, zxidOf } from "./zxid.ts";

type Ctx = Context<ZabVocabulary>;

/**
 * The follower buffers messages that arrive out of order. The buffer's capacity is the leader's limit on proposals in
 * flight, plus this number.
 */
const EARLY_MESSAGES = 64;

/** The result of processing one message from the leader. */
export interface Outcome {
  /** The index up to which the node may now commit, or 0 if the message says nothing about that. */
  readonly committed: Index;
  /** Whether the message has changed the configuration in force. */
  readonly reconfigured: boolean;
  /** Whether the session must end, because the message does not continue the history. */
  readonly failed: boolean;
}

const DONE: Outcome = Object.freeze({ committed: 0, reconfigured: false, failed: false });
const FAILED: Outcome = Object.freeze({ ...DONE, failed: true });

export class FollowerSession {
  readonly leader: NodeId;
  /** Identifies this request for a session, so that the leader's answer can be matched to it. */
  private readonly attempt: number;
  phase: "discovery" | "synchronisation" | "broadcast" = "discovery";
  /** Number of the session, chosen by the leader; 0 until LEADERINFO arrives. */
  id = 0;
  /** Number of the last processed message. */
  private processed = 0;
  /** Messages that arrived before their predecessors. */
  private early: Map<number, Streamed> = new Map();
  /** The value of `processed` when a ping first showed that a message is missing, or -1 if none is missing. */
  private missingAfter = -1;
  /** How many pings in a row have named a different session than this one. */
  private strayPings = 0;
  /** Whether this node has accepted NEWLEADER in this session. */
  private isSynced = false;
  private isAckDue = false;
  /**
   * Whether this node's disk had lost entries when the session began. The leader then resends entries from the middle
   * of the history, not only those after its end (zab-B25).
   */
  private isRepairing = false;
  /**
   * Whether the leader has asked this node to drop a committed entry. A deposed leader may do that, if this node has
   * learned of the commit from a snapshot or from another member. So the session only stalls, until the leader either
   * gives up or shows that it is established (zab-B11).
   */
  private isContradicted = false;

  constructor(leader: NodeId, attempt: number) {
    this.leader = leader;
    this.attempt = attempt;
  }

  /** Sends CEPOCH (FOLLOWERINFO) and sets the timer that repeats it, unless the session's first message has arrived. */
  request(ctx: Ctx, { acceptedEpoch, acceptedFrom }: History, retryMs: number): void {
    if (this.processed > 0) return;
    const { leader, attempt } = this;
    ctx.send(leader, { type: "followerInfo", attempt, acceptedEpoch, acceptedFrom });
    ctx.setTimer("heartbeat", retryMs);
  }

  /**
   * Whether this node may accept a NEWEPOCH (LEADERINFO). The message must answer the current request, and propose an
   * acceptable epoch. Otherwise the node keeps repeating FOLLOWERINFO, from which the leader learns that it needs a
   * later epoch (zab-B7).
   */
  mayOpen(history: History, { attempt, epoch }: Received<"leaderInfo">): boolean {
    const isAnswer = attempt === this.attempt && this.processed === 0;
    return isAnswer && history.mayAccept(epoch, this.leader);
  }

  /** Handles NEWEPOCH: accepts the proposed epoch, and answers with ACK-E, which summarises this node's history. */
  open(ctx: Ctx, history: History, m: Received<"leaderInfo">, commitIndex: Index): void {
    const { epoch, session } = m;
    const isNewEpoch = epoch > history.acceptedEpoch;
    // Drop the out-of-order messages that were buffered for another session (zab-B17).
    if (isNewEpoch || session !== this.id) this.early = new Map();
    if (isNewEpoch || history.acceptedFrom === "") history.acceptEpoch(ctx, epoch, this.leader);
    this.id = session;
    this.isRepairing = !history.isIntact;
    history.persist(ctx);
    // `send` waits until the accepted epoch and the history are durable.
    ctx.send(this.leader, {
      type: "ackEpoch",
      epoch,
      session,
      currentEpoch: history.currentEpoch,
      index: history.lastIndex,
      known: history.knownIndex,
      ends: history.epochEnds(commitIndex),
    });
  }

  /** Whether a message belongs to this session. */
  includes(from: NodeId, m: { readonly epoch: Term; readonly session: number }, { acceptedEpoch }: History): boolean {
    const isOpen = from === this.leader && this.id > 0;
    return isOpen && m.session === this.id && m.epoch === acceptedEpoch;
  }

  /**
   * Returns the message if it is the next one in order. A message that arrives too early is buffered until {@link next}
   * returns it. `window` is the maximum number of proposals that the leader has in flight.
   */
  receive(m: Streamed, window: number): Streamed | undefined {
    if (m.number === this.processed + 1) {
      this.processed++;
      return m;
    }
    const hasRoom = this.early.size < window + EARLY_MESSAGES;
    if (m.number > this.processed && hasRoom) this.early.set(m.number, m);
    return undefined;
  }

  /** Returns the next message in order if it is already in the buffer. */
  next(): Streamed | undefined {
    if (this.early.size === 0) return undefined;
    const m = this.early.get(this.processed + 1);
    if (m !== undefined) this.early.delete(++this.processed);
    return m;
  }

  process(ctx: Ctx, history: History, m: Streamed, commitIndex: Index): Outcome {
    if (this.isContradicted) return DONE;
    switch (m.type) {
      case "sync":
        return this.synchronise(ctx, history, m, commitIndex);
      case "propose": {
        const outcome = this.append(ctx, history, m.zxid, m.entries);
        if (outcome.failed) return outcome;
        const committed = indexIn(history, m.commit);
        const { reconfigured } = outcome;
        return { committed: committed ?? 0, reconfigured, failed: committed === undefined };
      }
      case "inform":
        return this.append(ctx, history, m.zxid, m.entries);
      case "newLeader":
        // The leader's initial history has arrived completely, so this node adopts it and enters the epoch (zab-B14).
        if (!history.isIntact) return FAILED;
        history.enterEpoch(ctx);
        this.isSynced = true;
        this.isAckDue = true;
        return DONE;
      case "upToDate":
        this.phase = "broadcast";
        return commit(history, m.zxid);
      case "commit":
        return commit(history, m.zxid);
      default:
        return unreachable(m);
    }
  }

  private synchronise(ctx: Ctx, history: History, m: Received<"sync">, commitIndex: Index): Outcome {
    this.phase = "synchronisation";
    ctx.cancelTimer("heartbeat");
    // The leader opens another session when the snapshot is installed.
    if (m.mode === "snap") return DONE;
    const common = indexIn(history, m.zxid);
    if (common === undefined) return FAILED;
    // Ignore TRUNC if this node has already entered the leader's epoch. All its entries then come from this leader, so
    // the message must be outdated (zab-B11).
    const drops = m.mode === "trunc" && history.currentEpoch < m.epoch;
    this.isContradicted = drops && common < commitIndex;
    if (this.isContradicted) return DONE;
    const reconfigured = drops && history.truncate(ctx, common, commitIndex);
    // The leader will send the entries after `common`, the last one that both histories share. If this node's history
    // does not end there now, they cannot be appended, so the session fails.
    return { ...DONE, reconfigured, failed: common !== history.lastIndex };
  }

  /**
   * Appends entries that continue the history (zab-B12). The outcome's `committed` is valid only for observers, which
   * are sent nothing but committed entries.
   */
  private append(ctx: Ctx, history: History, first: Zxid, entries: readonly Entry[]): Outcome {
    // Entries that the disk has lost are sent again, with those that follow them (zab-B25).
    const at = this.isRepairing ? indexIn(history, first) : undefined;
    if (at !== undefined) return this.repair(ctx, history, at, entries);
    if (!history.isIntact || !continues(history, first, entries)) return FAILED;
    let reconfigured = false;
    for (const entry of entries) if (history.append(entry)) reconfigured = true;
    this.isAckDue = true;
    return { committed: history.lastIndex, reconfigured, failed: false };
  }

  private repair(ctx: Ctx, history: History, index: Index, entries: readonly Entry[]): Outcome {
    const known = history.countMatching(index, entries);
    const repaired = repairLog(ctx, history, { index, entries })?.reconfigured === true;
    this.isAckDue = true;
    const next = entries[known];
    if (next === undefined) return { ...DONE, committed: index + known - 1, reconfigured: repaired };
    const rest = this.append(ctx, history, zxidOf(next.term, index + known), entries.slice(known));
    return { ...rest, reconfigured: repaired || rest.reconfigured };
  }

  /** Persists the history and sends an ACK, once for all messages of this event loop turn. */
  acknowledge(ctx: Ctx, history: History): void {
    if (!this.isAckDue) return;
    this.isAckDue = false;
    history.persist(ctx);
    // `send` waits until the entries are durable (zab-B18).
    ctx.send(this.leader, {
      type: "ack",
      epoch: history.acceptedEpoch,
      session: this.id,
      zxid: zxidIn(history, history.knownIndex),
      synced: this.isSynced,
    });
  }

  /**
   * Answers the leader's ping. Returns false if the session is over. It is over if two pings in a row name another
   * session, or show that a message is lost. One such ping is not enough, because a ping may overtake other messages.
   */
  answer(ctx: Ctx, history: History, m: Received<"ping">, slow: boolean): boolean {
    const { epoch, session, round } = m;
    // Ignore a ping from an earlier session, which may have been queued behind that session's proposals.
    if (epoch === history.acceptedEpoch && session > 0 && session < this.id) return true;
    if (!this.includes(this.leader, m, history)) return this.id === 0 || ++this.strayPings <= 1;
    this.strayPings = 0;
    if (this.isContradicted) {
      // An established leader has every committed entry of an earlier epoch, unless some disks have forgotten it.
      demandAgreement(!m.established, "zab-H5: committed entries are never dropped");
      return true;
    }
    if (this.isMissing(m.sent)) return false;
    this.isAckDue = false;
    history.persist(ctx);
    const zxid = zxidIn(history, history.knownIndex);
    const { isSynced: synced } = this;
    ctx.send(this.leader, { type: "pong", epoch, session, round, slow, zxid, synced });
    return true;
  }

  /**
   * Whether this is the second ping in a row to show that the same message is missing.
   * @param sent - The number of the last message that should have arrived before the ping, or 0 if the ping does not
   *   say.
   */
  private isMissing(sent: number): boolean {
    if (sent === 0) return false;
    if (sent > this.processed && this.missingAfter === this.processed) return true;
    this.missingAfter = sent > this.processed ? this.processed : -1;
    return false;
  }
}

function commit(history: History, zxid: Zxid): Outcome {
  const index = indexIn(history, zxid);
  if (index === undefined) return FAILED;
  return { committed: index, reconfigured: false, failed: false };
}
