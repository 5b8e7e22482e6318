/**
 * Serf (HashiCorp) on SWIM: tags, leave and join intents, user events, queries,
 * network coordinates, and a snapshot for restarts.
 *
 * Serf contains a SWIM node, as HashiCorp's contains a memberlist. Both share packets, push/pulls and
 * broadcast queues: Serf's messages travel as user messages, its state in the push/pulls.
 */

import {
  type Context,
  Embedded,
  type Embedding,
  type Process,
  type RequestId,
  unreachable,
  utf8,
} from "@quorate/kernel";

import type { Coordinate } from "../coordinates/coordinate.ts";
import { Coordinates } from "../coordinates/coordinates.ts";
import { type Address, type Name, sameBytes } from "../swim/member.ts";
import type { Message, SwimNote, SwimOutput, SwimTimer, SwimVocabulary } from "../swim/messages.ts";
import { Swim } from "../swim/swim.ts";
import { MemberEventCoalescer } from "./coalescer.ts";
import { type SerfConfig, swimConfig } from "./config.ts";
import { UserEvents } from "./events.ts";
import {
  INTERNAL,
  internalQuery,
  keyOperationOf,
  keyOutcome,
  keyQueryName,
  nameOwner,
  packKeyAnswer,
} from "./internal-queries.ts";
import { type IntentResult, type MemberEvent, MemberList } from "./members.ts";
import type { JoinIntent, KeyOperation, LeaveIntent, SerfMember, Query, SerfMessage, SerfState } from "./messages.ts";
import type {
  QueryRequest,
  SerfNote,
  SerfRecord,
  SerfRequest,
  SerfResponse,
  SerfTimer,
  SerfVocabulary,
} from "./vocabulary.ts";
import { isQueryTimer, type OpenQuery, Queries, queryKey, sendMessage } from "./queries.ts";
import { type ClockTimes, compactRecords, Snapshot, REJOIN_MS } from "./snapshot.ts";

type Ctx = Context<SerfVocabulary>;

/**
 * A node that lists more present members than this fetches no Lamport times (gossip-G52). In a large cluster, a
 * push/pull at every member for every join would cost too much.
 */
const SMALL_CLUSTER = 32;

/**
 * A Serf node: SWIM membership plus tags, user events and queries.
 * @example new Serf(serfDefaults(lan({ name: "a", wire: plainWire }), { tags: { role: "web" } }));
 */
export class Serf implements Process<SerfVocabulary>, Embedding<SerfVocabulary, SwimVocabulary> {
  readonly swim: Swim;
  private readonly config: SerfConfig;
  private readonly members: MemberList;
  private readonly memberEvents: MemberEventCoalescer;
  private readonly events: UserEvents;
  private readonly queries: Queries;
  private readonly coordinates: Coordinates = new Coordinates();
  private readonly snapshot: Snapshot = new Snapshot();

  /** The addresses at which the operator says that the cluster can be found. */
  private seeds: readonly Address[] = [];
  /** The members that this node listed after its latest push/pull. */
  private knownMembers: readonly Name[] = [];
  /** Whether another node claims this node's name, and whether this node is already asking the cluster who owns it. */
  private conflict: "none" | "noticed" | "asked" = "none";
  /** Leave requests that are waiting for the leave intent to be gossiped. */
  private leaveRequests: RequestId[] = [];

  /**
   * Creates a Serf node.
   * @param swim - The embedded SWIM node. Tests pass variants with a planted bug.
   */
  constructor(config: SerfConfig, swim: Swim = new Swim(swimConfig(config))) {
    this.config = Object.freeze({ ...config });
    this.swim = swim;
    this.members = new MemberList(this.config);
    this.memberEvents = new MemberEventCoalescer(this.config);
    this.events = new UserEvents(this.config);
    this.queries = new Queries(this.config);
    if (config.coordinates) this.swim.coordinate = this.coordinates.own;
  }

  get name(): Name {
    return this.config.name;
  }

  memberList(): readonly SerfMember[] {
    return this.members.all();
  }

  get clockTimes(): ClockTimes {
    return [this.members.clock.time, this.events.clock.time, this.queries.clock.time];
  }

