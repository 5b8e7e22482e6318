/**
 * Cluster membership and failure detection by SWIM (Das, Gupta, Motivala, "SWIM: Scalable Weakly-consistent
 * Infection-style Process Group Membership Protocol", 2002) with Lifeguard (Dadgar, Phillips, Currey 2017). The details
 * follow HashiCorp's memberlist.
 *
 * In each protocol period, a node pings one other member. If no ack arrives, it asks a few members to ping the target
 * for it (ping-req, here `indirectPing`). If that fails too, the target becomes _suspect_, and is declared dead unless
 * it refutes the suspicion in time (`member-state.ts`).
 *
 * Membership changes spread by gossip, piggybacked on the probes' packets and in packets of their own. Periodic
 * push/pulls, in which two nodes exchange their whole states, repair what gossip lost.
 *
 * Rule numbers such as gossip-G20 refer to protocols/gossip/PROTOCOL.md.
 */

import { type Context, type Process, type RequestId, unreachable } from "@quorate/kernel";

import type { Coordinate } from "../coordinates/coordinate.ts";
import type { FailureDetector } from "../detector.ts";
import { digits } from "../logarithm.ts";
import { firstRefusal } from "./join-policy.ts";
import { checkConfig, type SwimConfig } from "./config.ts";
import { type Address, isPresent, type MemberRecord, META_BYTES, type Name, supports } from "./member.ts";
import { MemberStates, wasStalled } from "./member-state.ts";
import type { MemberTable } from "./member-table.ts";
import type {
  Ack,
  IndirectPing,
  Message,
  Nack,
  Part,
  Ping,
  PushPull,
  Source,
  StreamMessage,
  SwimRequest,
  SwimTimer,
  SwimVocabulary,
} from "./messages.ts";
import { Probing } from "./probing.ts";
import { type Exchange, Exchanges, incompatibility, pushPullScale } from "./push-pull.ts";
import { type Chooser, randomMembers } from "./random-members.ts";
import { RelayedPings } from "./relayed-pings.ts";

type Ctx = Context<SwimVocabulary>;

/**
 * A SWIM node, which tracks the cluster's members and detects their failures. It stops talking to the members that it
 * has declared dead, so repeat the `join` request from time to time, or the sides of a long partition stay apart.
 * @example new Swim(lan({ name: "a", wire: plainWire }));
 */
export class Swim implements Process<SwimVocabulary>, FailureDetector {
  readonly states: MemberStates;
  /** This node's network coordinate, sent with acks. */
  coordinate: Coordinate | undefined;
  protected readonly config: SwimConfig;
  protected readonly probing: Probing = new Probing();
  private readonly relayed: RelayedPings = new RelayedPings();
  private readonly exchanges: Exchanges = new Exchanges();
  /** Sequence number of the last ping. */
  private seq = 0;
  /** The earliest time at which a ping from an unknown node may trigger another push/pull. */
  private nextRepairAt = 0;

  /** Leave requests, answered once the leave was gossiped. */
  private leaveRequests: RequestId[] = [];
  /** Time at which a leaving node stops waiting for its leave to be gossiped. */
  private leaveDeadline = 0;
  private hasLeft = false;

  /**
   * Creates a SWIM node.
   * @param states - The member states. Tests pass variants with a planted bug.
   */
  constructor(config: SwimConfig, states: MemberStates = new MemberStates(config)) {
    checkConfig(config);
    this.config = Object.freeze(config);
    this.states = states;
  }

  get members(): MemberTable {
    return this.states.table;
  }

  get health(): number {
    return this.states.awareness.score;
  }

  opinionOf(name: Name): "present" | "gone" | "unknown" {
    const known = this.members.get(name);
    if (known === undefined) return "unknown";
    return isPresent(known) ? "present" : "gone";
  }

  /** Whether a join that skips past user events still waits for its reply. */
  get isJoiningWithoutReplay(): boolean {
    return this.exchanges.hasJoinWithoutReplay;
  }

