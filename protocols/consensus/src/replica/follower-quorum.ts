/**
 * Lets a follower count a quorum itself, so that its commands and reads take one round trip, as the leader's do
 * (replica-S36 to replica-S38). Ordinarily the leader first hears from a quorum, and then tells the follower.
 *
 * - Commands: once the leader's disk has an entry, the leader says so (`synced`). Among three members, that disk and
 *   the follower's own are a majority. Among more, the leader asks others to report their disks, too (`syncWanted`).
 * - Reads: the follower asks the leader, and as many others as it needs, to `vouch` that they are still in its view.
 *   The leader's answer has the read index.
 *
 * Every message names its sender's view (log-L13), and counts only in the same view. Whatever is not counted here takes
 * the ordinary path.
 */

import type { NodeId, Position } from "@quorate/kernel";

import type { Index } from "../log/entry.ts";
import type { LogVocabulary, OrderedLog } from "../log/ordered-log.ts";
import { votes } from "../membership/quorum.ts";
import type { PartContext, Synced, Vouch, VouchRequest } from "./messages.ts";
import type { Reports } from "./reports.ts";

export type CountedLog = Pick<
  OrderedLog<LogVocabulary>,
  "role" | "leader" | "view" | "heldIndex" | "commitIndex" | "configuration" | "peers" | "isQuorum" | "reachedByQuorum"
>;

/** The leader's entries up to `index`, about which `followers` are told once its disk has reached `position`. */
interface Announcement {
  readonly position: Position;
  readonly index: Index;
  readonly followers: readonly NodeId[];
}

/** One of a follower's requests for a read index. */
interface Round {
  /** The members that have vouched after the request was made, including this one. */
  readonly vouchers: Set<NodeId>;
  /** The leader's answer. */
  index: Index | undefined;
}

export class FollowerQuorum {
  /**
   * The last entry that this leader has announced. A follower may have answered it already, although the leader does
   * not know that it is committed. So no read index may be lower, whether or not there is still a view (replica-S37).
   */
  announced: Index = 0;
  /** The members that wait for a command of their own, and have not been told of it yet. */
  private readonly due: Set<NodeId> = new Set();

  /** The view to which the following fields belong. */
  private view: string | undefined;
  /** For each member, the last entry of the leader's log that its disk holds. */
  private readonly synced: Map<NodeId, Index> = new Map();
  /** This follower's entries that are not counted yet, each with the position at which it is durable. */
  private writes: { readonly position: Position; readonly index: Index }[] = [];
  /** What this leader announces when its writes are complete, oldest first. */
  private announcements: Announcement[] = [];
  protected readonly rounds: Map<number, Round> = new Map();
  /** The place in the list of voters from which this follower picks the members that vouch. */
  private firstHelper = 0;

  /** A new leader serves no read until it has committed everything that an earlier one has announced. */
  onRole(): void {
    this.announced = 0;
  }

  /** Forgets what was counted in another view. Returns whether reads have lost their requests by that. */
  checkView({ view }: CountedLog): boolean {
    if (view === this.view) return false;
    const hadRounds = this.rounds.size > 0;
    this.view = view;
    this.synced.clear();
    this.writes = [];
    this.announcements = [];
    this.rounds.clear();
    return hadRounds;
  }

  protected isQuorum(log: CountedLog, holds: (node: NodeId) => boolean): boolean {
    return log.isQuorum(holds);
  }

  /** Whether two members need no third one for a quorum. */
  isPair(log: CountedLog, a: NodeId, b: NodeId): boolean {
    return this.isQuorum(log, (node) => node === a || node === b);
  }

  /** Returns the first of `candidates` that make a quorum together with `pair`, or none if all are too few. */
  private helpersOf(log: CountedLog, pair: readonly NodeId[], candidates: readonly NodeId[]): readonly NodeId[] {
    const chosen = [...pair];
    for (const node of candidates) {
      if (chosen.includes(node) || !votes(log.configuration, node)) continue;
      chosen.push(node);
      if (this.isQuorum(log, (each) => chosen.includes(each))) return chosen.slice(pair.length);
    }
    return [];
  }

  // Commands.

  /** Makes this member tell `follower` once how far its disk is. */
  reportTo(follower: NodeId): void {
    this.due.add(follower);
  }

  /**
   * Prepares the reports that are due. Call it after the log has persisted and sent the turn's entries.
   * @param position - The position of the log's last record in this turn, if it has written one.
   */
  report(ctx: PartContext, log: CountedLog, reports: Reports, position: Position | undefined): void {
    // A leader reports when it writes the awaited entries, which may be in a later turn.
    if (this.due.size === 0 || (log.role === "leader" && position === undefined)) return;
    const followers = [...this.due];
    this.due.clear();
    const { heldIndex: index, view } = log;
    if (view === undefined || view !== this.view || index <= log.commitIndex) return;
    // `send` holds a follower's report until its entries are durable (K4), which is what makes it true.
    if (log.role !== "leader") return followers.forEach((to) => ctx.send(to, { type: "synced", view, index }));
    this.announcements.push({ position: position!, index, followers });
    for (const to of followers) if (!this.isPair(log, ctx.self, to)) this.askHelpers(ctx, log, to, reports);
  }

  /**
   * Announces the entries that this leader's disk has synced. Reads wait for announced entries, so an earlier
   * announcement would let a disk that hangs block them.
   */
  announce(ctx: PartContext, position: Position): void {
    const { announcements, view } = this;
    if (view === undefined) return;
    while ((announcements[0]?.position ?? Infinity) <= position) {
      const { index, followers } = announcements.shift()!;
      this.announced = index;
      // Send without waiting for later records, because these entries are durable.
      for (const to of followers) ctx.sendEagerly(to, { type: "synced", view, index });
    }
  }

