/**
 * The leader's state in one ballot: the proposed values by slot, and the progress of each member. The leader first
 * proposes the values that phase one reported, with no-ops in the gaps between them, then those of clients in order
 * (Lamport 2001, §3).
 */

import { type Context, demand, type NodeId, type RequestId } from "@quorate/kernel";

import { Leadership } from "../../leader/leadership.ts";
import { Progress } from "../../leader/progress.ts";
import type { LeaderSettings } from "../../leader/settings.ts";
import { type Entry, entryBytes, type Index, totalBytes } from "../../log/entry.ts";
import { type Ballot, isSame } from "../ballot.ts";
import type { Message, MultiPaxosVocabulary } from "./messages.ts";
import type { EntryRange } from "../../log/log.ts";
import type { Promises } from "./promises.ts";
import type { Slots } from "./slots.ts";

type Ctx = Context<MultiPaxosVocabulary>;
type Received<T extends Message["type"]> = Extract<Message, { readonly type: T }>;

const NO_DATA = new Uint8Array(0);

interface Queued {
  readonly entry: Entry;
  /** The request to answer when the value is chosen. */
  readonly id: RequestId | undefined;
}

interface Proposal extends Queued {
  readonly index: Index;
  readonly source: "reported" | "gap" | "queue";
}

export class PaxosLeadership extends Leadership {
  readonly ballot: Ballot;
  /** The next slot to propose a value for. */
  next: Index;
  /** Whether a configuration is queued or proposed, but not chosen yet. */
  isChanging = false;
  /** Whether a seal, which ends the log, is queued or proposed. No value may follow it. */
  isSealed = false;
  /**
   * Slot of the last proposed configuration or seal. Nothing is proposed after this slot until it is chosen
   * (paxos-M14).
   */
  private stopSign: Index = 0;
  /** Clients' values that are waiting for a slot. */
  private queued: Queued[] = [];
  /** The last slot, proposed or chosen, that the leader has handed to its disk. */
  persistedIndex: Index;

  /** @param chosen - The slots up to this one are known to be chosen. The methods use `chosen` in the same way. */
  constructor(ballot: Ballot, chosen: Index) {
    super([]);
    this.ballot = ballot;
    this.next = chosen + 1;
    this.persistedIndex = chosen;
    this.durableIndex = chosen;
  }

  add(entry: Entry, id: RequestId | undefined): void {
    this.uncommittedBytes += entryBytes(entry);
    if (entry.kind === "configuration") this.isChanging = true;
    if (entry.kind === "seal") this.isSealed = true;
    this.queued.push({ entry, id });
  }

  /**
   * Returns the value to propose for the next slot, if the window allows it.
   *
   * @param window - α: the maximum number of proposed slots that are not chosen (paxos-M8).
   */
  propose(promises: Promises, chosen: Index, window: number): Proposal | undefined {
    const index = this.next;
    const isOpen = index <= chosen + window && this.stopSign <= chosen;
    if (!isOpen || !promises.isPrepared) return undefined;
    const proposal = this.reported(promises, index) ?? this.dequeue(index);
    if (proposal === undefined) return undefined;
    this.next++;
    const { entry, id } = proposal;
    if (id !== undefined) this.proposals.set(index, id);
    if (entry.kind === "configuration" || entry.kind === "seal") this.stopSign = index;
    if (entry.kind === "seal") this.isSealed = true;
    return proposal;
  }

  private reported(promises: Promises, index: Index): Proposal | undefined {
    if (index > promises.lastReported) return undefined;
    const reported = promises.take(index);
    const entry = reported ?? { term: this.ballot.round, kind: "noop", data: NO_DATA };
    this.uncommittedBytes += entryBytes(entry);
    return { index, entry, id: undefined, source: reported === undefined ? "gap" : "reported" };
  }

  private dequeue(index: Index): Proposal | undefined {
    const queued = this.queued.shift();
    return queued && { index, entry: queued.entry, id: queued.id, source: "queue" };
  }

  /**
   * Drops the queued values that have not been assigned a slot, and returns the ids of their requests. These requests
   * are certain to have no effect (paxos-M8).
   */
  clear(): readonly RequestId[] {
    const ids = this.queued.flatMap(({ id }) => id ?? []);
    for (const { entry } of this.queued) this.uncommittedBytes -= entryBytes(entry);
    this.queued = [];
    return ids;
  }

  /** Whether the leader has assigned a slot to every value: those reported in phase 1, and those queued by clients. */
  hasProposedAll({ lastReported }: Promises): boolean {
    return this.queued.length === 0 && this.next > lastReported;
  }

  /** Persists the values proposed since the last call as one record, and returns those values. */
  persist(ctx: Ctx, slots: Slots, chosen: Index): EntryRange | undefined {
    const { ballot } = this;
    const index = this.persistedIndex + 1;
    const last = this.next - 1;
    if (index > last) return undefined;
    const entries = slots.range(index, last);
    const commit = Math.min(chosen, last);
    this.persisted(ctx.persist({ type: "accepted", ballot, index, entries, commit }), last);
    this.persistedIndex = last;
    return { index, entries };
  }

  /** Records that the values from slot `first` on are chosen, whether this leader or an earlier one proposed them. */
  override committed(ctx: Ctx, first: Index, entries: readonly Entry[]): void {
    let last = first - 1;
    for (const entry of entries) {
      // This leader never proposed the slot, so `uncommittedBytes` does not include the entry. Add its size now,
      // because the base class is about to subtract it.
      if (++last >= this.next) this.uncommittedBytes += entryBytes(entry);
      if (entry.kind === "configuration") this.isChanging = false;
    }
    this.next = Math.max(this.next, last + 1);
    this.persistedIndex = Math.max(this.persistedIndex, last);
    this.durableIndex = Math.max(this.durableIndex, last);
    super.committed(ctx, first, entries);
  }

