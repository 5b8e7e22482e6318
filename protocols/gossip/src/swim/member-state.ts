/**
 * The states of all members, and the alive, suspect and dead messages that change them (SWIM §4.2, which calls the dead
 * message Confirm).
 *
 * A message about a member counts if its incarnation number is high enough, and is then gossiped further. If a message
 * declares this node itself suspect or dead, the node refutes it with a higher incarnation.
 */

import { type Context, invariant } from "@quorate/kernel";

import { refusalOf } from "./join-policy.ts";
import { Awareness } from "./awareness.ts";
import { Broadcasts } from "./broadcasts.ts";
import type { SwimConfig } from "./config.ts";
import {
  type Address,
  type Incarnation,
  isPresent,
  type MemberRecord,
  type Name,
  sameBytes,
  sameVersions,
} from "./member.ts";
import { MemberTable } from "./member-table.ts";
import type { Alive, Dead, Suspect, SwimVocabulary } from "./messages.ts";
import { Suspicion } from "./suspicion.ts";

type Ctx = Context<SwimVocabulary>;

/** Messages with a higher incarnation number than this are ignored, so that they cannot exhaust the counter. */
const INCARNATION_MAX: Incarnation = 0xffff_fff0;

export class MemberStates {
  readonly table: MemberTable;
  /** The running suspicion, with its timeout and confirmations, of each suspected member. */
  readonly suspicions: Map<Name, Suspicion> = new Map();
  readonly awareness: Awareness;
  readonly broadcasts: Broadcasts;
  /** Whether this node is leaving or has left. It then stops refuting messages that declare it dead. */
  leaving = false;
  protected readonly config: SwimConfig;

  constructor(config: SwimConfig) {
    this.config = config;
    this.table = new MemberTable(config.initialMembers);
    this.awareness = new Awareness(config.awarenessMax);
    this.broadcasts = new Broadcasts(config);
  }

  /** This node's own record. It exists once the node has started. */
  get self(): MemberRecord {
    const record = this.table.get(this.config.name);
    invariant(record !== undefined, "a node that has started is in its own table");
    return record;
  }

  start(ctx: Ctx): void {
    this.broadcasts.start(ctx);
    const { name, meta, versions } = this.config;
    const known = this.table.get(name);
    if (known?.address === ctx.self && known.state === "alive") return;
    const incarnation = (known?.incarnation ?? 0) + 1;
    const address = ctx.self;
    const record: MemberRecord = { name, address, incarnation, meta, versions, state: "alive" };
    this.table.put(record, ctx.now);
    this.broadcasts.put(ctx, aliveOf(record));
    ctx.outputEagerly({ type: "member", change: "join", member: record });
  }

  /** Announces this node as alive with `meta`. */
  announce(ctx: Ctx, incarnation: Incarnation, meta: Uint8Array): void {
    const record: MemberRecord = { ...this.self, address: ctx.self, incarnation, meta, state: "alive" };
    this.table.put(record, ctx.now);
    this.broadcasts.put(ctx, aliveOf(record));
  }

  /**
   * Handles a message that says that a member is alive. It counts only if its incarnation number is higher than the
   * known one, or if a new address takes over the name of a member that is gone (gossip-G10).
   */
  onAlive(ctx: Ctx, message: Alive): void {
    const { node, address, incarnation, versions } = message;
    if (incarnation > INCARNATION_MAX) return;
    if (node === this.config.name) return this.onAliveSelf(ctx, message);
    const [protocolMin, protocolMax] = versions;
    if (!(protocolMin > 0 && protocolMin <= protocolMax)) {
      return ctx.note({ type: "ignored", what: `alive ${node}`, reason: "no protocol versions" });
    }
    const known = this.table.get(node);
    if (known !== undefined && known.address !== address) {
      if (!this.isReclaimable(ctx, known)) return this.conflict(ctx, known, address);
      ctx.note({ type: "reclaimed", node, address });
    } else if (known !== undefined && incarnation <= known.incarnation) {
      return;
    }
    const record = recordOf(message, known);
    const refusal = refusalOf(this.config, this.table, record);
    if (refusal !== undefined) {
      return ctx.note({ type: "ignored", what: `alive ${node}`, reason: refusal });
    }
    this.endSuspicion(ctx, node);
    this.table.put(record, ctx.now);
    this.broadcasts.put(ctx, message);
    if (known === undefined || !isPresent(known)) {
      ctx.outputEagerly({ type: "member", change: "join", member: record });
    } else if (record.meta !== known.meta) {
      ctx.outputEagerly({ type: "member", change: "update", member: record });
    }
  }