  /** Asks the members that are furthest to report to `follower`, because those get entries at once (log-L11). */
  private askHelpers(ctx: PartContext, log: CountedLog, follower: NodeId, reports: Reports): void {
    const able = log.peers.filter(({ node, active }) => active && reports.countsQuorums(node));
    const candidates = able.toSorted((a, b) => b.match - a.match).map(({ node }) => node);
    for (const helper of this.helpersOf(log, [ctx.self, follower], candidates)) {
      // Send without waiting for the disk, because this only asks for information.
      ctx.sendEagerly(helper, { type: "syncWanted", by: follower });
    }
  }

  /** Called after the log has written a record at `position`, which completes all of its present entries. */
  onWritten({ role, heldIndex: index, commitIndex }: CountedLog, position: Position): void {
    if (this.view === undefined || role === "leader") return;
    if (index > (this.writes.at(-1)?.index ?? commitIndex)) this.writes.push({ position, index });
  }

  /** Counts this follower's disk. Returns the last entry that is now known to be committed, or 0. */
  onDurable(log: CountedLog, self: NodeId, position: Position): Index {
    const done = this.writes.findLastIndex((write) => write.position <= position);
    return done < 0 ? 0 : this.count(log, self, this.writes.splice(0, done + 1)[done]!.index);
  }

  /** Counts another member's disk. Returns the last entry that is now known to be committed, or 0. */
  onSynced(log: CountedLog, from: NodeId, { view, index }: Synced): Index {
    return view === this.view && log.role !== "leader" ? this.count(log, from, index) : 0;
  }

  private count(log: CountedLog, member: NodeId, index: Index): Index {
    const { synced } = this;
    synced.set(member, Math.max(index, synced.get(member) ?? 0));
    const reached = log.reachedByQuorum((node) => synced.get(node) ?? 0);
    // Any quorum would commit an entry, but the leader's read indices cover only those that it has announced.
    return Math.min(reached, synced.get(log.leader!) ?? 0, log.heldIndex);
  }

  // Reads.

  /** Asks for a read index, and for the members' word. Returns false if the read has to take the ordinary path. */
  request(ctx: PartContext, log: CountedLog, reports: Reports, incarnation: number, round: number): boolean {
    const { view } = this;
    const { leader, configuration } = log;
    if (view === undefined || !reports.countsQuorums(leader!)) return false;
    const asked = [leader!];
    if (!this.isPair(log, ctx.self, leader!)) {
      const able = configuration.voters.filter((node) => reports.countsQuorums(node));
      const first = this.firstHelper % able.length;
      asked.push(...this.helpersOf(log, [ctx.self, leader!], [...able.slice(first), ...able.slice(0, first)]));
    }
    this.rounds.set(round, { vouchers: new Set([ctx.self]), index: undefined });
    // Send without waiting for the disk, because this only asks for information.
    for (const node of asked) ctx.sendEagerly(node, { type: "vouchRequest", view, incarnation, round });
    return true;
  }

  /** Answers a request from this member's view. Returns whether it has. */
  vouch(ctx: PartContext, log: CountedLog, from: NodeId, { view, incarnation, round }: VouchRequest): boolean {
    if (view !== log.view) return false;
    const { commitIndex: commit } = log;
    const index = this.readIndex(log);
    // Send without waiting for the disk. A vote that is not durable yet has been seen by nobody.
    ctx.sendEagerly(from, { type: "vouch", view, incarnation, round, index, commit });
    return true;
  }

  protected readIndex({ commitIndex }: CountedLog): Index {
    return Math.max(commitIndex, this.announced);
  }

  /** Counts an answer to a request of this incarnation. Returns the last entry that is known to be committed, or 0. */
  onVouch(log: CountedLog, from: NodeId, { view, round: number, index, commit }: Vouch): Index {
    const round = this.rounds.get(number);
    if (round === undefined || view !== this.view) return 0;
    round.vouchers.add(from);
    if (from !== log.leader) return 0;
    round.index = index;
    // Up to the read index, the leader's entries are committed or announced.
    return Math.max(Math.min(commit, log.heldIndex), this.count(log, from, index));
  }

  /** Called for an answer on the ordinary path. If that was quicker, other members get the next request. */
  onReadAt(log: CountedLog, number: number): void {
    const round = this.rounds.get(number);
    if (round !== undefined && !this.isVouched(log, round)) this.firstHelper++;
    this.dropUpTo(number);
  }

  /**
   * Returns the latest request for which a quorum has vouched, and whose index is committed. An announced entry may
   * still be lost with its leader, and a read that waited for it to be applied could wait for ever.
   */
  takeConfirmed(log: CountedLog): { readonly round: number; readonly index: Index } | undefined {
    let confirmed: { round: number; index: Index } | undefined;
    for (const [number, round] of this.rounds) {
      const { index } = round;
      if (index === undefined) continue;
      if (index > log.commitIndex) break;
      if (this.isVouched(log, round)) confirmed = { round: number, index };
    }
    if (confirmed !== undefined) this.dropUpTo(confirmed.round);
    return confirmed;
  }

  private isVouched(log: CountedLog, { vouchers }: Round): boolean {
    return this.isQuorum(log, (node) => vouchers.has(node));
  }

  private dropUpTo(last: number): void {
    for (const number of this.rounds.keys()) {
      if (number > last) return;
      this.rounds.delete(number);
    }
  }
}