  // Members.

  /**
   * Starts replicating to the members that are not tracked yet. A member's promise says up to which slot it knows the
   * chosen values. If the member has promised, replication starts after that slot.
   * @param base - The last compacted slot.
   */
  track(peers: readonly NodeId[], { reports }: Promises, base: Index, now: number): void {
    for (const peer of peers) {
      if (this.progress.has(peer)) continue;
      const progress = new Progress(this.next, now);
      progress.probing = true;
      this.progress.set(peer, progress);
      const report = reports.get(peer);
      if (report !== undefined) progress.matched(Math.min(report.commit, this.next - 1), base);
    }
  }

  /** Stops replicating to removed members. Each is sent one last message, which tells it that its removal is chosen. */
  dropRemoved(ctx: Ctx, remaining: readonly NodeId[], commit: Index): void {
    for (const [peer, progress] of this.progress) {
      if (remaining.includes(peer)) continue;
      this.sendChosen(ctx, peer, progress, commit);
      this.progress.delete(peer);
    }
  }

  /**
   * Phase 2a: sends a member the slots that it lacks, as far as its window allows. Returns true if the member needs a
   * snapshot because its next slot is compacted.
   *
   * Values that are already chosen are simply proposed again in this ballot, which is harmless (paxos-J9). So one kind
   * of message serves up-to-date members, lagging members and learners.
   * @param fresh - The values that were just persisted, which most members lack.
   */
  replicate(
    ctx: Ctx,
    peer: NodeId,
    progress: Progress,
    slots: Slots,
    commit: Index,
    { inflightMessages, inflightBytes, appendBytes }: LeaderSettings,
    fresh: EntryRange | undefined,
  ): boolean {
    if (progress.state === "snapshot") return false;
    while (progress.next < this.next && progress.hasRoom(inflightMessages, inflightBytes)) {
      const { next: index } = progress;
      if (index < slots.firstIndex) return true;
      const entries = slots.slice(index, this.next - 1, appendBytes, fresh);
      // Send without waiting for the leader's disk, because acceptors persist the values themselves before they answer.
      ctx.sendEagerly(peer, { type: "accept", ballot: this.ballot, index, entries, commit });
      const last = index + entries.length - 1;
      progress.sent(last, totalBytes(entries));
      progress.sentCommit = Math.min(commit, last);
    }
    const isOutdated = progress.sentCommit < Math.min(progress.match, commit);
    if (progress.state === "replicate" && isOutdated) this.sendChosen(ctx, peer, progress, commit);
    return false;
  }

  private sendChosen(ctx: Ctx, peer: NodeId, progress: Progress, commit: Index): void {
    progress.sentCommit = Math.min(progress.match, commit);
    // Send without waiting for the leader's disk, because chosen values are already durable on a quorum.
    ctx.sendEagerly(peer, { type: "chosen", ballot: this.ballot, commit });
  }

  /**
   * Sends a round of heartbeats to all members.
   * @param isRegular - Whether this is a periodic round. Only those say which slots were sent, so that members can
   *   report missing ones.
   */
  sendHeartbeats(ctx: Ctx, commit: Index, isRegular: boolean): void {
    const { ballot } = this;
    const round = this.reads.begin(ctx.now);
    for (const [peer, progress] of this.progress) {
      if (this.reads.skips(progress)) continue;
      const sent = isRegular && progress.state === "replicate" ? progress.next - 1 : 0;
      ctx.sendEagerly(peer, { type: "heartbeat", ballot, commit, round, sent });
    }
  }

  /** Returns the progress of the member that sent an answer in this ballot; `undefined` for another ballot. */
  private progressOf(from: NodeId, ballot: Ballot): Progress | undefined {
    const progress = isSame(ballot, this.ballot) ? this.progress.get(from) : undefined;
    if (progress !== undefined) progress.active = true;
    return progress;
  }

  /**
   * Phase 2b: records that a member has accepted every slot up to `index`, or knows it to be chosen. Returns the
   * member's progress, or undefined if the answer is for another ballot.
   */
  accepted(
    from: NodeId,
    { ballot, index }: Received<"accepted" | "heartbeatAck">,
    base: Index,
    now: number,
  ): Progress | undefined {
    const progress = this.progressOf(from, ballot);
    progress?.matched(Math.min(index, this.next - 1), base);
    progress?.measureRound(this.next - 1, now);
    return progress;
  }

  /** Returns the slot up to which `node` has durably accepted this ballot's values. */
  heldBy(node: NodeId, self: NodeId): Index {
    return node === self ? this.durableIndex : (this.progress.get(node)?.match ?? 0);
  }

  /** Handles a member's report of a missing slot by sending again from that slot on. */
  missing(from: NodeId, m: Received<"missing">): void {
    const progress = this.progressOf(from, m.ballot);
    if (progress?.state !== "replicate" || m.from >= progress.next) return;
    if (m.round <= progress.rewoundAt) return;
    progress.rewind(m.from);
    progress.rewoundAt = this.reads.last;
  }

  /** Records a member's answer to a heartbeat. Returns whether it confirms a later round than before. */
  confirm(from: NodeId, { ballot, round, slow }: Received<"heartbeatAck">): boolean {
    const progress = this.progressOf(from, ballot);
    if (progress === undefined || round <= progress.round) return false;
    demand(round <= this.reads.last, "paxos-J8: only rounds that were sent are answered");
    progress.round = round;
    progress.slow = slow;
    return true;
  }
}
