/**
 * Chooses the members with which this one exchanges probes, gossip, digests and broadcasts (mesh-R25).
 *
 * SWIM picks its partners at random from all members, which costs nothing over UDP. The mesh uses TLS, where each new
 * partner costs two handshakes and leaves sockets behind. So in a large mesh a member talks only to a few stable
 * _neighbours_. The members are ordered on three rings by hashes of their addresses, and a member's neighbours are the
 * ones next to it on each ring. This is the monitoring topology of Rapid (Suresh et al., _Stable and consistent
 * membership at scale with Rapid_, 2018, §4.1): every member is watched by about six others, news crosses the mesh in a
 * logarithmic number of hops, and a join or a leave changes only six members' neighbours.
 *
 * SWIM probes one member at a time, and more slowly after each failed probe. If many members fail together, it would
 * take minutes to get past them on the rings, and the survivors would be cut off from each other. So while any member
 * is suspected, each member runs a _ring probe_ (mesh-R29): it pings all its neighbours at once, and suspects those
 * that do not answer. Behind each run of suspects it pings twice as many further members, so that it crosses a gap in a
 * logarithmic number of steps.
 */

import { type MemberRecord, type Name, Swim, type SwimConfig, type SwimVocabulary } from "@quorate/gossip";
import { type Context, type NodeId, shortFingerprint } from "@quorate/kernel";

type Ctx = Context<SwimVocabulary>;
type Filter = (member: MemberRecord) => boolean;

/**
 * A mesh of up to this many members is _small_. There all members are neighbours, and each sends its writes and
 * messages straight to all others.
 */
export const SMALL_MESH = 16;
const RINGS = [0, 1, 2];
/** Both directions of each ring. Direction `d` runs along ring `d >> 1`, backwards if `d` is odd. */
const DIRECTIONS = [0, 1, 2, 3, 4, 5];
/** The usual number of a member's neighbours in a large mesh. */
export const NEIGHBOURS: number = DIRECTIONS.length;
/** A member that has not answered a ring probe is suspected after this many intervals. */
const SILENT_TICKS = 2;

/** A SWIM node that probes and gossips only among its neighbours. */
export class NeighbourSwim extends Swim {
  private readonly own: readonly number[];
  /** For each other member that is alive or suspect, its distance from this one in each direction. */
  private readonly distances: Map<Name, readonly number[]> = new Map();
  /** The closest member in each direction, or `undefined` if it has to be searched for. */
  private readonly closest: (Name | undefined)[] = DIRECTIONS.map(() => undefined);
  private probes = 0;
  /** The members that have not answered a ring probe, as they were when it began, and for how many intervals. */
  private readonly silent: Map<NodeId, { readonly member: MemberRecord; ticks: number }> = new Map();
  /** The members that the ring probe has pinged in this interval. */
  private readonly pinged: Set<Name> = new Set();

  constructor(config: SwimConfig, self: NodeId) {
    super(config);
    this.own = positionsOf(self);
  }

  get isSmall(): boolean {
    return this.distances.size < SMALL_MESH;
  }

  add(name: Name, address: NodeId): void {
    const positions = positionsOf(address);
    const distances = DIRECTIONS.map((d) => ((positions[d >> 1]! - this.own[d >> 1]!) * (d % 2 === 0 ? 1 : -1)) >>> 0);
    this.distances.set(name, distances);
    for (const [d, other] of this.closest.entries()) {
      if (other !== undefined && distances[d]! < this.distances.get(other)![d]!) this.closest[d] = name;
    }
  }

  remove(name: Name): void {
    this.distances.delete(name);
    for (const d of DIRECTIONS) if (this.closest[d] === name) this.closest[d] = undefined;
  }

  override onMessage(ctx: Ctx, from: NodeId, message: SwimVocabulary["Message"]): void {
    this.silent.delete(from);
    super.onMessage(ctx, from, message);
  }

  /** A member that refuses the ring probe's connection is suspected at once, and the ring probe goes on behind it. */
  override onUnreachable(ctx: Ctx, address: NodeId): void {
    super.onUnreachable(ctx, address);
    if (!this.silent.has(address)) return;
    this.suspect(ctx, address);
    this.pingTargets(ctx);
  }