  /** The coordinate of a member, or of this node, if it is known. */
  coordinateOf(name: Name): Coordinate | undefined {
    return name === this.name ? this.coordinates.own : this.coordinates.of(name);
  }

  /** Whether this node is neither leaving nor has left. */
  private get isStaying(): boolean {
    return this.leaveRequests.length === 0 && !this.swim.states.leaving;
  }

  onStart(ctx: Ctx): void {
    this.swim.onStart(this.inner(ctx));
    ctx.setTimer("reap", this.config.reapMs);
    ctx.setTimer("reconnect", this.config.reconnectMs);
    if (this.config.snapshot && this.snapshot.hasPrevious) ctx.setTimer("rejoin", 0);
  }

  onMessage(ctx: Ctx, from: Address, message: Message): void {
    const { members } = this.swim;
    const before = members.present;
    this.swim.onMessage(this.inner(ctx), from, message);
    // Gossip brings members, but not their Lamport times. If they are the cluster from before this node's restart, they
    // would drop its events and queries as old. So fetch the times from the node that has told of them (gossip-G52).
    if (message.type === "packet" && members.present > before && before <= SMALL_CLUSTER) {
      this.swim.pushPull(this.inner(ctx), { address: from, purpose: "repair" });
    }
    // The query waits until the whole message is merged, because the members would drop one with an old Lamport time.
    if (this.conflict === "noticed") this.askWhoOwnsName(ctx);
    if (message.type === "streamPing" || message.type === "streamAck") this.onSeedPing(ctx, from, message);
    this.writeClocks(ctx);
  }

  onUnreachable(ctx: Ctx, address: Address): void {
    this.swim.onUnreachable(this.inner(ctx), address);
  }

  onTimer(ctx: Ctx, timer: SerfTimer): void {
    switch (timer) {
      case "reap":
        ctx.setTimer("reap", this.config.reapMs);
        return this.publish(ctx, this.members.removeOld(ctx.now));
      case "reconnect":
        return this.onReconnect(ctx);
      case "seeds":
        return this.pingSeed(ctx);
      case "coalesce":
      case "quiet":
        return this.memberEvents.flush(ctx);
      case "userCoalesce":
      case "userQuiet":
        return this.events.coalescer.flush(ctx);
      case "rejoin":
        return this.onRejoin(ctx);
      case "intent":
        return this.leave(ctx);
      default:
        if (isQueryTimer(timer)) return this.endQuery(ctx, timer.slice("query:".length));
        this.swim.onTimer(this.inner(ctx), timer);
        if (timer === "gossip") this.afterGossip(ctx);
    }
  }

  private afterGossip(ctx: Ctx): void {
    const { intents, events, queries } = this.swim.states.broadcasts;
    if (!intents.has(this.name)) this.leave(ctx);
    if (this.swim.members.present > 1 || !this.isStaying) return;
    // Nobody is there to receive these. If they waited, a member that starts hours later would get them (gossip-G50).
    events.prune(0);
    queries.prune(0);
  }

  onRequest(ctx: Ctx, id: RequestId, request: SerfRequest): void {
    this.perform(ctx, id, request);
    this.writeClocks(ctx);
  }

  private perform(ctx: Ctx, id: RequestId, request: SerfRequest): void {
    switch (request.type) {
      case "setTags": {
        const meta = this.config.wire.packTags(request.tags);
        return this.swim.onRequest(this.inner(ctx), id, { type: "setMeta", meta });
      }
      case "setSeeds":
        if (this.seeds.length === 0) ctx.setTimer("seeds", this.config.probeIntervalMs);
        this.seeds = request.addresses;
        return ctx.replyEagerly(id, { type: "done" });
      case "userEvent":
        return this.events.onRequest(ctx, this.swim, id, request);
      case "query":
        return this.queries.onRequest(ctx, this.swim, id, request);
      case "endQuery":
        this.endQuery(ctx, queryKey(request.ltime, request.id));
        return ctx.replyEagerly(id, { type: "done" });
      case "respond":
        return this.queries.respond(ctx, this.swim, id, request, request.payload);
      case "forceLeave":
        return this.onForceLeave(ctx, id, request.node, request.prune);
      case "key":
        return this.onKeyRequest(ctx, id, request.operation, request.key);
      case "keyDone": {
        const { wire, responseBytes } = this.config;
        const payload = packKeyAnswer(wire, request.answer, responseBytes);
        return this.queries.respond(ctx, this.swim, id, request, payload);
      }
      case "leave":
        return this.onLeave(ctx, id);
      case "join":
      case "lagged":
        return this.swim.onRequest(this.inner(ctx), id, request);
      default:
        return unreachable(request);
    }
  }

