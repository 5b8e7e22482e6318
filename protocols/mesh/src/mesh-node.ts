/**
 * One member of the mesh, which replicates counters, sets, registers and presence without a leader, like Akka
 * Distributed Data and Phoenix Presence. The data is a delta-state CRDT (Almeida, Shoker and Baquero, _Delta state
 * replicated data types_, 2018, §7).
 *
 * - A write changes the local replica at once (`causal-replica.ts`). Its _delta_, here called a change, has a new _dot_
 *   and names the dots that it replaces. Replicas apply changes in causal order, so a version vector is the whole
 *   _causal context_.
 * - The changes go straight to every member of a small mesh, and over Plumtree (Leitão, Pereira and Rodrigues,
 *   _Epidemic broadcast trees_, 2007) in a large one (`broadcast.ts`). Periodic anti-entropy repairs losses
 *   (`anti-entropy.ts`).
 * - A new member receives the state in pieces (`state-transfer.ts`), and each replica removes expired entries by its
 *   own clock (`expiry.ts`).
 * - SWIM (Das, Gupta and Motivala, 2002) tracks who is a member (`membership.ts`).
 * - A join waits for the data of all seeds (`joining.ts`), and a leaving member hands its data over (`handover.ts`).
 * - Published messages travel in the same way as changes, and have a repair of their own (`messaging.ts`).
 * - Each run of a process is a new actor, so version vectors would grow forever. Pruning removes the metadata of actors
 *   that stay absent (`pruning.ts`).
 *
 * Rules such as mesh-R1 are in protocols/mesh/PROTOCOL.md.
 */

import type { Actor } from "@quorate/clocks";
import type { BroadcastVocabulary, SwimVocabulary } from "@quorate/gossip";
import { type NodeId, type Process, type RequestId, unreachable } from "@quorate/kernel";

import { AntiEntropy } from "./anti-entropy.ts";
import { Broadcast } from "./broadcast.ts";
import type { Change, Write } from "./change.ts";
import { ClockCheck } from "./clock-check.ts";
import { Confirmations } from "./confirmations.ts";
import { Expiry } from "./expiry.ts";
import { actorStartedAt, startMsOf, FIRST, type Generation, isPruned } from "./generation.ts";
import { Handover, RECIPIENTS } from "./handover.ts";
import { Joining } from "./joining.ts";
import { Journal } from "./journal.ts";
import { Membership, type MembershipEvent } from "./membership.ts";
import { Messaging } from "./messaging.ts";
import { NEIGHBOURS } from "./neighbours.ts";
import { Pruning } from "./pruning.ts";
import { CausalReplica, type StateHeader } from "./causal-replica.ts";
import type {
  Ctx,
  Digest,
  Member,
  MeshConfig,
  MeshMessage,
  MeshRecord,
  MeshRequest,
  MeshVocabulary,
  Piece,
} from "./vocabulary.ts";

/** The state of pruning is saved to disk this many times per `pruneAfterMs`. */
const SAVES = 32;

/** Replacements for parts of the node. Tests use them to plant bugs. */
export interface MeshParts {
  readonly replica?: CausalReplica;
  readonly pruning?: Pruning;
  readonly confirmations?: Confirmations;
  readonly expiry?: Expiry;
  readonly messaging?: (replica: CausalReplica) => Messaging;
  readonly joining?: Joining;
  readonly handover?: Handover;
}

export class MeshNode implements Process<MeshVocabulary> {
  /** The actor under which this member writes. It is also the member's name in SWIM. */
  actor: Actor = "";
  readonly replica: CausalReplica;
  readonly clockCheck: ClockCheck = new ClockCheck();
  private readonly config: MeshConfig;
  private readonly membership: Membership;
  private readonly broadcast: Broadcast;
  private readonly messaging: Messaging;
  private readonly antiEntropy: AntiEntropy;
  private readonly pruning: Pruning;
  private readonly confirmations: Confirmations;
  private readonly journal: Journal;
  private readonly expiry: Expiry;
  readonly joining: Joining;
  private readonly handover: Handover;
  /** The actor name under which this node wrote before its restart, as recovered from the disk. */
  private previous: Actor | undefined = undefined;
  /** The time of day minus the driver's clock. */
  private wallOffsetMs = 0;
  private tickedAt = 0;
  private savedAt = 0;
  private leaving: RequestId[] = [];

