/**
 * Repairs large values one by one (rule replica-S22), so that one flipped bit costs one value instead of the whole
 * state.
 *
 * References differ between replicas, so the state machine gives each lost value a name that all members understand,
 * such as a key and a revision. This replica then asks the other members for that name, one after the other, so that
 * only one copy crosses the network. A member that is asked may have damage of its own, may lag, or may have
 * overwritten the value. It then answers that it has no copy. When nobody has one, readers get an error, and the
 * replica tries again later.
 *
 * The idea is that of Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage" (FAST 2018), §3.5.
 */

import { crc32c, type NodeId, Writer } from "@quorate/kernel";

import { ValueLost, type ValueRef } from "../values/value-disk.ts";
import type { Values } from "../values/values.ts";
import type { Execution } from "./execution.ts";
import type { PartContext, ValuePart, ValueRequest } from "./messages.ts";
import type { StateMachine } from "./state-machine.ts";

/** A larger value is sent in parts of this size, so that it does not delay other messages. */
const PART_BYTES = 1 << 20;
/**
 * Maximum number of damaged values that are fetched from other members at the same time. Values that a reader or a
 * command waits for are exempt from this limit.
 */
const MAX_FETCHES = 32;
/**
 * How many damaged values are passed to the state machine's `nameValues` at once. That call may search the whole state,
 * so large batches pay off.
 */
const NAMED_AT_ONCE = 2048;
/** Ticks of the retry timer after which a member that does not answer is skipped. */
const ANSWER_TICKS = 3;
/** Ticks of the retry timer between attempts to fetch the values that no member had. */
const RETRY_TICKS = 6;
/**
 * Maximum length of a damaged value's description. A description may contain a key, which can be far too long for a log
 * line.
 */
const LABEL_LENGTH = 300;

const NOTHING: Uint8Array = new Uint8Array(0);

/** The attempt to fetch one value. */
interface Fetch {
  /** The name by which all members know the value. */
  readonly id: string;
  /** The members that may still have a copy. The first one is being asked. */
  readonly members: NodeId[];
  /** The value's bytes that the member being asked has sent so far. */
  parts: Writer;
  /** Ticks of the retry timer since the last request. */
  quietTicks: number;
}

type Parts<R> = Pick<Execution<R>, "machine" | "applied" | "stop" | "isUnfinished" | "awaited">;

export class ValueRepair {
  /** The number of values that were found damaged since the start, and how many of them were repaired. */
  found = 0;
  repaired = 0;
  /**
   * The large values of the state that is being repaired. A value reference in any other field of this class points
   * into this object.
   */
  private values: Values | undefined;
  /** The damaged values that are queued for fetching, each with the id by which the other members know it. */
  private readonly named: Map<ValueRef, string> = new Map();
  private readonly fetches: Map<ValueRef, Fetch> = new Map();
  /**
   * Used while a command waits for a damaged value. Members that lack the value answer with their last applied index,
   * and this is the highest such index. It shows whether any of them has already applied the command.
   */
  private appliedElsewhere = 0;
  private ticks = 0;

  /**
   * Starts fetching the values that were found damaged, and wakes the readers whose wait is over.
   * @param members - Returns the other members, with those that are most likely to answer first.
   * @param wanted - Values that commands wait for. They skip the queue, as do values that readers wait for.
   */
  onIdle<R>(ctx: PartContext, execution: Parts<R>, members: () => readonly NodeId[], wanted: Iterable<ValueRef>): void {
    const { machine, awaited } = execution;
    this.follow(execution.stop === undefined ? machine.values : undefined);
    const { values, named, fetches } = this;
    if (values === undefined || values.lost.all.size + values.lost.readers.size === 0) return;
    const { lost } = values;
    const urgent = [...lost.readers.keys(), ...wanted, ...(awaited === undefined ? [] : [awaited])];
    const unnamed = new Set(urgent.filter((ref) => lost.due.has(ref)));
    for (const ref of named.size === 0 ? lost.due : []) {
      if (unnamed.add(ref).size >= NAMED_AT_ONCE) break;
    }
    if (unnamed.size > 0) this.name(ctx, machine, values, unnamed);
    for (const ref of urgent) this.begin(ctx, machine, ref, members);
    for (const ref of named.keys()) {
      if (fetches.size >= MAX_FETCHES) break;
      this.begin(ctx, machine, ref, members);
    }
    // The next command needs a value that no member has any more. If another member has already applied that command,
    // this replica can get past it only by fetching a snapshot.
    const isHopeless = awaited !== undefined && lost.all.has(awaited) && !lost.isAwaited(awaited);
    if (isHopeless && this.appliedElsewhere >= execution.applied) {
      values.damage ||= `${lost.all.get(awaited)!.label || "a value"} is damaged`;
    }
    lost.wakeReaders();
  }