  /** Suspects the members that have stayed silent, and pings again. Call it once per interval. */
  probeRings(ctx: Ctx): void {
    for (const [address, probe] of this.silent) if (++probe.ticks >= SILENT_TICKS) this.suspect(ctx, address);
    this.pinged.clear();
    this.pingTargets(ctx);
  }

  /** Picks random neighbours that match `filter`. */
  override contacts(ctx: Pick<Ctx, "choose">, count: number, filter: Filter): readonly MemberRecord[] {
    if (this.isSmall) return super.contacts(ctx, count, filter);
    const chosen = this.neighbours().filter(filter);
    while (chosen.length > count) chosen.splice(ctx.choose(chosen.length), 1);
    return chosen;
  }

  protected override nextTarget(ctx: Ctx): MemberRecord | undefined {
    // Advance the round over all members in any case, because SWIM forgets long-dead members at the end of each round.
    const any = super.nextTarget(ctx);
    if (this.isSmall) return any;
    const neighbours = this.neighbours();
    return neighbours[this.probes++ % neighbours.length];
  }

  /**
   * Returns the closest member in each direction. If that one is suspected, it stays a neighbour, so that its other
   * neighbours' suspicions get confirmed. The closest alive member is then added, so that the ring stays closed.
   */
  neighbours(): MemberRecord[] {
    const isAlive = (name: Name): boolean => this.members.get(name)?.state === "alive";
    const names = new Set<Name | undefined>();
    for (const d of DIRECTIONS) {
      const name = (this.closest[d] ??= this.search(d, () => true));
      names.add(name);
      if (name !== undefined && !isAlive(name)) names.add(this.search(d, isAlive));
    }
    const found: MemberRecord[] = [];
    for (const name of names) {
      const member = name === undefined ? undefined : this.members.get(name);
      if (member !== undefined) found.push(member);
    }
    return found;
  }

  private suspect(ctx: Ctx, address: NodeId): void {
    const { name: node, incarnation } = this.silent.get(address)!.member;
    this.silent.delete(address);
    this.states.onSuspect(ctx, { type: "suspect", node, incarnation, from: this.config.name });
  }

  private pingTargets(ctx: Ctx): void {
    if (this.states.suspicions.size === 0 || this.states.leaving) return;
    for (const member of DIRECTIONS.flatMap((d) => this.targetsOf(d))) {
      if (!this.pinged.has(member.name)) this.ping(ctx, member);
    }
  }

  /** The members to ping in one direction: the closest one, or the closest suspects and twice as many behind them. */
  private targetsOf(d: number): readonly MemberRecord[] {
    const closest = this.members.get((this.closest[d] ??= this.search(d, () => true)) ?? "");
    if (closest?.state === "alive") return [closest];
    const ring = [...this.distances]
      .toSorted(([, a], [, b]) => a[d]! - b[d]!)
      .flatMap(([name]) => this.members.get(name) ?? []);
    const suspects = ring.findIndex(({ state }) => state === "alive");
    return suspects < 0 ? ring : ring.slice(0, 3 * suspects);
  }

  private ping(ctx: Ctx, member: MemberRecord): void {
    const { name: node, address, incarnation, state } = member;
    const from = this.config.name;
    this.pinged.add(node);
    if (!this.silent.has(address)) this.silent.set(address, { member, ticks: 0 });
    // No probe has the sequence number 0. A suspect hears of the suspicion first, so that its ack carries the
    // refutation.
    const ping = { type: "ping", seq: 0, node, source: { name: from, address: ctx.self } } as const;
    const parts = state === "alive" ? [ping] : [{ type: "suspect", node, incarnation, from } as const, ping];
    ctx.sendEagerly(address, { type: "packet", parts, checksum: false });
  }

  private search(direction: number, matches: (name: Name) => boolean): Name | undefined {
    let found: Name | undefined;
    let least = Infinity;
    for (const [name, distances] of this.distances) {
      if (distances[direction]! < least && matches(name)) [found, least] = [name, distances[direction]!];
    }
    return found;
  }
}

function positionsOf(address: NodeId): readonly number[] {
  return RINGS.map((ring) => shortFingerprint([address, ring]));
}
