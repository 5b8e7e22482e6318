/**
 * A list of things that are in progress, such as calls or timers. Each is listed only briefly. V8 keeps the outgrown
 * tables of a long-lived `Set` until a full garbage collection, and with them every transaction that has been in it. An
 * array does not.
 */
export class ActiveList<T> {
  private readonly entries: { readonly value: T; index: number }[] = [];

  get values(): readonly T[] {
    return this.entries.map(({ value }) => value);
  }

  /**
   * Adds a value, and returns a function that removes it. That function returns false if the value was removed before.
   */
  add(value: T): () => boolean {
    const { entries } = this;
    const entry = { value, index: entries.length };
    entries.push(entry);
    return () => {
      if (entries[entry.index] !== entry) return false;
      const last = entries.pop()!;
      if (last !== entry) entries[(last.index = entry.index)] = last;
      return true;
    };
  }
}