  /** Answers another member that has lost a value. */
  onRequest<R>(ctx: PartContext, execution: Parts<R>, from: NodeId, request: ValueRequest): void {
    const { id, ref, offset } = request;
    const isUsable = execution.stop === undefined;
    // Answer even if this replica has discarded its state because of disk damage. The requested value may be intact,
    // and may be the last good copy.
    const isRight = isUsable || (execution.machine.values?.damage ?? "") !== "";
    const value = isRight ? copyOf(execution.machine, id) : undefined;
    const part = value && {
      length: value.length,
      checksum: crc32c(value),
      data: value.slice(offset, offset + PART_BYTES),
    };
    const applied = isUsable ? execution.applied - Number(execution.isUnfinished) : 0;
    // Answer without waiting for the disk, because the value belongs to a committed state.
    ctx.sendEagerly(from, { type: "valuePart", id, ref, offset, applied, part });
  }

  onPart<R>(ctx: PartContext, execution: Parts<R>, from: NodeId, message: ValuePart): void {
    const { id, ref, offset, part } = message;
    const fetch = this.fetches.get(ref);
    if (fetch?.id !== id || fetch.members[0] !== from || offset !== fetch.parts.length) return;
    if (execution.stop !== undefined || execution.machine.values !== this.values) return;
    if (part === undefined && ref === execution.awaited) {
      this.appliedElsewhere = Math.max(this.appliedElsewhere, message.applied);
    }
    fetch.parts.raw(part?.data ?? NOTHING);
    if (part === undefined || part.data.length === 0) {
      if (part?.length !== 0) return this.askNext(ctx, ref, fetch);
    } else if (fetch.parts.length < part.length) return this.ask(ctx, ref, fetch);
    const value = fetch.parts.view();
    if (crc32c(value) !== part.checksum) return this.askNext(ctx, ref, fetch);
    this.fetches.delete(ref);
    this.restore(ctx, execution.machine, ref, id, value, from);
  }

  /**
   * Called on each tick of the retry timer. Skips silent members, and now and then retries the values that nobody had.
   */
  repeat(ctx: PartContext): void {
    for (const [ref, fetch] of this.fetches) {
      if (++fetch.quietTicks >= ANSWER_TICKS) this.askNext(ctx, ref, fetch);
    }
    const lost = this.values?.lost;
    if (lost === undefined || lost.all.size === 0 || lost.due.size + this.named.size > 0) return;
    if (++this.ticks % RETRY_TICKS !== 0) return;
    for (const [ref, { status }] of lost.all) {
      if (status === "unavailable" && !this.fetches.has(ref)) lost.due.add(ref);
    }
  }

  /**
   * Points the repair at the large values of the current state. If the state was replaced or discarded, the repairs in
   * progress are abandoned.
   */
  private follow(values: Values | undefined): void {
    const former = this.values;
    if (values === former) return;
    this.values = values;
    this.named.clear();
    this.fetches.clear();
    if (values !== undefined) values.lost.isFetched = true;
    if (former === undefined) return;
    former.lost.isFetched = false;
    former.lost.wakeReaders();
  }