  constructor(config: MeshConfig, parts: MeshParts = {}) {
    this.config = Object.freeze(config);
    this.replica = parts.replica ?? new CausalReplica(config.bufferBytes);
    this.pruning = parts.pruning ?? new Pruning(config);
    this.confirmations = parts.confirmations ?? new Confirmations();
    this.messaging = parts.messaging?.(this.replica) ?? new Messaging(config, this.replica);
    this.joining = parts.joining ?? new Joining();
    this.handover = parts.handover ?? new Handover();
    this.membership = new Membership(config);
    this.broadcast = new Broadcast(config);
    this.antiEntropy = new AntiEntropy(config);
    this.expiry = parts.expiry ?? new Expiry();
    this.journal = new Journal(config);
  }

  /** The members by their actors, this one included. */
  get members(): ReadonlyMap<Actor, Member> {
    return this.membership.members;
  }

  recover(record: MeshRecord): void {
    this.journal.recover(record, this.replica);
    if (record.type !== "pruningState") return;
    this.pruning.state = record;
    this.previous = record.actor;
  }

  onStart(ctx: Ctx): void {
    this.wallOffsetMs = this.config.wallMs - ctx.now;
    // Drop the pieces of a state whose transfer was cut short by the end of the previous run.
    this.replica.store.unstage();
    this.tickedAt = ctx.now;
    // Drop a pruning proposal that has already been carried out. Recovery finds such a proposal if the node crashed
    // after it had recorded the pruning, but before it had recorded that the proposal is finished.
    if (this.pruning.proposal.parent !== this.replica.generation.id) this.pruning.adopt(FIRST, 0);
    this.messaging.start(ctx);
    this.startNewActor(ctx);
    ctx.setTimer("tick", 1, this.config.intervalMs);
  }

  onRequest(ctx: Ctx, id: RequestId, request: MeshRequest): void {
    switch (request.type) {
      case "join":
        return this.joining.start(ctx, id, this.membership.seeds);
      case "seeds":
        this.membership.seeds = request.addresses;
        return ctx.replyEagerly(id, { type: "done" });
      case "moved":
        this.membership.move(ctx, this.actor);
        this.joining.ask(ctx);
        return ctx.replyEagerly(id, { type: "done" });
      case "clock":
        this.wallOffsetMs = request.wallMs - ctx.now;
        return ctx.replyEagerly(id, { type: "done" });
      case "tags":
        this.membership.setTags(ctx, request.tags);
        return ctx.replyEagerly(id, { type: "done" });
      case "publish":
        this.messaging.publish(request);
        return ctx.replyEagerly(id, { type: "done" });
      case "tell":
        this.tell(ctx, request);
        return ctx.replyEagerly(id, { type: "done" });
      case "write":
      case "increment":
      case "delete":
        this.write(ctx, request);
        return ctx.replyEagerly(id, { type: "done" });
      case "replicate": {
        const { replicas, timeoutMs } = request;
        const counter = this.replica.counterOf(this.actor);
        return this.confirmations.wait({ id, counter, replicas, deadline: ctx.now + timeoutMs });
      }
      case "abandon":
        this.confirmations.abandon(request.request);
        return ctx.replyEagerly(id, { type: "done" });
      case "handOver":
        // The neighbours learn how many messages there are, so that they report any that never leave this member.
        this.sendQueued(ctx);
        this.messaging.gossip(ctx, this.membership.neighbours(ctx), this.members);
        return this.handover.start(id);
      case "leave":
        return this.onLeave(ctx, id);
      default:
        return unreachable(request);
    }
  }

