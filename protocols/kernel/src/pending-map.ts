/**
 * A map for entries that are added and deleted at a high rate, such as pending calls.
 *
 * When V8 rebuilds the table of a `Map`, the old table keeps its entries and refers to the new one. Once one table has
 * reached the old generation, this chain keeps all later tables and their deleted entries alive until the next full
 * collection. So the entries move to a new `Map` regularly, which ends the chain.
 */
export class PendingMap<K, V> {
  private entries: Map<K, V> = new Map();
  /** Number of calls of {@link set} since the entries last moved to a new `Map`. */
  private added = 0;

  get size(): number {
    return this.entries.size;
  }

  get(key: K): V | undefined {
    return this.entries.get(key);
  }

  has(key: K): boolean {
    return this.entries.has(key);
  }

  set(key: K, value: V): void {
    // Moving the entries to a new `Map` copies all of them. To keep the amortised cost constant, wait until the
    // additions since the last move exceed twice the map's size.
    if (++this.added > MIN_ADDED + 2 * this.entries.size) {
      this.entries = new Map(this.entries);
      this.added = 0;
    }
    this.entries.set(key, value);
  }

  delete(key: K): boolean {
    return this.entries.delete(key);
  }

  /** Returns a copy of the keys, in insertion order. */
  keys(): readonly K[] {
    return [...this.entries.keys()];
  }

  /** Returns a copy of the values, in insertion order. */
  values(): readonly V[] {
    return [...this.entries.values()];
  }
}

const MIN_ADDED = 256;