  // The `Embedding` methods, which translate SWIM's effects into Serf's (K8).

  private inner(ctx: Ctx): Context<SwimVocabulary> {
    return new Embedded<SerfVocabulary, SwimVocabulary>(ctx, this);
  }

  message(message: Message): Message {
    return message.type === "pushPull" ? { ...message, state: this.state() } : message;
  }

  timer(timer: SwimTimer): SerfTimer {
    return timer;
  }

  note(note: SwimNote): SerfNote {
    return note;
  }

  record(record: never): never {
    return record;
  }

  checkpoint(): void {}

  reply(ctx: Ctx, id: RequestId, response: SerfResponse): void {
    ctx.replyEagerly(id, response);
  }

  output(ctx: Ctx, output: SwimOutput): void {
    switch (output.type) {
      case "member":
        return this.publish(ctx, this.members.onChange(output.change, output.member, ctx.now));
      case "conflict":
        if (output.member.name === this.name && this.conflict === "none") this.conflict = "noticed";
        return;
      case "user":
        return this.onSerfMessage(ctx, output.body);
      case "state":
        return this.mergeState(ctx, output.state, output.replay);
      case "joined":
        return this.announceJoin(ctx);
      case "roundTrip":
        if (!this.config.coordinates) return;
        this.coordinates.update(ctx, output.node, output.coordinate, output.rttMs);
        this.swim.coordinate = this.coordinates.own;
        return;
      default:
        return unreachable(output);
    }
  }

  private onSerfMessage(ctx: Ctx, message: SerfMessage): void {
    switch (message.type) {
      case "leave":
      case "join":
        return this.onIntent(ctx, message) ? this.broadcast(ctx, message) : undefined;
      case "userEvent":
        return this.events.onEvent(ctx, this.swim, message);
      case "query":
        return this.onQuery(ctx, message);
      case "queryResponse":
        return this.endQuery(ctx, this.queries.onResponse(ctx, this.swim, message));
      case "relay":
        return sendMessage(ctx, message.destination, message.body);
      default:
        return unreachable(message);
    }
  }

  private broadcast(ctx: Ctx, intent: JoinIntent | LeaveIntent): void {
    this.swim.states.broadcasts.putUser(ctx, "intents", intent.node, intent);
  }

  // Members and intents.

  private publish(ctx: Ctx, events: readonly MemberEvent[]): void {
    for (const event of events) {
      const { name, address } = event.member;
      this.snapshot.forget(name);
      if (event.change === "reap") {
        this.coordinates.remove(name);
        ctx.note({ type: "reaped", node: name });
      }
      if (event.change === "join") this.write(ctx, { type: "alive", name, address });
      if (event.change === "leave" || event.change === "failed") {
        this.write(ctx, { type: "notAlive", name });
      }
      this.memberEvents.put(ctx, event);
    }
  }

  /**
   * Publishes the membership events caused by a join or leave announcement, and refutes the announcement if it wrongly
   * says that this node is leaving. Returns whether the announcement was new.
   */
  private apply(ctx: Ctx, { isNew, refute, events }: IntentResult): boolean {
    this.publish(ctx, events);
    if (refute) this.announceJoin(ctx);
    return isNew;
  }

  private onIntent(ctx: Ctx, intent: JoinIntent | LeaveIntent): boolean {
    return this.apply(ctx, this.members.onIntent(intent, ctx.now, this.isStaying));
  }

  /** Gossips a join intent, which overrides any leave intent about this node that other members hold. */
  private announceJoin(ctx: Ctx): void {
    const { time: ltime } = this.members.clock;
    const intent: JoinIntent = { type: "join", ltime, node: this.name };
    this.onIntent(ctx, intent);
    this.broadcast(ctx, intent);
  }

