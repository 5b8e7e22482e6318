/** A map of bounded size that keeps the entries that were added last. */
export class BoundedMap<K, V> {
  private readonly limit: number;
  private readonly values: Map<K, V> = new Map();

  constructor(limit: number) {
    this.limit = limit;
  }

  get size(): number {
    return this.values.size;
  }

  has(key: K): boolean {
    return this.values.has(key);
  }

  get(key: K): V | undefined {
    return this.values.get(key);
  }

  set(key: K, value: V): void {
    this.values.set(key, value);
    if (this.values.size <= this.limit) return;
    for (const oldest of this.values.keys()) {
      this.values.delete(oldest);
      return;
    }
  }
}
