/** What a driver provides to keep large values outside of memory: `lmdb` in a node, and a model in the simulator. */

/** Names a value within its state: a positive integer below 2^53. Later values have higher ones. */
export type ValueRef = number;

/** A value is missing, cannot be read, or has a wrong checksum. */
export class ValueLost extends Error {
  override readonly name = "ValueLost";
  /** The value, if the state still contains it. */
  readonly ref: ValueRef | undefined;
  /**
   * Present while the replica is fetching the value from other members. It calls `retry` once, when the value has arrived or
   * no member has had a copy. In the second case the next read throws an error without this function. `retry` must not throw.
   */
  readonly whenFetched: ((retry: () => void) => void) | undefined;

  constructor(
    message: string,
    options: ErrorOptions & Partial<Pick<ValueLost, "ref" | "whenFetched">> = {},
  ) {
    super(message, options);
    this.ref = options.ref;
    this.whenFetched = options.whenFetched;
  }

  /** The bundle of `quorate recover` has a copy of this class, and the state machines that it loads have another. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return value instanceof Error && value.name === "ValueLost";
  }

  /** Whether all members were asked for the value in vain, so that a retry is unlikely to help. */
  get isFinal(): boolean {
    return this.ref !== undefined && this.whenFetched === undefined;
  }
}

export interface ValueSizes {
  /** Values in buffers and in the cache; all values if there is no disk. */
  readonly memoryBytes: number;
  /** The size of the file. */
  readonly diskBytes: number;
  /** The same without the free space in it. */
  readonly usedBytes: number;
}

/** The files of one replica. Each state that has values has one. */
export interface ValueDisk {
  /** An empty file, with a name that no other has had. Undefined if this node must keep its values in memory. */
  create(): ValueFile | undefined;
  /** A file of an earlier run; empty if it is missing. Throws if this node cannot read such files. */
  open(name: string): ValueFile;
  /** Removes the files that were neither created nor opened in this run. */
  removeOthers(): void;
}

/** Writes in the background. A crash loses any of the writes and deletions that are not durable yet. */
export interface ValueFile {
  /** Letters and digits. */
  readonly name: string;
  /** The highest reference in the file when it was opened; 0 if there was none. */
  readonly lastRef: ValueRef;
  /** Whether writers must wait, since many bytes are not on the disk yet. */
  readonly isFull: boolean;
  /** The arguments of {@link delete} that are not durable yet, oldest first. */
  readonly undeleted: readonly (readonly ValueRef[])[];
  /** Adds a copy of `bytes`, which can be read at once. `ref` is higher than all earlier ones. */
  write(ref: ValueRef, bytes: Uint8Array): void;
  /** Writes a copy of `bytes` in place of a value that is damaged or missing. It can be read at once, and is durable soon. */
  replace(ref: ValueRef, bytes: Uint8Array): void;
  /** @throws ValueLost */
  read(ref: ValueRef): Uint8Array;
  /** As {@link read}, for one pass over many values: the bytes are valid only until the next call of any file, and not cached. */
  peek?(ref: ValueRef): Uint8Array;
  /** Loads values into memory without blocking. Undefined if there is nothing to wait for. Never rejects. */
  prefetch(refs: readonly ValueRef[]): Promise<void> | undefined;
  /** Whether all values up to `ref` are durable. If not, they will be soon. */
  sync(ref: ValueRef): boolean;
  /** Deletes values in bounded steps. Ignores missing ones. */
  delete(refs: readonly ValueRef[]): void;
  /** Returns the free space in the file to the file system, after all deletions. */
  defragment(): Promise<void> | undefined;
  /** Deletes the file. Its values are lost afterwards. */
  remove(): void;
  sizes(): ValueSizes;
}