  onMessage(ctx: Ctx, from: NodeId, message: MeshMessage): void {
    if (message.type === "swim") return this.membership.onMessage(ctx, from, message.message);
    this.flush(ctx);
    const { replica, pruning, antiEntropy } = this;
    antiEntropy.transfer.onHeard(from);
    switch (message.type) {
      case "tree":
        return this.onTree(ctx, from, message.message);
      case "written":
        return this.onBroadcast(ctx, from, message.changes);
      case "published":
        return this.messaging.receive(ctx, from, message.batch);
      case "direct":
        return ctx.outputEagerly(message);
      case "hello":
        return this.onHello(ctx, from, message.seed);
      case "welcome":
        if (this.joining.onWelcome(ctx, from, message)) this.messaging.adopt(ctx, message.cursors);
        return;
      case "handoverRequest":
        this.messaging.expect(ctx, from, message.actor, message.published);
        return this.handover.onRequest(ctx, from, message, replica, antiEntropy);
      case "handoverReply":
        return this.handover.onReply(ctx, message.recipient, message.isAccepted);
      case "cursors":
      case "resend":
      case "resent":
      case "skipped":
        return this.messaging.onMessage(ctx, from, message, this.members);
      case "digest":
        return this.onDigest(ctx, from, message);
      case "proposal":
        return this.onProposal(message.proposal, message.ageMs);
      case "version":
        return antiEntropy.onVersion(ctx, from, message, replica);
      case "changes":
        return this.onChanges(ctx, from, message.changes, message.isComplete);
      case "want":
        return ctx.sendEagerly(from, { type: "offer", gaps: undefined });
      case "offer":
        return antiEntropy.onOffer(ctx, from, message.gaps, replica);
      case "pull":
        return antiEntropy.transfer.onPull(ctx, from, message, replica, pruning.weight);
      case "piece":
        return this.onPiece(ctx, from, message);
      case "confirm":
        if (message.mustFetch && replica.counterOf(message.dot.actor) < message.dot.counter) {
          antiEntropy.sendVersion(ctx, from, replica, false);
        }
        return this.confirmations.onConfirm(from, message.dot);
      case "confirmed":
        if (message.dot.actor === this.actor) this.confirmations.onConfirmed(from, message.dot.counter);
        return;
      default:
        return unreachable(message);
    }
  }

  onTimer(ctx: Ctx, timer: MeshVocabulary["Timer"]): void {
    if (timer === "tick") return this.onTick(ctx);
    if (timer === "seeds") return this.joining.onTimer();
    if (timer === "gap") return this.antiEntropy.onGapTimer(ctx, this.replica);
    if (timer === "confirm") return this.confirmations.onTimer();
    if (timer === "sweep") return this.expiry.sweep(ctx, this.replica.store, this.wallMs(ctx));
    // This timer only causes another `onIdle`, which reports the next keys or confirms a handover.
    if (timer === "report") return;
    if (timer === "repair") {
      const gap = this.messaging.onRepairTimer(ctx, this.members);
      return gap && this.antiEntropy.onGap(ctx, gap.from, gap.dot);
    }
    // After the prefix comes the timer's name within SWIM or Plumtree.
    const name = timer.slice(timer.indexOf(":") + 1);
    if (timer.startsWith("swim:")) this.membership.onTimer(ctx, name as SwimVocabulary["Timer"]);
    else this.broadcast.onTimer(ctx, name as BroadcastVocabulary["Timer"]);
  }

  /**
   * Lets the messages of SWIM overtake data (K22, mesh-R24). It detects failures by timeouts, so a queue
   * of data in front of them would make a healthy member look dead. Cursors overtake data too. A publisher's queued
   * messages are lost when it stops, and only its cursors tell the others that they have missed some (mesh-R22).
   */
  urgent(message: MeshMessage): MeshMessage | undefined {
    return message.type === "swim" || message.type === "cursors" ? message : undefined;
  }

  /** Whether a member counts as failed although its connection has not broken, so that it may only be busy. */
  get hasSilentMembers(): boolean {
    return this.membership.silent.size > 0;
  }

  onUnreachable(ctx: Ctx, address: NodeId): void {
    this.membership.onUnreachable(ctx, address);
    this.joining.onUnreachable(address);
    this.handover.onUnreachable(address);
    // Give up a state whose sender has gone, so that this member can ask another one at once.
    const { transfer } = this.antiEntropy;
    if (transfer.source === address) transfer.end(ctx, this.replica);
  }

  /** At the end of each event-loop turn, sends the turn's writes and reports which keys have changed. */
  onIdle(ctx: Ctx): void {
    const { replica, membership, antiEntropy } = this;
    if (membership.events.length > 0) this.onMembership(ctx, membership.events.splice(0));
    this.messaging.unblock(ctx);
    this.sendQueued(ctx);
    this.confirmations.settle(ctx, this.actor, replica, membership);
    // The host may still give up when it sees the join's response, as it does for a wrong secret. So this member takes
    // over no data until the turn after that response.
    const { hasJoined } = this.joining;
    this.joining.settle(ctx, replica, membership, antiEntropy);
    this.handover.settle(ctx, { actor: this.actor, replica, messaging: this.messaging, membership, hasJoined });
    for (const [collection, keys] of replica.store.takeChanged() ?? []) {
      ctx.outputEagerly({ type: "change", collection, keys: [...keys] });
    }
    if (replica.store.hasUnreported || hasJoined !== this.joining.hasJoined) ctx.setTimer("report", 1);
  }