  private name(ctx: PartContext, machine: StateMachine<unknown>, values: Values, refs: ReadonlySet<ValueRef>): void {
    const names = machine.nameValues?.(refs);
    for (const ref of refs) {
      const [value, name] = [values.lost.all.get(ref), names?.get(ref)];
      // The state machine may have repaired or released the value by itself.
      if (value === undefined) continue;
      values.lost.due.delete(ref);
      // This state machine does not implement `nameValues`, so the value cannot be requested from other members. Only a
      // snapshot can repair it.
      if (names === undefined) values.damage ||= value.cause;
      else if (name === undefined) value.status = "obsolete";
      else {
        const label = name.label.slice(0, LABEL_LENGTH);
        if (value.label === "") {
          this.found++;
          ctx.note({ type: "valueDamaged", value: label, reason: value.cause });
        }
        value.label = label;
        this.named.set(ref, name.id);
      }
    }
  }

  /** Starts fetching a damaged value from the other members, if it is still in the queue `named`. */
  private begin(
    ctx: PartContext,
    machine: StateMachine<unknown>,
    ref: ValueRef,
    members: () => readonly NodeId[],
  ): void {
    const id = this.named.get(ref);
    if (id === undefined) return;
    this.named.delete(ref);
    const values = this.values!;
    if (!values.lost.all.has(ref)) return;
    // Try the local cache first. It may still hold a value that the background scrub has found damaged on disk.
    const own = values.tryRead(ref);
    if (own !== undefined) return this.restore(ctx, machine, ref, undefined, own, ctx.self);
    const fetch = { id, members: [...members()], parts: new Writer(), quietTicks: 0 };
    this.fetches.set(ref, fetch);
    this.ask(ctx, ref, fetch);
  }

  private askNext(ctx: PartContext, ref: ValueRef, fetch: Fetch): void {
    fetch.members.shift();
    fetch.parts = new Writer();
    this.ask(ctx, ref, fetch);
  }

  /** Requests the next part of a value, or gives up if no member is left to ask. */
  private ask(ctx: PartContext, ref: ValueRef, fetch: Fetch): void {
    const [member] = fetch.members;
    const value = this.values!.lost.all.get(ref);
    fetch.quietTicks = 0;
    if (member !== undefined && value !== undefined) {
      const { id, parts } = fetch;
      // Send without waiting for the disk, because this only asks for data.
      return ctx.sendEagerly(member, { type: "valueRequest", id, ref, offset: parts.length });
    }
    this.fetches.delete(ref);
    if (value?.status !== "fetching") return;
    value.status = "unavailable";
    ctx.note({ type: "valueUnavailable", value: value.label });
  }

  /**
   * Puts a good copy in place of a lost value.
   * @param id - The value's name, or undefined if the bytes come from this member's own cache.
   */
  private restore(
    ctx: PartContext,
    machine: StateMachine<unknown>,
    ref: ValueRef,
    id: string | undefined,
    bytes: Uint8Array,
    from: NodeId,
  ): void {
    const { lost } = this.values!;
    const value = lost.all.get(ref);
    if (value === undefined) return;
    if (id === undefined) this.values!.replace(ref, bytes);
    else restoreValue(machine, ref, id, bytes);
    // The fetched copy was not used, because the value's id has changed in the meantime. Queue the value again.
    if (lost.all.has(ref)) return void lost.due.add(ref);
    this.repaired++;
    ctx.note({ type: "valueRepaired", value: value.label, from, bytes: bytes.length });
  }
}

/** The value with this id in a state machine. Undefined if it has none, or if its own copy is damaged. */
export function copyOf(machine: StateMachine<unknown>, id: string): Uint8Array | undefined {
  try {
    return machine.copyValue?.(id);
  } catch (error) {
    if (error instanceof ValueLost) return undefined;
    throw error;
  }
}

/** Puts another member's copy in place of a lost value. */
export function restoreValue(machine: StateMachine<unknown>, ref: ValueRef, id: string, bytes: Uint8Array): void {
  if (machine.restoreValue === undefined) machine.values!.replace(ref, bytes);
  else machine.restoreValue(ref, id, bytes);
}
