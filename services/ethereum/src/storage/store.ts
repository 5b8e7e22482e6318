/** A key-value store, which is all the persistence that a chain needs. */

/** The new value of a key; undefined deletes it. */
export type Change = readonly [key: string, value: Uint8Array | undefined];

export interface Store {
  get(key: string): Promise<Uint8Array | undefined>;
  /** Returns up to `count` keys that follow `key`, in ascending order. */
  keysAfter(key: string, count: number): Promise<readonly string[]>;
  /** Applies the changes atomically, even if the process is killed. */
  write(changes: readonly Change[]): Promise<void>;
  /** Frees the space of the deleted keys that begin with `prefix`. Absent if a deletion frees it at once. */
  compact?(prefix: string): Promise<void>;
  close(): Promise<void>;
}

/**
 * Thrown when the disk cannot be read. It must not be taken as a verdict on the block that needed the data, which may
 * be valid.
 */
export class ReadFailure extends Error {
  override readonly name = "ReadFailure";
}

/**
 * Reads a key from the store.
 * @throws ReadFailure in place of any error from the store.
 */
export async function readFrom(store: Store, key: string): Promise<Uint8Array | undefined> {
  try {
    return await store.get(key);
  } catch (cause) {
    throw new ReadFailure("the data of the chain cannot be read", { cause });
  }
}

/** An in-memory store, for chains that need not outlive the process. */
export class MemoryStore implements Store {
  private readonly values = new Map<string, Uint8Array>();

  get(key: string): Promise<Uint8Array | undefined> {
    return Promise.resolve(this.values.get(key));
  }

  keysAfter(key: string, count: number): Promise<readonly string[]> {
    const later = [...this.values.keys()].filter((each) => each > key);
    return Promise.resolve(later.toSorted().slice(0, count));
  }

  write(changes: readonly Change[]): Promise<void> {
    for (const [key, value] of changes) {
      if (value === undefined) this.values.delete(key);
      else this.values.set(key, value);
    }
    return Promise.resolve();
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}
