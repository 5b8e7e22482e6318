/** Sets of values by key. A key without values takes no memory. */

const NOTHING: ReadonlySet<never> = new Set();

export class MultiMap<K, V> {
  private readonly sets: Map<K, Set<V>> = new Map();

  /** The values of a key, in the order in which they were added. */
  get(key: K): ReadonlySet<V> {
    return this.sets.get(key) ?? NOTHING;
  }

  /** The keys with values. */
  keys(): Iterable<K> {
    return this.sets.keys();
  }

  add(key: K, value: V): void {
    const values = this.sets.get(key);
    if (values === undefined) this.sets.set(key, new Set([value]));
    else values.add(value);
  }

  delete(key: K, value: V): void {
    const values = this.sets.get(key);
    values?.delete(value);
    if (values?.size === 0) this.sets.delete(key);
  }

  clear(): void {
    this.sets.clear();
  }
}
