/** A key-value store, which is all the persistence that a chain needs. */

/** The new value of a key; undefined deletes it. */
export type Change = readonly [key: string, value: Uint8Array | undefined];

/** A range of at most `limit` keys, from `gte` on and before `lt`. The names are those of LevelDB's options. */
export interface KeyRange {
  readonly gte: string;
  readonly lt: string;
  readonly limit: number;
}

export interface Store {
  get(key: string): Promise<Uint8Array | undefined>;
  /** Returns the first keys of a range, in ascending order. */
  keys(range: KeyRange): Promise<readonly string[]>;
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
