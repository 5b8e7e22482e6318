/**
 * The key table, which finds the newest change of a key. It gives each key an id, and stores that change's sequence
 * number under the id. The key's bytes are only in the log. The table consists of typed arrays, because an object and a
 * `Map` entry for each key would take six times the memory and slow down the garbage collector.
 *
 * A hash table with linear probing (Knuth, "The Art of Computer Programming", volume 3, §6.4) finds the id of a key.
 */

import { randomInt } from "node:crypto";

import { type Binary } from "../wire/binary.ts";
import { type ChangeLog, type LogPosition } from "./log.ts";

/** A key's id, which is a small integer. The ids of removed keys are reused. */
export type KeyId = number;

/**
 * The keys are divided by hash into this many separate tables, since growing one large table would pause the node for
 * long. It must be a power of two.
 */
const PARTS = 64;
const PART_BITS = 6;
const FIRST_KEYS = 4;
/** Memory for each key that a hash table has room for, in bytes: a sequence number, a hash, and two slots. */
const KEY_BYTES = 8 + 4 + 2 * 4;
/** The hash's salt differs in each process, so that clients cannot prepare keys with colliding hashes. */
const SALT = randomInt(2 ** 32) | 0;

export class KeyTable {
  private readonly log: ChangeLog;
  private readonly parts: readonly Part[] = Array.from({ length: PARTS }, () => new Part());
  /** Memory that the table uses, in bytes. */
  footprint: number = PARTS * FIRST_KEYS * KEY_BYTES;

  constructor(log: ChangeLog) {
    this.log = log;
  }

  find(key: Binary): KeyId | undefined {
    const hash = hashOf(key);
    const number = this.parts[hash % PARTS]!.find(hash, key, this.log);
    return number < 0 ? undefined : number * PARTS + (hash % PARTS);
  }

  /** Compares the key with this id to `key`, and returns a negative number, 0 or a positive number. */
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

/** One of the hash tables. It holds the keys whose hashes have the same low bits, and numbers them from 0. */
class Part {
  /** Sequence number of each key's newest change, indexed by the key's number. */
  newest: Float64Array = new Float64Array(FIRST_KEYS);
  /** Each key's hash without the low bits, indexed by the key's number. */
  private hashes: Uint32Array = new Uint32Array(FIRST_KEYS);
  /**
   * The hash table's slots. Each holds a key's number plus one, or 0 if it is empty. The table is at most half full,
   * and its length is a power of two.
   */
  private table: Uint32Array = new Uint32Array(2 * FIRST_KEYS);
  /** How many key numbers have been handed out so far, including those that are free again. */
  private used = 0;
  private readonly free: number[] = [];

  /** Returns the key's number, or -1 if the key is not in this part. */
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
    // Close the gap by shifting later entries back, except those that would land before their home slot.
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

/**
 * Hashes a key with salted FNV-1a, followed by a mixing step so that every character affects the low bits. The result
 * has 31 bits, so that V8 keeps it an integer.
 */
function hashOf(key: Binary): number {
  let hash = SALT;
  for (let at = 0; at < key.length; at++) {
    hash = Math.imul(hash ^ key.charCodeAt(at), 0x01000193);
  }
  hash = Math.imul(hash ^ (hash >>> 15), 0x85ebca6b);
  return (hash ^ (hash >>> 13)) & 0x7fff_ffff;
}