  private onForceLeave(ctx: Ctx, id: RequestId, node: Name, prune: boolean): void {
    // Accept a node that is not in the member list, as long as this node recently heard of its join or leave. This node
    // may have removed it already while other members still list it.
    if (!this.members.hasTraceOf(node)) return refuse(ctx, id, `no member is called ${node}`);
    const intent: LeaveIntent = { type: "leave", ltime: this.members.clock.increment(), node, prune };
    this.onIntent(ctx, intent);
    this.broadcast(ctx, intent);
    ctx.replyEagerly(id, { type: "done" });
  }

  /**
   * Tries to reconnect to a random failed member. It only does so with a probability of the number of failed members
   * divided by the number of alive ones. That way, the whole cluster tries each failed member about once per interval
   * (gossip-G46).
   */
  private onReconnect(ctx: Ctx): void {
    ctx.setTimer("reconnect", this.config.reconnectMs);
    if (!this.isStaying) return;
    if (this.swim.members.present > 1) this.reconnectToPrevious(ctx);
    const failed = this.members.withStatus("failed");
    if (failed.length === 0) return;
    const present = Math.max(1, this.members.withStatus("alive", "leaving").length);
    if (ctx.choose(present) >= failed.length) return;
    this.reconnect(ctx, failed[ctx.choose(failed.length)]!.address);
  }

  private reconnect(ctx: Ctx, address: Address): void {
    this.swim.pushPull(this.inner(ctx), { address, purpose: "join" });
  }

  /**
   * Pings one of the seeds that are not in the member list. That seed then decides whether to rejoin (gossip-G49).
   * Nobody reconnects to a member that has left, so seeds that restart and know only each other would otherwise stay
   * apart. The ping goes over a stream, because the ack of a packet would carry the seed's gossip. Each member of a
   * larger cluster pings less often.
   */
  private pingSeed(ctx: Ctx): void {
    const { name, probeIntervalMs, reconnectMs } = this.config;
    const present = this.members.withStatus("alive", "leaving");
    ctx.setTimer("seeds", Math.min(reconnectMs, (present.length + 1) * probeIntervalMs));
    const missing = this.seeds.filter((seed) => !present.some(({ address }) => address === seed));
    if (missing.length === 0 || !this.isStaying) return;
    // No probe or exchange has the number 0, so SWIM ignores the ack.
    const ping: Message = { type: "streamPing", exchange: 0, seq: 0, node: "", source: { name, address: ctx.self } };
    ctx.sendEagerly(missing[ctx.choose(missing.length)]!, ping);
  }

  /** Handles another node's {@link pingSeed}, or the ack of this node's own. */
  private onSeedPing(ctx: Ctx, from: Address, message: Extract<Message, { type: "streamPing" | "streamAck" }>): void {
    if (!this.isStaying) return;
    const isAlone = this.members.size === 1;
    if (message.type === "streamAck") {
      if (!isAlone || !this.seeds.includes(from)) return;
      return this.swim.pushPull(this.inner(ctx), { address: from, purpose: "join", replay: false });
    }
    if (message.node !== "" || message.source.address === "" || (isAlone && this.snapshot.hasLeft)) return;
    this.swim.repairIfUnknown(this.inner(ctx), message.source);
  }

  // Leaving: gossip a leave intent first, then leave SWIM's membership (gossip-G43).

  private onLeave(ctx: Ctx, id: RequestId): void {
    if (this.swim.states.leaving) {
      return this.swim.onRequest(this.inner(ctx), id, { type: "leave" });
    }
    this.leaveRequests.push(id);
    if (this.leaveRequests.length > 1) return;
    const ltime = this.members.clock.increment();
    const intent: LeaveIntent = { type: "leave", ltime, node: this.name, prune: false };
    this.onIntent(ctx, intent);
    this.write(ctx, { type: "leave" });
    if (this.swim.members.present <= 1) return this.leave(ctx);
    this.broadcast(ctx, intent);
    ctx.setTimer("intent", this.config.leaveBroadcastMs);
  }

