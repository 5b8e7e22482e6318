/**
 * Tracks the mesh's members with SWIM. A member's name in SWIM is its actor, so a restarted process is a new member
 * right away, at any address. Seeds and failed members are retried indefinitely, which heals partitions.
 */

import type { Actor } from "@quorate/clocks";
import { lan, type MemberRecord, plainWire, randomMembers, type SwimVocabulary } from "@quorate/gossip";
import {
  decode,
  Embedded,
  type Embedding,
  encode,
  fingerprint,
  list,
  type NodeId,
  struct,
  text,
} from "@quorate/kernel";

import { startMsOf } from "./generation.ts";
import { NeighbourSwim } from "./neighbours.ts";
import type { Ctx, Member, MeshConfig, MeshMessage, MeshNote, MeshVocabulary, Tags } from "./vocabulary.ts";

/** Maximum number of failed members whose addresses are remembered and retried. */
const FAILED_MAX = 32;
/**
 * Members keep trying to reconnect to seeds and failed members. Each member tries at random, and less often in a larger
 * mesh. Together they try each address about once in this many intervals.
 */
const RETRY_INTERVALS = 4;
/** The request ids that this class uses for its requests to SWIM. */
const EXCHANGE = 1;
const RETRY = 2;
const LEAVE = 3;
const SET_TAGS = 4;

/** SWIM gossips a few bytes of metadata with each member. The mesh puts the member's name and tags there. */
const metaCodec = struct<{ name: string; tags: readonly { tag: string; value: string }[] }>({
  name: text,
  tags: list(struct<{ tag: string; value: string }>({ tag: text, value: text })),
});

/** Encodes a member's name and tags. SWIM accepts at most 512 bytes. */
export function metaOf(name: string, tags: Tags): Uint8Array {
  const pairs = Object.entries(tags).map(([tag, value]) => ({ tag, value }));
  return encode(metaCodec, { name, tags: pairs });
}

function memberOf({ address, meta }: MemberRecord): Member {
  const { name, tags: pairs } = decode(metaCodec, meta);
  const tags = Object.freeze(Object.fromEntries(pairs.map(({ tag, value }) => [tag, value])));
  return Object.freeze({ name, address, tags });
}

export type MembershipEvent =
  | { readonly type: "join" | "leave" | "update"; readonly actor: Actor; readonly member: Member }
  | { readonly type: "left" };

export class Membership implements Embedding<MeshVocabulary, SwimVocabulary> {
  /** Members that are alive or suspect, this one included. */
  readonly members: Map<Actor, Member> = new Map();
  /** The membership events since `MeshNode` last emptied this list. */
  readonly events: MembershipEvent[] = [];
  /** The addresses through which this member joins. Each is retried as long as no member has that address. */
  seeds: readonly NodeId[];
  /** Whether an exchange that {@link exchangeLists} has started is still in progress. */
  isExchanging = false;
  private readonly config: MeshConfig;
  private swim: NeighbourSwim | undefined = undefined;
  /** The member at each address. */
  private readonly actors: Map<NodeId, Actor> = new Map();
  private readonly failed: Set<NodeId> = new Set();
  /** The failed members to which no connection has broken since they failed. Their processes may only be busy. */
  readonly silent: Set<NodeId> = new Set();

  constructor(config: MeshConfig) {
    this.config = config;
    this.seeds = config.seeds;
  }

  /** Whether the mesh is so small that every member talks to all others. */
  get isSmall(): boolean {
    return this.swim!.isSmall;
  }

  get hasSuspects(): boolean {
    return this.swim!.states.suspicions.size > 0;
  }

