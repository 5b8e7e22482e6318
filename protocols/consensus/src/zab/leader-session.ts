/**
 * The leader's side of a session with one member, like ZooKeeper's `LearnerHandler`.
 *
 * One stream with a window serves both synchronisation and broadcast: proposals and commits, with NEWLEADER and
 * UPTODATE at the right positions. Its messages are numbered, since links may lose them (zab-B17).
 */

import { invariant } from "@quorate/kernel";

import { Progress } from "../leader/progress.ts";
import type { LeaderSettings } from "../leader/settings.ts";
import { type Index, totalBytes } from "../log/entry.ts";
import type { Log } from "../log/log.ts";
import type { AckEpoch, Streamed, Sync } from "./messages.ts";
import { indexAtOrBelow, indexIn, type Zxid, zxidIn } from "./zxid.ts";

const NO_MESSAGES: readonly Streamed[] = [];
/**
 * Maximum bytes of entries in one proposal after a failed synchronisation (slow start). Proposals must be small on a
 * slow link, because the member gives up if one takes longer than its election timeout to arrive.
 */
const SLOW_START_BYTES = 64 << 10;

type Header = Pick<Streamed, "epoch" | "session" | "number">;

export class LeaderSession extends Progress {
  /** Number of the session, unique under this leader; 0 without a session. */
  id = 0;
  /** The member numbers its requests for a session. This is the number of the request that opened this session. */
  attempt = 0;
  /** Whether the member is an observer, which receives only committed entries (zab-B20). */
  isObserver = false;
  /** Whether the member has sent CEPOCH (FOLLOWERINFO) to this leader. */
  hasReported = false;
  /** The member's ACK-E, once it has accepted the leader's epoch. */
  promise: AckEpoch | undefined;
  /** Whether the member has acknowledged NEWLEADER (ACK-LD). Only then do its acknowledgements count (zab-B15). */
  isSynced = false;
  /** Whether the member was sent UPTODATE (COMMIT-LD). */
  isUpToDate = false;
  /** The number of the last message sent. */
  private sentNumber = 0;
  /** The value of `sentNumber` at the last regular ping. */
  private sentAtPing = 0;
  /** Last entry of the history when the session began. NEWLEADER follows it (zab-B13). */
  private initialEnd: Index = 0;
  private isNewLeaderSent = false;
  /**
   * Whether this session starts slowly, because the previous one ended before the member was synchronised. A
   * low-capacity link may have dropped messages, so few proposals are sent at once (zab-B13).
   */
  private isSlowStart = false;
  /**
   * After a failed synchronisation, the session starts slowly, with at most this many proposals in flight. The number
   * doubles with each acknowledgement.
   *
   * It stays 0 until the member answers a ping. On a link that can queue only a few messages, a proposal sent right
   * behind the ping and SYNC would always be dropped.
   */
  private window = 0;

  open(id: number, attempt: number): void {
    this.close();
    this.id = id;
    this.attempt = attempt;
  }

  close(): void {
    if (this.id > 0) this.isSlowStart = !this.isSynced;
    this.window = 0;
    this.id = 0;
    this.sentNumber = 0;
    this.sentAtPing = 0;
    this.promise = undefined;
    this.isNewLeaderSent = false;
    this.isSynced = false;
    this.isUpToDate = false;
    this.sentCommit = 0;
    this.probeFrom(this.match + 1);
  }

  /** Whether the leader has sent this session's first synchronisation message. */
  get hasBegun(): boolean {
    return this.sentNumber > 0;
  }

  /**
   * Returns the message that begins synchronisation (zab-B10). DIFF and TRUNC name the last entry that both histories
   * share, and the later entries follow. SNAP is used if an entry that the member lacks is compacted.
   */
  synchronise(log: Log, commitIndex: Index): Sync {
    const { promise } = this;
    invariant(promise !== undefined, "a member accepts the epoch before it is synchronised");
    const common = lastCommon(log, promise);
    // Entries that the member's disk has lost are sent again. Its later entries are kept (zab-B25).
    const held = Math.min(common ?? 0, promise.known);
    if (common === undefined || held < log.base.index) return this.snapshot(log);
    this.match = held;
    this.probeFrom(held + 1);
    this.matched(held, log.base.index);
    this.initialEnd = this.horizon(log, commitIndex);
    const mode = common < promise.index ? "trunc" : "diff";
    return { type: "sync", ...this.header(), mode, zxid: zxidIn(log, common) };
  }

  /** Returns a SNAP message, for a member whose next entry is compacted. */
  private snapshot(log: Log): Sync {
    return { type: "sync", ...this.header(), mode: "snap", zxid: zxidIn(log, log.base.index) };
  }

  /** The last entry that the member may be sent. */
  private horizon(log: Log, commitIndex: Index): Index {
    return this.isObserver ? commitIndex : log.lastIndex;
  }