  /**
   * Completes a requested leave by leaving SWIM's membership. It is called once Serf's own leave announcement has been
   * gossiped, or has timed out.
   */
  private leave(ctx: Ctx): void {
    const requests = this.leaveRequests;
    if (requests.length === 0) return;
    this.leaveRequests = [];
    ctx.cancelTimer("intent");
    for (const id of requests) this.swim.onRequest(this.inner(ctx), id, { type: "leave" });
  }

  // Push/pulls.

  private state(): SerfState {
    const [ltime, eventLTime, queryLTime] = this.clockTimes;
    return {
      ltime,
      statusLTimes: this.members.statusLTimes(),
      left: this.members.withStatus("left").map(({ name }) => name),
      eventLTime,
      events: this.events.past(),
      queryLTime,
    };
  }

  private mergeState(ctx: Ctx, state: SerfState, replay: boolean | undefined): void {
    // Unlike in Serf, the others find a seed that has left and restarted, so it returns without a join (gossip-G49). We
    // treat this exchange as its join, because it would otherwise deliver the events from before its restart again.
    const isReturn = replay === undefined && state.left.includes(this.name) && this.isStrangerTo(state);
    // The sender reports the next value of each Lamport clock, so the last time that it used is one less.
    this.members.clock.witness(state.ltime - 1);
    this.events.clock.witness(state.eventLTime - 1);
    this.queries.clock.witness(state.queryLTime - 1);
    const left = new Set(state.left);
    for (const [node, ltime] of state.statusLTimes) {
      const hasLeft = left.has(node);
      this.apply(ctx, this.members.mergeStatus(node, ltime, hasLeft, ctx.now, this.isStaying));
      // If this member is one from the snapshot file that this node is still trying to reach, stop trying. The cluster
      // knows the member but did not report it as alive, so it left or failed while this node was down.
      if (this.snapshot.forget(node)) this.write(ctx, { type: "notAlive", name: node });
    }
    if (replay === false || (isReturn && !this.config.snapshot)) this.events.ignoreBefore(state.eventLTime);
    // While a join without replay waits for its reply, this node does not know yet which events are older than the
    // join. So it takes no events from other push/pulls. The newer ones come again in a later push/pull (gossip-G51).
    if (replay !== undefined || this.config.snapshot || !this.swim.isJoiningWithoutReplay)
      this.events.repair(ctx, state);
    this.knownMembers = this.members.statusLTimes().map(([name]) => name);
  }

  /**
   * Whether this node knows none of the members that the state lists, apart from those that have left. That is true of
   * a node that has restarted. It is false if an operator has forced the node to leave while it was cut off, and such a
   * node has to catch up on the events.
   */
  private isStrangerTo({ statusLTimes, left }: SerfState): boolean {
    return new Set(statusLTimes.map(([name]) => name))
      .difference(new Set(left))
      .isDisjointFrom(new Set(this.knownMembers));
  }

  // Internal queries: keyring operations, and name conflicts, which a majority of the members decides (gossip-G55).

  private onQuery(ctx: Ctx, received: Query): void {
    const query = this.queries.onQuery(ctx, this.swim, received);
    if (query === undefined) return;
    const { ltime, id, payload } = query;
    const { wire } = this.config;
    const name = query.name.slice(INTERNAL.length);
    const operation = keyOperationOf(name);
    if (operation !== undefined) {
      this.queries.awaitResponse(ctx, query);
      const key = wire.unpackKey(payload) ?? new Uint8Array(0);
      return ctx.outputEagerly({ type: "keyRequest", ltime, id, operation, key });
    }
    if (name === "ping") return; // A ping needs no response beyond the acknowledgement.
    if (name !== "conflict") {
      return ctx.note({ type: "ignored", what: query.name, reason: "unknown" });
    }
    const member = this.members.all().find((each) => sameBytes(utf8(each.name), payload));
    if (member === undefined || member.name === this.name) return;
    this.queries.send(ctx, this.swim, query, false, wire.packConflict(member));
  }

  /** Sends an internal query. Returns the reason if it is refused. */
  private sendQuery(ctx: Ctx, request: QueryRequest, purpose: OpenQuery["purpose"]): string | undefined {
    const query = this.queries.begin(ctx, this.swim, request, purpose);
    if (typeof query === "string") return query;
    this.onQuery(ctx, query);
    return undefined;
  }