  onStart(ctx: Ctx): void {
    this.states.start(ctx);
    this.probing.start(ctx, this.config.probeIntervalMs);
    const { pushPullMs } = this.config;
    if (pushPullMs === 0) return;
    const scaledMs = pushPullMs * pushPullScale(this.members.known);
    ctx.setTimer("pushPull", 1 + ctx.choose(scaledMs), pushPullMs);
  }

  onMessage(ctx: Ctx, from: Address, message: Message): void {
    if (message.type !== "packet") return this.onStream(ctx, from, message);
    for (const part of message.parts) this.onPart(ctx, from, part);
  }

  private onPart(ctx: Ctx, from: Address, part: Part): void {
    switch (part.type) {
      case "ping":
        return this.onPing(ctx, from, part);
      case "indirectPing":
        return this.onIndirectPing(ctx, from, part);
      case "ack":
        return this.onAck(ctx, part);
      case "nack":
        return this.onNack(part);
      case "suspect":
        return this.states.onSuspect(ctx, part);
      case "alive":
        return this.states.onAlive(ctx, part);
      case "dead":
        return this.states.onDead(ctx, part);
      case "user":
        return ctx.outputEagerly({ type: "user", body: part.body });
      default:
        return unreachable(part);
    }
  }

  onTimer(ctx: Ctx, timer: SwimTimer): void {
    switch (timer) {
      case "probe":
        return this.onProbe(ctx);
      case "probeTimeout":
        return this.onProbeTimeout(ctx);
      case "probeEnd":
        return this.onProbeEnd(ctx);
      case "gossip":
        return this.onGossip(ctx);
      case "pushPull":
        return this.onPushPullTimer(ctx);
      case "leave":
        return this.onLeaveTimer(ctx);
      default: {
        const key = timer.slice(timer.indexOf(":") + 1);
        if (timer.startsWith("suspicion:")) return this.states.onSuspicionTimeout(ctx, key);
        if (timer.startsWith("relay:")) return this.onRelayTimeout(ctx, Number(key));
        return this.failExchange(ctx, Number(key), "no answer in time");
      }
    }
  }

  /** The driver could not open a stream to `address`, or a stream to it broke. */
  onUnreachable(ctx: Ctx, address: Address): void {
    for (const number of this.exchanges.with(address)) this.failExchange(ctx, number, "unreachable");
  }

  onRequest(ctx: Ctx, id: RequestId, request: SwimRequest): void {
    switch (request.type) {
      case "join":
        return this.onJoin(ctx, id, request.addresses, request.replay);
      case "leave":
        return this.onLeave(ctx, id);
      case "setMeta":
        return this.onSetMeta(ctx, id, request.meta);
      case "lagged":
        this.states.awareness.adjust(ctx, 1);
        return ctx.replyEagerly(id, { type: "done" });
      default:
        return unreachable(request);
    }
  }

  // Probes.

  /** Starts a protocol period: pings the next member in this round's random order (gossip-G20). */
  private onProbe(ctx: Ctx): void {
    const { name, probeIntervalMs, probeTimeoutMs, buddySystem } = this.config;
    this.probing.advance(ctx.now, probeIntervalMs);
    const target = this.nextTarget(ctx);
    if (target === undefined || this.hasLeft) return this.probing.schedule(ctx);
    const seq = ++this.seq;
    const durationMs = this.states.awareness.scale(probeIntervalMs);
    this.probing.begin(ctx, seq, target, probeTimeoutMs, durationMs);
    const { name: node, address, incarnation } = target;
    const ping: Ping = { type: "ping", seq, node, source: this.source(ctx) };
    if (target.state === "alive" || !buddySystem) return this.sendPart(ctx, address, ping);
    // The target is already suspected, so tell it that along with the ping. It can then refute at once (Lifeguard's
    // buddy system, gossip-G22). No other gossip is added to this packet.
    const parts: Part[] = [ping, { type: "suspect", node, incarnation, from: name }];
    ctx.sendEagerly(address, { type: "packet", parts, checksum: supports(target, "checksum") });
  }