  // Members.

  /**
   * Creates a new actor name from the current time and a random number, so that no dot is ever used twice (mesh-R1).
   *
   * The clock may be wrong, so the time is raised if necessary. It must be later than the time in the previous name. It
   * must also be later than the pruning horizon, because actors that started up to that time count as pruned.
   */
  protected newActor(ctx: Ctx): Actor {
    const { horizonMs } = this.replica.generation;
    const earliestMs = Math.max(horizonMs, startMsOf(this.actor || (this.previous ?? "0"))) + 1;
    return actorStartedAt(Math.max(this.wallMs(ctx), earliestMs), ctx.choose(2 ** 32));
  }

  private onHello(ctx: Ctx, from: NodeId, seed: NodeId): void {
    const [{ actor }, held, isJoining] = [this, this.replica.header, !this.joining.hasJoined];
    const cursors = this.messaging.cursors(ctx, this.members);
    const others = this.membership.sample(ctx, NEIGHBOURS, (address) => address !== from);
    ctx.sendEagerly(from, { type: "welcome", seed, actor, held, cursors, isJoining, others });
  }

  private startNewActor(ctx: Ctx): void {
    this.actor = this.newActor(ctx);
    this.membership.start(ctx, this.actor);
    this.save(ctx);
  }

  /**
   * Removes this member's presence entries and leaves the mesh. Meanwhile it tells a few other members which messages
   * it has, so that they can fetch any that only this one still keeps.
   */
  private onLeave(ctx: Ctx, id: RequestId): void {
    for (const entry of this.tracked()) this.write(ctx, { ...entry, type: "write", value: undefined });
    this.sendQueued(ctx);
    this.messaging.gossip(ctx, this.membership.sample(ctx, RECIPIENTS), this.members);
    this.leaving.push(id);
    this.membership.leave(ctx);
  }

  private onMembership(ctx: Ctx, events: readonly MembershipEvent[]): void {
    this.broadcast.setNeighbours(this.membership.onRings);
    const actors = new Set<Actor>();
    for (const event of events) {
      if (event.type === "left") {
        for (const id of this.leaving.splice(0)) ctx.replyEagerly(id, { type: "done" });
      } else {
        actors.add(event.actor);
        this.onMember(ctx, event.type, event.member);
      }
    }
    const { store } = this.replica;
    for (const actor of actors) {
      for (const [collection, keys] of store.trackedBy(actor)) for (const key of keys) store.touch(collection, key);
    }
  }

  private onMember(ctx: Ctx, type: "join" | "leave" | "update", member: Member): void {
    if (member.address === ctx.self) return;
    ctx.outputEagerly({ type, member });
    if (type === "update") return;
    if (type === "leave") {
      for (const part of [this.confirmations, this.handover, this.clockCheck]) part.onLeave(member.address);
      return;
    }
    // Offer a new neighbour what this member has passed on before it knew of it.
    if (!this.joining.isActive && this.membership.neighbours(ctx).includes(member.address)) {
      this.antiEntropy.sendVersion(ctx, member.address, this.replica, false);
      this.messaging.gossip(ctx, [member.address], this.members);
    }
  }

  // The broadcast.

  private onTree(ctx: Ctx, from: NodeId, message: BroadcastVocabulary["Message"]): void {
    this.onBroadcast(ctx, from, this.broadcast.onMessage(ctx, from, message));
    const batch = this.broadcast.takePublished();
    if (batch !== undefined) this.messaging.receive(ctx, from, batch);
  }

  private onBroadcast(ctx: Ctx, from: NodeId, changes: readonly Change[]): void {
    this.receive(ctx, changes);
    const dot = changes.at(-1)?.dot;
    if (dot !== undefined && !this.replica.hasSeen(dot)) this.antiEntropy.onGap(ctx, from, dot);
  }

  private tell(ctx: Ctx, { to, topic, data }: Extract<MeshRequest, { type: "tell" }>): void {
    // In a large mesh, direct messages would need a connection between every two members.
    if (to === ctx.self || !this.membership.isSmall) return this.messaging.publish({ topic, data });
    // Send the earlier writes and messages first, so that this one follows them on the connection.
    this.sendQueued(ctx);
    ctx.sendEagerly(to, { type: "direct", name: this.config.name, topic, data });
  }

