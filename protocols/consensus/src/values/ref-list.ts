/** A set of references in ascending order, in eight bytes each. */

import type { ValueRef } from "./value-disk.ts";

export class RefList {
  /**
   * The references in ascending order. A deleted one is negated in place, and the array is compacted once more than
   * half are deleted.
   */
  private refs: number[] = [];
  private deleted = 0;

  get size(): number {
    return this.refs.length - this.deleted;
  }

  /** Adds a reference that is higher than all others. */
  push(ref: ValueRef): void {
    this.refs.push(ref);
  }

  has(ref: ValueRef): boolean {
    return this.refs[this.indexAfter(ref - 1)] === ref;
  }

  /** Removes a reference. Returns whether the set contained it. */
  delete(ref: ValueRef): boolean {
    const index = this.indexAfter(ref - 1);
    if (this.refs[index] !== ref) return false;
    this.refs[index] = -ref;
    if (2 * ++this.deleted <= this.refs.length) return true;
    this.refs = this.refs.filter((each) => each > 0);
    this.deleted = 0;
    return true;
  }

  /** Returns up to `limit` of the references above `ref`, lowest first. */
  after(ref: ValueRef, limit: number): ValueRef[] {
    const { refs } = this;
    const found: ValueRef[] = [];
    for (let index = this.indexAfter(ref); index < refs.length && found.length < limit; index++) {
      if (refs[index]! > 0) found.push(refs[index]!);
    }
    return found;
  }

  copy(): RefList {
    const copy = new RefList();
    copy.refs = this.refs.slice();
    copy.deleted = this.deleted;
    return copy;
  }

  private indexAfter(ref: ValueRef): number {
    const { refs } = this;
    let [low, high] = [0, refs.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (Math.abs(refs[middle]!) <= ref) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