  /** Chooses the member to probe next. A subclass may restrict that, as it may {@link contacts}. */
  protected nextTarget(ctx: Ctx): MemberRecord | undefined {
    return this.probing.next(ctx, this.states);
  }

  /**
   * Picks up to `count` random members that match `filter`, as partners for gossip, indirect pings or a push/pull. A
   * subclass may restrict the choice, for example because a connection to a new partner is expensive.
   */
  protected contacts(ctx: Chooser, count: number, filter: (member: MemberRecord) => boolean): readonly MemberRecord[] {
    return randomMembers(ctx, this.states, count, filter);
  }

  private source(ctx: Ctx): Source {
    return { name: this.config.name, address: ctx.self };
  }

  /**
   * The direct ping got no ack in time. Asks a few other members to ping the target (SWIM's ping-req), and also pings
   * it over a stream (gossip-G21).
   */
  private onProbeTimeout(ctx: Ctx): void {
    const { probe } = this.probing;
    const target = probe === undefined ? undefined : this.members.get(probe.node);
    if (probe === undefined || target === undefined) return;
    const { seq, node } = probe;
    const { indirectChecks, streamPings, streamTimeoutMs } = this.config;
    const source = this.source(ctx);
    let nacksExpected = 0;
    const isHelper = (member: MemberRecord) => member.state === "alive" && member.name !== node;
    for (const helper of this.contacts(ctx, indirectChecks, isHelper)) {
      const nack = supports(helper, "nack");
      if (nack) nacksExpected++;
      const ping: IndirectPing = { type: "indirectPing", seq, node, target: target.address, nack, source };
      this.sendPart(ctx, helper.address, ping);
    }
    this.probing.probe = { ...probe, nacksExpected, indirect: true };
    if (!streamPings || !supports(target, "streamPing")) return;
    const { address } = target;
    const exchange = this.exchanges.begin(ctx, { address, purpose: "ping" }, streamTimeoutMs);
    ctx.sendEagerly(address, { type: "streamPing", exchange, seq, node, source });
  }

  private onAck(ctx: Ctx, { seq, coordinate }: Ack): void {
    const relayed = this.relayed.end(ctx, seq);
    if (relayed !== undefined) {
      const ack: Ack = { type: "ack", seq: relayed.seq, coordinate: undefined };
      return this.sendPart(ctx, relayed.requester, ack);
    }
    const { probe } = this.probing;
    if (probe?.seq !== seq) return;
    const { node, indirect, startedAt } = probe;
    if (!indirect && coordinate !== undefined && this.members.get(node) !== undefined) {
      ctx.outputEagerly({ type: "roundTrip", node, rttMs: ctx.now - startedAt, coordinate });
    }
    this.endProbe(ctx, -1);
  }

  private onNack({ seq }: Nack): void {
    const { probe } = this.probing;
    if (probe?.seq !== seq || probe.nacks >= probe.nacksExpected) return;
    this.probing.probe = { ...probe, nacks: probe.nacks + 1 };
  }

  /**
   * Ends a probe that got no ack by packet. The target is suspected, unless it answered over a stream or this node was
   * stalled. The members that pinged the target indirectly should each have sent a nack. Every missing nack worsens
   * this node's health score, since it suggests that this node's own connection is at fault (gossip-G21).
   */
  protected onProbeEnd(ctx: Ctx): void {
    const { probe } = this.probing;
    if (probe === undefined) return;
    const { node, incarnation, streamAcked, nacksExpected, nacks } = probe;
    if (streamAcked) {
      ctx.note({ type: "onlyStreams", node });
      return this.endProbe(ctx, -1);
    }
    if (wasStalled(this.config, ctx.now, probe.endsAt)) return this.endProbe(ctx, 1);
    this.endProbe(ctx, nacksExpected > 0 ? nacksExpected - nacks : 1);
    ctx.note({ type: "probeFailed", node });
    this.states.onSuspect(ctx, { type: "suspect", node, incarnation, from: this.config.name });
  }