  /** Broadcasts the writes and messages that this member has made since the last call. */
  private sendQueued(ctx: Ctx): void {
    const { membership } = this;
    this.flush(ctx);
    if (!this.broadcast.hasUnsent && !this.messaging.hasUnsent) return;
    const published = this.messaging.flush(ctx, this.actor);
    this.broadcast.release(ctx, published, membership.isSmall ? membership.others(ctx) : undefined);
  }

  // Changes.

  private write(ctx: Ctx, request: Extract<MeshRequest, { collection: string }>): void {
    const { replica, actor } = this;
    let change: Change | undefined;
    if (request.type === "write") change = replica.write(actor, request);
    else if (request.type === "increment") change = replica.increment(actor, request);
    else change = replica.delete(actor, request.collection, request.key);
    if (change !== undefined) ctx.note({ type: "wrote", change, request });
  }

  /** The presence entries of this member. */
  private tracked(): readonly Write[] {
    const { store } = this.replica;
    const writes: Write[] = [];
    for (const [collection, keys] of store.trackedBy(this.actor)) {
      for (const key of keys) {
        const { value, expiresMs } = store.at(collection, key).findLast(({ dot }) => dot.actor === this.actor)!;
        writes.push({ collection, key, value, expiresMs });
      }
    }
    return writes;
  }

  private flush(ctx: Ctx): void {
    const changes = this.replica.takeUnsent();
    if (changes.length === 0) return;
    this.applied(ctx, changes);
    this.broadcast.send(changes);
  }

  private receive(ctx: Ctx, changes: readonly Change[]): void {
    const applied = this.replica.receive(changes);
    if (applied.length > 0) this.applied(ctx, applied);
  }

  private onDigest(ctx: Ctx, from: NodeId, digest: Digest): void {
    const { replica, pruning, antiEntropy } = this;
    if (digest.generation === pruning.proposal.id) this.prune(ctx);
    const wallMs = Math.floor(this.wallMs(ctx));
    if (digest.isReply)
      this.clockCheck.onSample(ctx, from, digest.askedMs, digest.wallMs, wallMs, this.members.size - 1);
    else antiEntropy.sendDigest(ctx, from, replica, pruning, wallMs, digest);
    antiEntropy.onDigest(ctx, from, digest, replica, pruning);
  }

  /** Applies changes that anti-entropy has fetched, and asks for the next ones if there are more. */
  private onChanges(ctx: Ctx, from: NodeId, changes: readonly Change[], isComplete: boolean): void {
    const { replica, antiEntropy } = this;
    const before = replica.digest;
    this.receive(ctx, changes);
    if (isComplete) antiEntropy.onCaughtUp();
    // Several members may be answering at once. Continue only with the one whose changes were new.
    else if (replica.digest !== before) antiEntropy.sendVersion(ctx, from, replica, true);
  }

  private applied(ctx: Ctx, changes: readonly Change[]): void {
    this.journal.appendChanges(ctx, changes);
    this.antiEntropy.onChange(ctx);
  }

  private onTick(ctx: Ctx): void {
    const { replica, pruning, membership } = this;
    const { intervalMs, pruneAfterMs } = this.config;
    ctx.setTimer("tick", intervalMs);
    this.flush(ctx);
    // Cap the elapsed time, in case this process was paused. A pause must not count as time in which other members were
    // absent. Nor may it add to this member's running time, which decides conflicts after a partition.
    const elapsedMs = Math.round(Math.min(ctx.now - this.tickedAt, 2 * intervalMs));
    this.tickedAt = ctx.now;
    pruning.advance(elapsedMs, this.wallMs(ctx), replica, this.members);
    if (pruning.isDue) {
      this.previous = undefined;
      this.prune(ctx);
    }
    if (ctx.now - this.savedAt >= pruneAfterMs / SAVES) this.save(ctx);
    this.expiry.onTick(ctx, replica.store, this.wallMs(ctx));
    this.antiEntropy.transfer.onTick(ctx, replica);
    this.journal.compact(ctx, replica);
    membership.reconnect(ctx);
    // If this tick is late, this member is overloaded, and the others' silence says nothing about them.
    if (elapsedMs < 1.25 * intervalMs) membership.probeRings(ctx);
    // A suspicion changes the neighbours too, but causes no membership event.
    this.broadcast.setNeighbours(membership.onRings);
    this.joining.onTick(ctx);
    this.handover.onTick();
    const partners = membership.sample(ctx, 1);
    // The broadcast loses many messages while members fail, so all neighbours then take part in their repair.
    this.messaging.onTick(ctx, membership.hasSuspects ? membership.sample(ctx, NEIGHBOURS) : partners, this.members);
    for (const partner of partners) {
      this.antiEntropy.sendDigest(ctx, partner, replica, pruning, Math.floor(this.wallMs(ctx)));
    }
  }