  /**
   * Starts SWIM with `actor` as this member's name. If the process had another name before, it keeps the members that
   * it knew, until SWIM finds them dead.
   */
  start(ctx: Ctx, actor: Actor): void {
    const { name, tags = {}, intervalMs } = this.config;
    const earlier = this.swim?.states;
    this.swim = new NeighbourSwim(
      lan({
        name: actor,
        wire: plainWire,
        meta: earlier?.self.meta ?? metaOf(name, tags),
        probeIntervalMs: intervalMs,
        probeTimeoutMs: intervalMs >> 1,
        gossipIntervalMs: Math.ceil(intervalMs / 5),
        leavePropagationMs: intervalMs >> 2,
        pushPullMs: 30 * intervalMs,
        // During a rolling update much gossip goes to members that are already gone. With SWIM's default of 4, some
        // member then often misses a departure, and needs up to a minute to detect it by itself.
        retransmitMult: 6,
        // Disable SWIM's fallback pings over streams, because all of the mesh's messages use streams already.
        streamPings: false,
      }),
      ctx.self,
    );
    this.isExchanging = false;
    for (const [other, { address }] of this.members) if (address !== ctx.self) this.swim.add(other, address);
    const part = new Embedded(ctx, this);
    if (earlier !== undefined) this.onLeave(earlier.self);
    this.swim.onStart(part);
    for (const record of earlier?.table.all() ?? []) {
      if (record.name !== actor && this.members.has(record.name))
        this.swim.states.onRecord(part, { ...record, state: "alive" });
    }
  }

  /** Starts SWIM again at this member's new address. Nobody else knows the old one, so that is no membership event. */
  move(ctx: Ctx, actor: Actor): void {
    this.members.clear();
    this.actors.clear();
    this.events.length = 0;
    this.start(ctx, actor);
  }

  /** Exchanges member lists with the members at these addresses, so that each side learns of the other. */
  exchangeLists(ctx: Ctx, addresses: readonly NodeId[]): void {
    this.isExchanging = true;
    this.request(ctx, EXCHANGE, { type: "join", addresses, replay: false });
  }

  /** Exchanges member lists with all neighbours that match `filter`, but nothing waits for their answers. */
  pushPullNeighbours(ctx: Ctx, filter: (address: NodeId) => boolean): void {
    for (const address of this.neighbours(ctx).filter(filter))
      this.swim!.pushPull(new Embedded(ctx, this), { address, purpose: "repair" });
  }

  /** The addresses of the members that this one talks to. In a small mesh those are all others. */
  neighbours(ctx: Ctx): readonly NodeId[] {
    return this.isSmall ? this.others(ctx) : this.onRings;
  }

  /** The addresses of the members next to this one on the rings. */
  get onRings(): readonly NodeId[] {
    return this.swim!.neighbours().map(({ address }) => address);
  }

  /** The addresses of all other members. */
  others(ctx: Ctx): readonly NodeId[] {
    return [...this.actors.keys()].filter((address) => address !== ctx.self);
  }

  /** Whether a member that is alive or suspect has this address. */
  hasAddress(address: NodeId): boolean {
    return this.actors.has(address);
  }

  /** Looks for further failures while some member is suspected. Call it once per interval. */
  probeRings(ctx: Ctx): void {
    this.swim!.probeRings(new Embedded(ctx, this));
  }

  setTags(ctx: Ctx, tags: Tags): void {
    this.request(ctx, SET_TAGS, { type: "setMeta", meta: metaOf(this.config.name, tags) });
  }

  /** Whether the member at this address was declared dead, as opposed to having left. */
  hasFailed(address: NodeId): boolean {
    return this.failed.has(address);
  }

  leave(ctx: Ctx): void {
    this.request(ctx, LEAVE, { type: "leave" });
  }

  /** Sometimes tries to join through a seed or a failed member that is absent. Call it once per interval. */
  reconnect(ctx: Ctx): void {
    if (this.swim!.states.leaving) return;
    const absent = [...this.seeds, ...this.failed].filter((at) => !this.actors.has(at));
    const address = absent[ctx.choose(Math.max(absent.length, RETRY_INTERVALS * this.members.size))];
    if (address === undefined) return;
    this.request(ctx, RETRY, { type: "join", addresses: [address], replay: false });
  }