  private endProbe(ctx: Ctx, healthDelta: number): void {
    this.probing.end(ctx);
    this.states.awareness.adjust(ctx, healthDelta);
    this.probing.schedule(ctx);
  }

  private onPing(ctx: Ctx, from: Address, { seq, node, source }: Ping): void {
    const { name, repairByPing } = this.config;
    if (node !== "" && node !== name) {
      return ctx.note({ type: "ignored", what: "ping", reason: `it is for ${node}` });
    }
    const to = source?.address ?? from;
    const ack: Ack = { type: "ack", seq, coordinate: this.coordinate };
    if (!repairByPing || source === undefined || source.name === name) {
      return this.sendPart(ctx, to, ack);
    }
    // Use the ping to repair lost gossip (gossip-G26). If the sender is unknown, exchange full states with it. If it is
    // believed dead, say so in the ack, so that it can refute that.
    const sender = this.members.get(source.name);
    this.repairIfUnknown(ctx, source);
    if (sender === undefined || isPresent(sender) || sender.address !== source.address) {
      return this.sendPart(ctx, to, ack);
    }
    const { name: accused, incarnation } = sender;
    const dead: Part = { type: "dead", node: accused, incarnation, from: name };
    ctx.sendEagerly(to, { type: "packet", parts: [ack, dead], checksum: false });
  }

  /** Starts a push/pull with the sender of a ping, unless this node knows it (gossip-G26). */
  repairIfUnknown(ctx: Ctx, { name, address }: Source): void {
    if (!this.config.repairByPing || !this.states.isNewAt(ctx, this.members.get(name), address)) return;
    if (ctx.now < this.nextRepairAt || this.hasLeft) return;
    // Allow only one repair push/pull per probe interval, so that pings with forged senders cannot cause a flood.
    this.nextRepairAt = ctx.now + this.config.probeIntervalMs;
    this.pushPull(ctx, { address, purpose: "repair" });
  }

  private onIndirectPing(ctx: Ctx, from: Address, request: IndirectPing): void {
    if (this.relayed.full) return;
    const seq = ++this.seq;
    this.relayed.begin(ctx, seq, from, request, this.config.probeTimeoutMs);
    const { node, target } = request;
    this.sendPart(ctx, target, { type: "ping", seq, node, source: this.source(ctx) });
  }

  private onRelayTimeout(ctx: Ctx, seq: number): void {
    const relayed = this.relayed.end(ctx, seq);
    if (relayed?.nack !== true) return;
    this.sendPart(ctx, relayed.requester, { type: "nack", seq: relayed.seq });
  }

  // Push/pulls and other exchanges over streams.

  private onPushPullTimer(ctx: Ctx): void {
    const { pushPullMs } = this.config;
    ctx.setTimer("pushPull", pushPullMs * pushPullScale(this.members.known));
    const [partner] = this.contacts(ctx, 1, ({ state }) => state === "alive");
    if (partner !== undefined) this.pushPull(ctx, { address: partner.address, purpose: "repair" });
  }

  /**
   * Joins a cluster by starting a push/pull with all addresses at once. The request is answered when each has replied
   * or failed (gossip-G30).
   */
  private onJoin(ctx: Ctx, id: RequestId, addresses: readonly Address[], replay: boolean): void {
    const others = addresses.filter((address) => address !== ctx.self);
    const contacted = addresses.length - others.length;
    if (others.length === 0) {
      return ctx.replyEagerly(id, { type: "joined", contacted, failures: [] });
    }
    if (this.states.leaving) this.rejoin(ctx);
    this.exchanges.beginJoin(id, others.length, contacted);
    for (const address of others) {
      this.pushPull(ctx, { address, purpose: "join", request: id, replay });
    }
  }