  /**
   * Returns the messages that may be sent now: proposals as far as the window allows, NEWLEADER if it is due, and a
   * commit.
   */
  advance(log: Log, commitIndex: Index, settings: LeaderSettings): readonly Streamed[] {
    if (!this.hasBegun || this.state !== "replicate") return NO_MESSAGES;
    // The member's next entry is compacted, so announce a snapshot, even if the flow control window is full. Skip a
    // member that is not answering: no snapshot would be sent to it, and the announcement would repeat endlessly.
    if (this.next < log.firstIndex) return this.isRecent ? [this.snapshot(log)] : NO_MESSAGES;
    if (this.isSlowStart && this.window === 0) return NO_MESSAGES;
    const horizon = this.horizon(log, commitIndex);
    const isCurrent = this.isNewLeaderSent && this.sentCommit >= Math.min(commitIndex, this.next - 1);
    if (isCurrent && this.next > horizon) return NO_MESSAGES;
    const messages: Streamed[] = [];
    const limit = this.isSlowStart && !this.isSynced ? SLOW_START_BYTES : Infinity;
    while (this.next <= horizon && this.hasRoom(settings.inflightMessages, settings.inflightBytes)) {
      messages.push(this.propose(log, commitIndex, Math.min(settings.appendBytes, limit)));
    }
    const reached = this.isSlowStart ? this.match : this.next - 1;
    if (!this.isNewLeaderSent && reached >= this.initialEnd) messages.push(this.newLeader());
    if (this.sentCommit < Math.min(commitIndex, this.next - 1)) {
      messages.push(this.commit("commit", log, commitIndex));
    }
    return messages;
  }

  private propose(log: Log, commitIndex: Index, maxBytes: number): Streamed {
    const { next, isObserver } = this;
    const found = log.slice(next, maxBytes);
    const entries = isObserver ? found.slice(0, commitIndex - next + 1) : found;
    const last = next + entries.length - 1;
    this.sentCommit = Math.min(commitIndex, last);
    this.sent(last, totalBytes(entries));
    // Build each message as one literal, because spreading properties between objects is slow.
    const { epoch, session, number } = this.header();
    const zxid = zxidIn(log, next);
    if (isObserver) return { type: "inform", epoch, session, number, zxid, entries };
    const commit = zxidIn(log, this.sentCommit);
    return { type: "propose", epoch, session, number, zxid, entries, commit };
  }

  /** NEWLEADER, which is sent after the initial history. */
  newLeader(): Streamed {
    this.isNewLeaderSent = true;
    return { type: "newLeader", ...this.header() };
  }

  /** Returns UPTODATE once for each member, after that member has acknowledged NEWLEADER (zab-B15). */
  upToDate(log: Log, commitIndex: Index): readonly Streamed[] {
    if (!this.isSynced || this.isUpToDate) return NO_MESSAGES;
    this.isUpToDate = true;
    return [this.commit("upToDate", log, commitIndex)];
  }

  /**
   * Returns the last COMMIT for a member that was removed by the configuration entry at `index`. Returns nothing if the
   * member was never sent that entry.
   */
  finalMessages(log: Log, commitIndex: Index, index: Index): readonly Streamed[] {
    const wasSent = this.hasBegun && this.state === "replicate" && this.next > index;
    return wasSent ? [this.commit("commit", log, commitIndex)] : NO_MESSAGES;
  }

  /** Builds a message with the commit index, capped at the last entry that the member has been sent. */
  private commit(type: "commit" | "upToDate", log: Log, commitIndex: Index): Streamed {
    this.sentCommit = Math.min(commitIndex, this.next - 1);
    const { epoch, session, number } = this.header();
    return { type, epoch, session, number, zxid: zxidIn(log, this.sentCommit) };
  }

  /** Returns the header for the session's next message, and counts that message as sent. */
  private header(): Header {
    invariant(this.promise !== undefined, "a session begins with an accepted epoch");
    return { epoch: this.promise.epoch, session: this.id, number: ++this.sentNumber };
  }

  /**
   * Records that the member's disk has the leader's history up to `zxid`. Returns false if the leader's log has no such
   * entry.
   */
  acknowledged(zxid: Zxid, log: Log, commitIndex: Index, now: number): boolean {
    const index = indexIn(log, zxid);
    if (index === undefined) return false;
    const isNews = this.matched(index, log.base.index);
    if (this.isSlowStart) this.window = Math.max(1, isNews ? 2 * this.window : this.window);
    this.measureRound(this.horizon(log, commitIndex), now);
    return true;
  }

  /** The last entry that the member's disk holds as part of this epoch's history. */
  get heldIndex(): Index {
    return this.isSynced ? this.match : 0;
  }

  override isCaughtUp(now: number, withinMs: number): boolean {
    return this.isSynced && super.isCaughtUp(now, withinMs);
  }

  /**
   * Called for each regular ping. Returns the number of the last message sent before the previous ping, which should
   * have arrived by now.
   */
  ping(): number {
    const before = this.sentAtPing;
    this.sentAtPing = this.sentNumber;
    return before;
  }

  /**
   * The latest ping round that confirms the leader. A member's answers count only once it is synchronised (zab-B23).
   */
  override get confirmedRound(): number {
    return this.isSynced ? this.round : 0;
  }

  override hasRoom(messages: number, bytes: number): boolean {
    return super.hasRoom(this.isSlowStart ? Math.min(messages, this.window) : messages, bytes);
  }
}

/**
 * Returns the last entry that `log` shares with a member's history, or `undefined` if that entry is compacted. The
 * member reports only the last zxid of each epoch. That is enough, because each epoch has one leader: within an epoch,
 * one history is a prefix of the other (zab-B11).
 */
function lastCommon(log: Log, { index, ends }: AckEpoch): Index | undefined {
  let near = index;
  for (const { epoch, counter } of ends.toReversed()) {
    near = indexAtOrBelow(near, counter);
    const own = log.findConflictByTerm(log.lastIndex, epoch);
    if (log.termAt(own) === epoch) {
      const common = Math.min(near, own);
      return common < log.base.index ? undefined : common;
    }
  }
  // None of the zxids that the member reported is in this log. The first of them is committed, so the leader must once
  // have had that entry, and has since compacted it.
  return undefined;
}