  /**
   * Whether another address may take over a member's name: the member has left, or has been dead for long enough
   * (gossip-G14).
   */
  private isReclaimable(ctx: Ctx, known: MemberRecord): boolean {
    if (known.state === "left") return true;
    if (known.state !== "dead") return false;
    const { deadNodeReclaimMs, gossipToTheDeadMs } = this.config;
    const deadMs = ctx.now - this.table.sinceOf(known.name);
    // Memberlist would have removed the dead member by now, which also frees its name.
    if (deadMs > gossipToTheDeadMs) return true;
    return deadNodeReclaimMs > 0 && deadMs > deadNodeReclaimMs;
  }

  /** Whether a node at `address` may be added, because its name is unknown or may move to that address. */
  isNewAt(ctx: Ctx, known: MemberRecord | undefined, address: Address): boolean {
    return known === undefined || (known.address !== address && this.isReclaimable(ctx, known));
  }

  private conflict(ctx: Ctx, member: MemberRecord, claimed: Address): void {
    const { name: node, address: mine } = member;
    ctx.note({ type: "conflict", node, mine, theirs: claimed });
    ctx.outputEagerly({ type: "conflict", member, claimed });
  }

  private onAliveSelf(ctx: Ctx, message: Alive): void {
    if (this.leaving) return;
    const { self } = this;
    if (message.address !== self.address) return this.conflict(ctx, self, message.address);
    if (message.incarnation < self.incarnation) return;
    const same = sameBytes(message.meta, self.meta) && sameVersions(message.versions, self.versions);
    if (message.incarnation === self.incarnation && same) return;
    // This alive message is about this node, and dates from before its restart. Override it by announcing the current
    // metadata with a higher incarnation.
    this.refute(ctx, message.incarnation);
  }

  /**
   * Handles a message that a member is suspected, unless its incarnation number is outdated. If the member was alive, a
   * suspicion starts. If it was already suspected, the message counts as a confirmation and shortens the timeout
   * (gossip-G11).
   */
  onSuspect(ctx: Ctx, message: Suspect): void {
    const { node, incarnation, from } = message;
    const known = this.table.get(node);
    if (known === undefined || incarnation < known.incarnation) return;
    if (incarnation > INCARNATION_MAX) return;
    const suspicion = this.suspicions.get(node);
    if (suspicion !== undefined) {
      if (!suspicion.confirm(from)) return;
      ctx.note({ type: "confirmed", node, by: from });
      this.broadcasts.put(ctx, message);
      return ctx.setTimer(`suspicion:${node}`, Math.max(0, suspicion.remainingMs(ctx.now)));
    }
    if (known.state !== "alive") return;
    if (node === this.config.name) return this.refute(ctx, incarnation);
    this.broadcasts.put(ctx, message);
    this.table.put({ ...known, incarnation, state: "suspect" }, ctx.now);
    const started = new Suspicion(this.config, this.table, from, incarnation, ctx.now);
    this.suspicions.set(node, started);
    ctx.note({ type: "suspected", node, by: from });
    ctx.setTimer(`suspicion:${node}`, started.remainingMs(ctx.now));
  }

  /**
   * Declares a suspected member dead because it has not refuted in time. A timer that fires very late shows that this
   * node itself was stalled. In that case the member gets more time instead, but only once (gossip-G12).
   */
  onSuspicionTimeout(ctx: Ctx, node: Name): void {
    const suspicion = this.suspicions.get(node);
    const known = this.table.get(node);
    if (suspicion === undefined || known?.state !== "suspect") return;
    const dueAt = ctx.now + suspicion.remainingMs(ctx.now);
    if (!suspicion.extended && wasStalled(this.config, ctx.now, dueAt)) {
      // This node was stalled, so the member's refutation may have arrived without being read yet. Extend the timeout.
      suspicion.extended = true;
      this.awareness.adjust(ctx, 1);
      return ctx.setTimer(`suspicion:${node}`, this.config.probeIntervalMs);
    }
    ctx.note({ type: "failed", node, confirmations: suspicion.confirmations });
    const { incarnation } = known;
    this.onDead(ctx, { type: "dead", node, incarnation, from: this.config.name });
  }

