/**
 * The keys of the store, each with an id and the position of its newest change, in typed arrays. The key itself is in the
 * log. An object and an element of a `Map` for each key would take six times the memory, and slow down the garbage
 * collector.
 *
 * A hash table with linear probing (Knuth, "The Art of Computer Programming", volume 3, §6.4) finds the id of a key.
 */

import { randomInt } from "node:crypto";

import { type Binary } from "../wire/binary.ts";
import { type ChangeLog, type LogPosition } from "./log.ts";

/** Ids are small integers. Those of removed keys are used again. */
export type KeyId = number;

/** Keys are divided into this many parts by their hashes, since a large hash table takes long to grow. A power of two. */
const PARTS = 64;
const PART_BITS = 6;
const FIRST_KEYS = 4;
/** A part has this many bytes for each key that fits into it: a sequence number, a hash, and two places in its table. */
const KEY_BYTES = 8 + 4 + 2 * 4;
/** Different in each process, so that clients cannot prepare keys with equal hashes. */
const SEED = randomInt(2 ** 32) | 0;

export class KeyTable {
  private readonly log: ChangeLog;
  private readonly parts: readonly Part[] = Array.from({ length: PARTS }, () => new Part());
  /** Memory used in bytes. */
  footprint: number = PARTS * FIRST_KEYS * KEY_BYTES;

  constructor(log: ChangeLog) {
    this.log = log;
  }

  find(key: Binary): KeyId | undefined {
    const hash = hashOf(key);
    const number = this.parts[hash % PARTS]!.find(hash, key, this.log);
    return number < 0 ? undefined : number * PARTS + (hash % PARTS);
  }

  /** Compares a key of the table with another one: negative, 0 or positive. */
  compare(id: KeyId, key: Binary): number {
    return this.log.compareKey(this.parts[id % PARTS]!.newest[id >>> PART_BITS]!, key);
  }

  /** The newest change of a key, deletions included. */
  newestOf(id: KeyId): LogPosition {
    return this.log.at(this.parts[id % PARTS]!.newest[id >>> PART_BITS]!);
  }

  /** Adds a key that is not in the table, with the sequence number of its newest change. */
  add(key: Binary, sequence: number): KeyId {
    const hash = hashOf(key);
    const part = this.parts[hash % PARTS]!;
    const capacity = part.newest.length;
    const number = part.add(hash, sequence);
    this.footprint += (part.newest.length - capacity) * KEY_BYTES;
    return number * PARTS + (hash % PARTS);
  }

  update(id: KeyId, sequence: number): void {
    this.parts[id % PARTS]!.newest[id >>> PART_BITS] = sequence;
  }

  remove(id: KeyId): void {
    this.parts[id % PARTS]!.remove(id >>> PART_BITS);
  }
}

/** Keys with the same low bits in their hashes. They are numbered from 0. */
class Part {
  /** Sequence number of the newest change, by number of the key. */
  newest: Float64Array = new Float64Array(FIRST_KEYS);
  /** Hash of the key without the low bits, by number of the key. */
  private hashes: Uint32Array = new Uint32Array(FIRST_KEYS);
  /** The hash table, at most half full: one more than the number of a key, or 0. Its length is a power of two. */
  private table: Uint32Array = new Uint32Array(2 * FIRST_KEYS);
  /** How many numbers were ever in use at the same time. */
  private used = 0;
  private readonly free: number[] = [];

  /** The number of a key, or -1. */
  find(hash: number, key: Binary, log: ChangeLog): number {
    const { table, hashes } = this;
    const mask = table.length - 1;
    const rest = hash >>> PART_BITS;
    for (let at = rest & mask; table[at] !== 0; at = (at + 1) & mask) {
      const number = table[at]! - 1;
      if (hashes[number] === rest && log.compareKey(this.newest[number]!, key) === 0) return number;
    }
    return -1;
  }

  add(hash: number, sequence: number): number {
    const number = this.free.pop() ?? this.nextNumber();
    this.newest[number] = sequence;
    this.hashes[number] = hash >>> PART_BITS;
    this.enter(number);
    return number;
  }

  remove(number: number): void {
    const { table, hashes } = this;
    const mask = table.length - 1;
    let gap = hashes[number]! & mask;
    while (table[gap] !== number + 1) gap = (gap + 1) & mask;
    // Later keys move up, unless that would put them before the place of their hash.
    for (let at = (gap + 1) & mask; table[at] !== 0; at = (at + 1) & mask) {
      const distance = (at - hashes[table[at]! - 1]!) & mask;
      if (distance < ((at - gap) & mask)) continue;
      table[gap] = table[at]!;
      gap = at;
    }
    table[gap] = 0;
    this.free.push(number);
  }

  private enter(number: number): void {
    const { table } = this;
    const mask = table.length - 1;
    let at = this.hashes[number]! & mask;
    while (table[at] !== 0) at = (at + 1) & mask;
    table[at] = number + 1;
  }

  private nextNumber(): number {
    const { newest, hashes, used } = this;
    this.used++;
    if (used < newest.length) return used;
    this.newest = new Float64Array(2 * used);
    this.newest.set(newest);
    this.hashes = new Uint32Array(2 * used);
    this.hashes.set(hashes);
    this.table = new Uint32Array(4 * used);
    for (let number = 0; number < used; number++) this.enter(number);
    return used;
  }
}

/** FNV-1a with a seed, and a last step that lets all characters change the low bits. 31 bits, so that V8 keeps it an integer. */
function hashOf(key: Binary): number {
  let hash = SEED;
  for (let at = 0; at < key.length; at++) {
    hash = Math.imul(hash ^ key.charCodeAt(at), 0x01000193);
  }
  hash = Math.imul(hash ^ (hash >>> 15), 0x85ebca6b);
  return (hash ^ (hash >>> 13)) & 0x7fff_ffff;
}