  // Pruning.

  private onProposal(proposal: Generation, ageMs: number): void {
    const { pruning } = this;
    if (proposal.parent !== this.replica.generation.id || proposal.id === pruning.proposal.id) return;
    if (!pruning.outranks(proposal.round, proposal.id)) pruning.adopt(proposal, ageMs);
  }

  /**
   * Prunes the actors that the current proposal names. The proposal also says how many changes each of them has made.
   * Nothing happens unless this replica has exactly those changes (mesh-R5).
   */
  private prune(ctx: Ctx): void {
    const { proposal: generation } = this.pruning;
    if (generation.pruned.size === 0 || !this.replica.canPrune(generation)) return;
    const tracked = this.tracked();
    this.replica.prune(generation);
    this.journal.append(ctx, { type: "prune", generation });
    ctx.note({ type: "prune", generation });
    this.onGeneration(ctx, tracked, false);
  }

  private onPiece(ctx: Ctx, from: NodeId, piece: Piece): void {
    const { transfer } = this.antiEntropy;
    transfer.onPiece(from, piece);
    for (let next; (next = transfer.takeNext());) this.stage(ctx, from, next.piece, next.header);
  }

  /**
   * Buffers a piece of another member's state. After the last piece, it merges that state into ours, or replaces ours
   * with it.
   */
  private stage(ctx: Ctx, from: NodeId, piece: Piece, header: StateHeader): void {
    const { replica, antiEntropy } = this;
    const { transfer } = antiEntropy;
    // Decide again for each piece, because this replica may prune actors while the transfer is in progress.
    const decision = this.pruning.decide(replica, header, piece.weight);
    if (decision === "ignore") this.joining.onOutranked(from);
    else {
      replica.stage(piece.rows);
      if (piece.offset === 0) this.journal.append(ctx, { type: "state" });
      this.journal.append(ctx, { type: "rows", rows: piece.rows });
      if (!transfer.advance(ctx, piece)) return;
      this.onState(ctx, header, piece.weight, decision);
      // Fetch the changes that follow the snapshot now, while the sender still keeps them.
      antiEntropy.sendVersion(ctx, from, replica, true);
    }
    transfer.end(ctx, replica);
    antiEntropy.onCaughtUp();
  }

  private onState(ctx: Ctx, header: StateHeader, weight: number, decision: "join" | "rebase"): void {
    const { replica, pruning } = this;
    const tracked = this.tracked();
    const { generation } = header;
    const isNew = generation.id !== replica.generation.id;
    const changes = replica[decision](header);
    ctx.note({ type: decision, generation });
    this.journal.append(ctx, { type: "merge", header, isJoin: decision === "join", changes });
    // If two sides of a partition have pruned different actors, the side with more total running time (`weight`) wins.
    // A member that switches to the winning side adds a bonus to that side's weight. Otherwise two equal sides could
    // keep overtaking each other, and members would switch back and forth.
    const lead = decision === "rebase" ? this.config.pruneAfterMs : 0;
    pruning.weight = Math.max(pruning.weight, weight + lead);
    if (isNew) this.onGeneration(ctx, tracked, decision === "rebase");
  }

  /**
   * Called after the set of pruned actors has changed. If this member itself was pruned or has discarded changes, it
   * continues as a new actor and writes its presence entries again.
   */
  private onGeneration(ctx: Ctx, tracked: readonly Write[], hasDiscarded: boolean): void {
    const { generation } = this.replica;
    this.pruning.adopt(FIRST, 0);
    const previous = this.antiEntropy.hasCaughtUp ? undefined : this.previous;
    const actors = [this.actor, previous ?? this.actor];
    if (!hasDiscarded && !actors.some((actor) => isPruned(generation, actor))) return this.save(ctx);
    this.previous = undefined;
    this.confirmations.abort(ctx);
    ctx.outputEagerly({ type: "pruned" });
    if (this.leaving.length > 0) return;
    this.startNewActor(ctx);
    for (const entry of tracked) this.write(ctx, { ...entry, type: "write" });
  }

  private save(ctx: Ctx): void {
    this.savedAt = ctx.now;
    this.journal.append(ctx, { type: "pruningState", actor: this.actor, ...this.pruning.state });
  }

  private wallMs(ctx: Ctx): number {
    return this.wallOffsetMs + ctx.now;
  }
}