  /**
   * Handles a message that declares an alive or suspected member dead, unless its incarnation number is outdated. If
   * the member sent the message itself, it has left rather than failed (gossip-G13).
   */
  onDead(ctx: Ctx, message: Dead): void {
    const { node, incarnation, from } = message;
    const known = this.table.get(node);
    if (known === undefined || incarnation < known.incarnation) return;
    if (incarnation > INCARNATION_MAX) return;
    if (!isPresent(known)) return;
    if (node === this.config.name && !this.leaving) return this.refute(ctx, incarnation);
    this.endSuspicion(ctx, node);
    this.broadcasts.put(ctx, message);
    const record: MemberRecord = { ...known, incarnation, state: from === node ? "left" : "dead" };
    this.table.put(record, ctx.now);
    ctx.note({ type: "died", node, from });
    ctx.outputEagerly({ type: "member", change: "leave", member: record });
  }

  /**
   * Merges one record from another node's push/pull. A member that the sender lists as dead only becomes suspect here,
   * so it can still refute (gossip-G16).
   */
  onRecord(ctx: Ctx, record: MemberRecord): void {
    const { name: node, incarnation, state } = record;
    // Simulated nodes share record objects, and an identical record changes nothing.
    if (this.table.get(node) === record) return;
    switch (state) {
      case "alive":
        return this.onAlive(ctx, aliveOf(record));
      case "left":
        return this.onDead(ctx, { type: "dead", node, incarnation, from: node });
      case "suspect":
      case "dead":
        return this.onSuspect(ctx, { type: "suspect", node, incarnation, from: this.config.name });
    }
  }

  /**
   * Refutes an accusation by gossiping an alive message with a higher incarnation. Being accused also worsens this
   * node's health score (gossip-G15).
   */
  private refute(ctx: Ctx, accused: Incarnation): void {
    this.awareness.adjust(ctx, 1);
    this.announce(ctx, Math.max(this.self.incarnation, accused) + 1, this.self.meta);
    const { incarnation } = this.self;
    ctx.note({ type: "refuted", incarnation, health: this.awareness.score });
  }

  private endSuspicion(ctx: Ctx, node: Name): void {
    if (this.suspicions.delete(node)) ctx.cancelTimer(`suspicion:${node}`);
  }

  /** Removes members that died or left long ago (gossip-G17). */
  removeOld(now: number): void {
    const { gossipToTheDeadMs, deadMemoryMs } = this.config;
    for (const name of this.table.goneBefore(now - Math.max(gossipToTheDeadMs, deadMemoryMs))) {
      if (name !== this.config.name) this.table.remove(name);
    }
  }
}

/** Whether a timer that was due at `dueAt` fires so late that this node must have been stalled. */
export function wasStalled(config: SwimConfig, now: number, dueAt: number): boolean {
  return config.noticesStalls && now - dueAt > config.probeIntervalMs;
}

function aliveOf(record: MemberRecord): Alive {
  const { name: node, address, incarnation, meta, versions } = record;
  return { type: "alive", node, address, incarnation, meta, versions };
}

/**
 * Builds a member's record from an alive message. If the metadata or the versions are unchanged, it reuses their
 * objects from `known`, so that callers can detect a change with `===`.
 */
function recordOf(message: Alive, known: MemberRecord | undefined): MemberRecord {
  const { node: name, address, incarnation, meta, versions } = message;
  return {
    name,
    address,
    incarnation,
    meta: known !== undefined && sameBytes(meta, known.meta) ? known.meta : meta,
    versions: known !== undefined && sameVersions(versions, known.versions) ? known.versions : versions,
    state: "alive",
  };
}