  /** Undoes this node's leave by announcing it as alive with a higher incarnation. */
  private rejoin(ctx: Ctx): void {
    this.states.leaving = false;
    this.hasLeft = false;
    const { incarnation, meta } = this.states.self;
    this.states.announce(ctx, incarnation + 1, meta);
    ctx.outputEagerly({ type: "member", change: "join", member: this.states.self });
  }

  /** Starts a push/pull by sending this node's state. The state in the reply is merged when it arrives. */
  pushPull(ctx: Ctx, exchange: Exchange): void {
    const number = this.exchanges.begin(ctx, exchange, this.config.streamTimeoutMs);
    const state = this.wholeState(number, false, exchange.purpose === "join");
    ctx.sendEagerly(exchange.address, state);
  }

  private wholeState(exchange: number, reply: boolean, join: boolean): PushPull {
    const members = this.members.all();
    return { type: "pushPull", exchange, reply, join, members, state: undefined };
  }

  private onStream(ctx: Ctx, from: Address, message: StreamMessage): void {
    const { exchange } = message;
    switch (message.type) {
      case "streamPing": {
        const { node, seq } = message;
        if (node !== "" && node !== this.config.name) return;
        return ctx.sendEagerly(from, { type: "streamAck", exchange, seq });
      }
      case "streamAck": {
        const { probe } = this.probing;
        const ended = this.exchanges.end(ctx, exchange);
        if (ended === undefined || probe?.seq !== message.seq) return;
        this.probing.probe = { ...probe, streamAcked: true };
        return;
      }
      case "streamError":
        return this.failExchange(ctx, exchange, message.text);
      case "pushPull":
        return message.reply ? this.onReply(ctx, message) : this.onPushPull(ctx, from, message);
      default:
        return unreachable(message);
    }
  }

  /**
   * Handles another node's push/pull: replies with this node's state first, and only then merges the received one
   * (gossip-G31).
   */
  private onPushPull(ctx: Ctx, from: Address, message: PushPull): void {
    ctx.sendEagerly(from, this.wholeState(message.exchange, true, message.join));
    const refusal = this.merge(ctx, message, undefined);
    if (refusal !== undefined) ctx.note({ type: "mergeRefused", reason: refusal });
  }

  private onReply(ctx: Ctx, message: PushPull): void {
    const exchange = this.exchanges.get(message.exchange);
    if (exchange === undefined) return;
    const isJoin = exchange.purpose === "join";
    const refusal = this.merge(ctx, message, exchange.replay);
    if (refusal !== undefined) {
      ctx.note({ type: "mergeRefused", reason: refusal });
      return this.failExchange(ctx, message.exchange, refusal);
    }
    this.exchanges.end(ctx, message.exchange);
    if (isJoin) ctx.outputEagerly({ type: "joined" });
    this.countForJoin(ctx, exchange, undefined);
  }

  /** Merges all of a received state, or nothing. Returns the reason for a refusal. */
  private merge(ctx: Ctx, message: PushPull, replay: boolean | undefined): string | undefined {
    const { members, state } = message;
    const refusal = incompatibility(this.members.all(), members) ?? firstRefusal(this.config, this.members, members);
    if (refusal !== undefined) return refusal;
    for (const record of members) this.states.onRecord(ctx, record);
    if (state !== undefined) ctx.outputEagerly({ type: "state", state, replay });
    return undefined;
  }

  private failExchange(ctx: Ctx, number: number, reason: string): void {
    const exchange = this.exchanges.end(ctx, number);
    if (exchange === undefined) return;
    ctx.note({ type: "exchangeFailed", address: exchange.address, reason });
    this.countForJoin(ctx, exchange, reason);
  }