  private onKeyRequest(ctx: Ctx, id: RequestId, operation: KeyOperation, key: Uint8Array): void {
    const query = internalQuery(keyQueryName(operation), this.config.wire.packKey(key));
    const refusal = this.sendQuery(ctx, query, { type: "key", request: id });
    if (refusal !== undefined) refuse(ctx, id, refusal);
  }

  /** Asks the cluster which of two addresses owns this node's name. */
  private askWhoOwnsName(ctx: Ctx): void {
    const query = internalQuery("conflict", utf8(this.name));
    const isSent = this.config.resolveConflicts && this.sendQuery(ctx, query, { type: "conflict" }) === undefined;
    this.conflict = isSent ? "asked" : "none";
  }

  private endQuery(ctx: Ctx, key: string | undefined): void {
    const query = key === undefined ? undefined : this.queries.end(ctx, key);
    if (query === undefined) return;
    const { purpose, responses } = query;
    const { wire } = this.config;
    if (purpose.type === "conflict") {
      this.conflict = "none";
      const by = nameOwner(wire, ctx.self, responses.values());
      if (by !== undefined) ctx.outputEagerly({ type: "nameTaken", by });
    }
    if (purpose.type === "key") {
      const outcome = keyOutcome(wire, this.members.withStatus("alive").length, responses);
      ctx.replyEagerly(purpose.request, { type: "keys", outcome });
    }
  }

  // Snapshot.

  recover(record: SerfRecord): void {
    switch (record.type) {
      case "clock":
        return this.members.clock.witness(record.ltime);
      case "eventClock":
        this.events.clock.witness(record.ltime);
        return this.events.ignoreBefore(record.ltime + 1);
      case "queryClock":
        this.queries.clock.witness(record.ltime);
        return this.queries.ignoreBefore(record.ltime + 1);
      default:
        return this.snapshot.recover(record, this.config.rejoinAfterLeave);
    }
  }

  /** Rejoins through the members of the snapshot until one is reached. */
  private onRejoin(ctx: Ctx): void {
    if (this.swim.members.present > 1 || !this.isStaying) return;
    const next = this.snapshot.next(this.name, ctx.self);
    if (next === undefined) return;
    // The reply has past user events too, so that this node gets those that it missed while it was down. Events that it
    // delivered before its restart are filtered out by the Lamport times in the snapshot file.
    this.reconnect(ctx, next.address);
    ctx.setTimer("rejoin", next.pause ? this.config.reconnectMs : REJOIN_MS, REJOIN_MS);
  }

  /**
   * Tries to contact another member from the snapshot file, even though this node has already rejoined through one. If
   * all nodes restart, each might otherwise rejoin only a few others, and the cluster would stay split (gossip-G48).
   * The attempts end after `reconnectTimeoutMs`.
   */
  private reconnectToPrevious(ctx: Ctx): void {
    const expired = this.snapshot.expire(ctx.now, this.config.reconnectTimeoutMs);
    for (const name of expired) this.write(ctx, { type: "notAlive", name });
    const next = this.snapshot.next(this.name, ctx.self);
    if (next !== undefined) this.reconnect(ctx, next.address);
  }

  /**
   * Records the clocks in the step that has advanced them, so that no stop can make this node deliver an event again.
   */
  private writeClocks(ctx: Ctx): void {
    if (!this.config.snapshot) return;
    for (const record of this.snapshot.changedClocks(this.clockTimes)) this.write(ctx, record);
  }

  private write(ctx: Ctx, record: SerfRecord): void {
    // As in Serf, a node that is leaving adds no more members to its snapshot file.
    if (!this.config.snapshot || (record.type === "alive" && !this.isStaying)) return;
    ctx.persist(record);
    if (!this.snapshot.countRecord(this.members.size)) return;
    const present = this.members.withStatus("alive", "leaving");
    ctx.checkpoint(compactRecords(present, this.clockTimes, this.isStaying));
  }
}

function refuse(ctx: Ctx, id: RequestId, reason: string): void {
  ctx.replyEagerly(id, { type: "refused", reason });
}
