/**
 * The members that a node knows, by name and by slot number.
 *
 * Tables of several nodes may share {@link InitialMembers}: each stores only the
 * records in which it differs. So ten thousand tables of ten thousand members fit
 * into one process.
 */

import { invariant } from "@quorate/kernel";

import { isPresent, type MemberRecord, type Name, VERSIONS } from "./member.ts";

/** Members that are known from the start: a frozen table that simulated nodes share. */
export interface InitialMembers {
  readonly records: readonly MemberRecord[];
  readonly slots: { readonly [name: Name]: number };
  /** How many of the initial members are alive or suspect. */
  readonly present: number;
}

/**
 * A member whose record has changed since the table was created, with its old and its current record. The old one is
 * `undefined` for an added member, and the current one for a removed member.
 */
export interface Difference {
  readonly name: Name;
  readonly initial: MemberRecord | undefined;
  readonly record: MemberRecord | undefined;
}

/**
 * Builds a shared table of initial members.
 * @param records - The members, with unique names. This call freezes the records.
 */
export function initialMembers(records: readonly MemberRecord[]): InitialMembers {
  const slots = Object.create(null) as { [name: Name]: number };
  for (const [slot, record] of records.entries()) {
    Object.freeze(record);
    invariant(!(record.name in slots), "names of initial members are unique");
    slots[record.name] = slot;
  }
  return Object.freeze({
    records: Object.freeze(records.slice()),
    slots: Object.freeze(slots),
    present: records.filter(isPresent).length,
  });
}

/** Builds initial members that are all alive, each with its name as its address. */
export function aliveMembers(names: readonly Name[]): InitialMembers {
  return initialMembers(
    names.map((name): MemberRecord => {
      const meta = new Uint8Array(0);
      return { name, address: name, incarnation: 1, meta, versions: VERSIONS, state: "alive" };
    }),
  );
}

const NONE: InitialMembers = initialMembers([]);

export class MemberTable {
  readonly base: InitialMembers;
  /** The initial members (`base`) whose records have changed, by slot number. A removed member has `undefined`. */
  private readonly changed: Map<number, MemberRecord | undefined> = new Map();
  /** Members that were added after the start. Their slot numbers follow those of the initial members (`base`). */
  private readonly own: MemberRecord[] = [];
  private readonly ownSlots: Map<Name, number> = new Map();
  /** For each member that is not alive, the time when it entered its current state. */
  private readonly since: Map<Name, number> = new Map();

  /** How many members of `base` were removed. */
  private removed = 0;
  /** Number of members that are alive or suspect. */
  present: number;

  constructor(base: InitialMembers = NONE) {
    this.base = base;
    this.present = base.present;
  }

  /** Number of members, dead ones and those that left included. */
  get known(): number {
    return this.slots - this.removed;
  }

  /** Number of slots. They are numbered from 0, and some may be empty. */
  get slots(): number {
    return this.base.records.length + this.own.length;
  }

  at(slot: number): MemberRecord | undefined {
    const shared = this.base.records.length;
    if (slot >= shared) return this.own[slot - shared];
    return this.changed.has(slot) ? this.changed.get(slot) : this.base.records[slot];
  }

  get(name: Name): MemberRecord | undefined {
    const slot = this.slotOf(name);
    return slot === undefined ? undefined : this.at(slot);
  }

  /** When the member entered its state; -Infinity if it was always alive. */
  sinceOf(name: Name): number {
    return this.since.get(name) ?? -Infinity;
  }

  /** Adds a record, or replaces the one with the same name. */
  put(record: MemberRecord, now: number): void {
    const slot = this.slotOf(record.name);
    const before = slot === undefined ? undefined : this.at(slot);
    const shared = this.base.records.length;
    Object.freeze(record);
    if (slot === undefined) {
      this.ownSlots.set(record.name, shared + this.own.length);
      this.own.push(record);
    } else if (slot >= shared) {
      this.own[slot - shared] = record;
    } else {
      if (before === undefined) this.removed--;
      this.changed.set(slot, record);
    }
    this.present += Number(isPresent(record)) - Number(before !== undefined && isPresent(before));
    if (before?.state === record.state) return;
    if (record.state === "alive") this.since.delete(record.name);
    else this.since.set(record.name, now);
  }

  /** Removes a member. Slots of other members may change. */
  remove(name: Name): void {
    const slot = this.slotOf(name);
    const record = slot === undefined ? undefined : this.at(slot);
    if (slot === undefined || record === undefined) return;
    if (isPresent(record)) this.present--;
    this.since.delete(name);
    const shared = this.base.records.length;
    if (slot < shared) {
      this.changed.set(slot, undefined);
      this.removed++;
      return;
    }
    this.ownSlots.delete(name);
    const last = this.own.pop()!;
    if (last === record) return;
    this.own[slot - shared] = last;
    this.ownSlots.set(last.name, slot);
  }

  /** Names of members that died or left before `time`. */
  goneBefore(time: number): readonly Name[] {
    const names: Name[] = [];
    for (const [name, since] of this.since) {
      const record = this.get(name);
      if (record !== undefined && !isPresent(record) && since < time) names.push(name);
    }
    return names;
  }

  all(): readonly MemberRecord[] {
    if (this.changed.size === 0 && this.own.length === 0) return this.base.records;
    const records: MemberRecord[] = [];
    for (let slot = 0; slot < this.slots; slot++) {
      const record = this.at(slot);
      if (record !== undefined) records.push(record);
    }
    return records;
  }

  /** How the table differs from `base`. The work does not grow with the number of initial members. */
  differences(): readonly Difference[] {
    const differences: Difference[] = [];
    for (const [slot, record] of this.changed) {
      const initial = this.base.records[slot]!;
      differences.push({ name: initial.name, initial, record });
    }
    for (const record of this.own) {
      differences.push({ name: record.name, initial: undefined, record });
    }
    return differences;
  }

  private slotOf(name: Name): number | undefined {
    return this.ownSlots.get(name) ?? this.base.slots[name];
  }
}
