/**
 * Stores access control lists under numbers. Nodes with equal lists share one entry, which is reference-counted and
 * removed with its last node.
 */

import { crc32 } from "node:zlib";

import { type Acl, aclKey, OPEN_ACL } from "./acl.ts";

interface SharedAcl {
  readonly acl: Acl;
  readonly number: number;
  readonly checksum: number;
  nodes: number;
}

/** Approximate memory that a list and each of its entries take, not counting their text. */
const LIST_BYTES = 400;
const ENTRY_BYTES = 150;

export class AclTable {
  /** Approximate memory of all lists. */
  bytes = 0;
  /** The stored lists by their text. The open list is not stored: it has number 0 and no reference count. */
  private readonly numbers = new Map<string, SharedAcl>();
  private readonly lists = new Map<number, SharedAcl>();
  private last = 0;

  /** Returns the number of a list and adds a reference. */
  retain(acl: Acl): number {
    if (acl === OPEN_ACL) return 0;
    const key = aclKey(acl);
    if (key === OPEN_KEY) return 0;
    let shared = this.numbers.get(key);
    if (shared === undefined) {
      shared = { acl, number: ++this.last, checksum: crc32(key), nodes: 0 };
      this.bytes += bytesOf(acl, key);
      this.numbers.set(key, shared);
      this.lists.set(shared.number, shared);
    }
    shared.nodes++;
    return shared.number;
  }

  /** Removes a reference to a list. */
  release(number: number): void {
    const shared = this.lists.get(number);
    if (shared === undefined || --shared.nodes > 0) return;
    this.lists.delete(number);
    const key = aclKey(shared.acl);
    this.numbers.delete(key);
    this.bytes -= bytesOf(shared.acl, key);
  }

  /**
   * Returns the checksum of the access control list with this number. The checksum is the same on every replica,
   * whereas the number may differ.
   */
  checksumAt(number: number): number {
    if (number === 0) return 0;
    return this.lists.get(number)?.checksum ?? 0;
  }

  at(number: number): Acl {
    if (number === 0) return OPEN_ACL;
    return this.lists.get(number)?.acl ?? OPEN_ACL;
  }
}

const OPEN_KEY = aclKey(OPEN_ACL);

/**
 * Estimates a list's memory. Its text is stored twice, in the entries and in the key, with up to two bytes per
 * character.
 */
function bytesOf(acl: Acl, key: string): number {
  return LIST_BYTES + acl.length * ENTRY_BYTES + 4 * key.length;
}