  /**
   * Addresses of up to `count` other members that are alive and match `filter`. Neighbours are preferred, because they
   * are connected already.
   */
  sample(ctx: Ctx, count: number, filter = (_address: NodeId): boolean => true): readonly NodeId[] {
    const matches = ({ state, address }: MemberRecord): boolean =>
      state === "alive" && address !== ctx.self && filter(address);
    const swim = this.swim!;
    const near = swim.contacts(ctx, count, matches);
    const isFar = (member: MemberRecord): boolean => matches(member) && !near.includes(member);
    const far = swim.isSmall ? [] : randomMembers(ctx, swim.states, count - near.length, isFar);
    return [...near, ...far].map(({ address }) => address);
  }

  onMessage(ctx: Ctx, from: NodeId, message: SwimVocabulary["Message"]): void {
    this.swim!.onMessage(new Embedded(ctx, this), from, message);
  }

  onTimer(ctx: Ctx, timer: SwimVocabulary["Timer"]): void {
    this.swim!.onTimer(new Embedded(ctx, this), timer);
  }

  onUnreachable(ctx: Ctx, address: NodeId): void {
    this.silent.delete(address);
    this.swim!.onUnreachable(new Embedded(ctx, this), address);
  }

  private request(ctx: Ctx, id: number, request: SwimVocabulary["Request"]): void {
    this.swim!.onRequest(new Embedded(ctx, this), id, request);
  }

  private onJoin(ctx: Ctx, record: MemberRecord): void {
    const { name: actor, address } = record;
    const member = memberOf(record);
    const known = this.members.get(actor);
    if (known !== undefined) {
      if (fingerprint(known) === fingerprint(member)) return;
      this.members.set(actor, member);
      this.events.push({ type: "update", actor, member });
      return;
    }
    // If two actors have the same address, the earlier one must have exited. Declare it dead without waiting for the
    // failure detector.
    const other = this.actors.get(address);
    if (other !== undefined) {
      const isLater = address !== ctx.self && startMsOf(actor) > startMsOf(other);
      this.declareDead(ctx, isLater ? other : actor);
      if (!isLater) return;
    }
    this.members.set(actor, member);
    this.actors.set(address, actor);
    this.failed.delete(address);
    this.silent.delete(address);
    if (address !== ctx.self) this.swim!.add(actor, address);
    this.events.push({ type: "join", actor, member });
  }

  private onLeave({ name: actor, address, state }: MemberRecord): void {
    const member = this.members.get(actor);
    if (member === undefined) return;
    this.members.delete(actor);
    this.events.push({ type: "leave", actor, member });
    this.actors.delete(address);
    this.swim!.remove(actor);
    if (state !== "dead") return;
    for (const addresses of [this.failed, this.silent]) {
      addresses.add(address);
      if (addresses.size > FAILED_MAX) addresses.delete([...addresses][0]!);
    }
  }

  private declareDead(ctx: Ctx, actor: Actor): void {
    const { states } = this.swim!;
    const incarnation = states.table.get(actor)?.incarnation ?? 0;
    const from = states.self.name;
    states.onDead(new Embedded(ctx, this), { type: "dead", node: actor, incarnation, from });
  }

  // The `Embedding` methods, which wrap the embedded SWIM's messages, timers and notes in the mesh's own types (K8).

  message(message: SwimVocabulary["Message"]): MeshMessage {
    return { type: "swim", message };
  }

  timer(timer: SwimVocabulary["Timer"]): MeshVocabulary["Timer"] {
    return `swim:${timer}`;
  }

  record(record: never): never {
    return record;
  }

  note(note: SwimVocabulary["Note"]): MeshNote {
    return { type: "swim", note };
  }

  checkpoint(): void {}

  reply(_ctx: Ctx, id: number, response: SwimVocabulary["Response"]): void {
    if (response.type === "left") this.events.push(response);
    if (id === EXCHANGE) this.isExchanging = false;
  }

  output(ctx: Ctx, output: SwimVocabulary["Output"]): void {
    if (output.type !== "member") return;
    if (output.change === "leave") this.onLeave(output.member);
    else this.onJoin(ctx, output.member);
  }
}