  private countForJoin(ctx: Ctx, exchange: Exchange, reason: string | undefined): void {
    const response = this.exchanges.countForJoin(exchange, reason);
    if (exchange.request !== undefined && response !== undefined) {
      ctx.replyEagerly(exchange.request, response);
    }
  }

  // Gossip.

  /** How many times each broadcast is transmitted. It grows with the logarithm of the cluster's size (gossip-G24). */
  private get transmitLimit(): number {
    return this.config.retransmitMult * digits(this.members.known);
  }

  /** Sends `part`, and piggybacks queued broadcasts in the rest of the packet (gossip-G23). */
  private sendPart(ctx: Ctx, to: Address, part: Part): void {
    const parts = [part];
    const { broadcasts } = this.states;
    if (!broadcasts.empty) {
      broadcasts.take(parts, this.config.wire.partBytes(part), this.transmitLimit);
    }
    ctx.sendEagerly(to, { type: "packet", parts, checksum: false });
  }

  /**
   * Runs one gossip interval: sends queued broadcasts to a few random members. Recently dead members are included, so
   * that they can refute (gossip-G23).
   */
  private onGossip(ctx: Ctx): void {
    const { broadcasts } = this.states;
    broadcasts.disarm();
    const { gossipNodes, gossipToTheDeadMs } = this.config;
    const deadSince = ctx.now - gossipToTheDeadMs;
    const isReceiver = (member: MemberRecord) =>
      isPresent(member) || (member.state === "dead" && this.members.sinceOf(member.name) >= deadSince);
    for (const member of this.contacts(ctx, gossipNodes, isReceiver)) {
      const parts: Part[] = [];
      broadcasts.take(parts, 0, this.transmitLimit);
      if (parts.length === 0) break;
      const checksum = supports(member, "checksum");
      ctx.sendEagerly(member.address, { type: "packet", parts, checksum });
    }
    broadcasts.arm(ctx);
    if (this.states.leaving && !this.hasLeft) this.awaitLeave(ctx);
  }

  // Metadata and leaving.

  private onSetMeta(ctx: Ctx, id: RequestId, meta: Uint8Array): void {
    if (meta.length > META_BYTES) {
      const reason = `${meta.length} bytes of meta are more than ${META_BYTES}`;
      return ctx.replyEagerly(id, { type: "refused", reason });
    }
    this.states.announce(ctx, this.states.self.incarnation + 1, meta);
    ctx.outputEagerly({ type: "member", change: "update", member: this.states.self });
    ctx.replyEagerly(id, { type: "done" });
  }

  /**
   * Leaves the cluster by gossiping a dead message about this node. The request is answered once that has had time to
   * spread (gossip-G18).
   */
  private onLeave(ctx: Ctx, id: RequestId): void {
    if (this.hasLeft) return ctx.replyEagerly(id, { type: "left" });
    this.leaveRequests.push(id);
    if (this.states.leaving) return;
    this.states.leaving = true;
    const { name: node, incarnation } = this.states.self;
    this.states.onDead(ctx, { type: "dead", node, incarnation, from: node });
    this.leaveDeadline = ctx.now + this.config.streamTimeoutMs;
    this.awaitLeave(ctx);
  }

  /**
   * Waits until this node's leave message has been gossiped often enough, and then for another `leavePropagationMs`.
   */
  private awaitLeave(ctx: Ctx): void {
    const alone = this.members.present === 0;
    if (!alone && this.states.broadcasts.members.has(this.config.name)) {
      return ctx.setTimer("leave", Math.max(0, this.leaveDeadline - ctx.now));
    }
    this.hasLeft = true;
    ctx.setTimer("leave", alone ? 0 : this.config.leavePropagationMs);
  }

  private onLeaveTimer(ctx: Ctx): void {
    if (!this.states.leaving) return;
    this.hasLeft = true;
    for (const id of this.leaveRequests) ctx.replyEagerly(id, { type: "left" });
    this.leaveRequests = [];
  }
}
