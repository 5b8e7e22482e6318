/** What a driver provides to keep large values outside of memory: `lmdb` in a node, and a model in the simulator. */

import { isError } from "@quorate/kernel";

/**
 * A reference to a large value within one state: a positive integer below 2^53. Later values have higher references.
 */
export type ValueRef = number;

/** A value is missing, cannot be read, or has a wrong checksum. */
export class ValueLost extends Error {
  override readonly name = "ValueLost";
  /** The lost value's reference, if the state still contains the value. */
  readonly ref: ValueRef | undefined;
  /**
   * Registers a `retry` callback. Present only while the replica is fetching the value from other members.
   *
   * `retry` is called once, when the value has arrived or no member had a copy. In the second case, the next read
   * throws an error without `whenFetched`. `retry` must not throw.
   */
  readonly whenFetched: ((retry: () => void) => void) | undefined;

  constructor(message: string, options: ErrorOptions & Partial<Pick<ValueLost, "ref" | "whenFetched">> = {}) {
    super(message, options);
    this.ref = options.ref;
    this.whenFetched = options.whenFetched;
  }

  /**
   * Makes `instanceof` work across copies of this class. The `quorate recover` bundle has one copy, and the state
   * machines that it loads have another.
   */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isError(value) && value.name === "ValueLost";
  }

  /** Whether the repair has failed, because no member had a copy of the value. A retry is then unlikely to help. */
  get isFinal(): boolean {
    return this.ref !== undefined && this.whenFetched === undefined;
  }
}

export interface ValueSizes {
  /** Bytes of values in write buffers and in the cache, or of all values if there is no disk. */
  readonly memoryBytes: number;
  /** The size of the file. */
  readonly diskBytes: number;
  /** The file's size without its free space. */
  readonly usedBytes: number;
}

/** The state to which a file of values belongs. */
export interface ValueOwner {
  /** Returns the references that the file must keep. A file that can no longer list its own content needs them. */
  keptRefs(): readonly ValueRef[];
}

/** What {@link ValueFile.scan} has found in one part of a file. */
export interface Scanned {
  /** The length of the part. It is 0 after the last one. */
  readonly bytes: number;
  /** Set if the device could not read some of the part. `isErased` says whether those blocks are readable again. */
  readonly unreadable?: { readonly path: string; readonly isErased: boolean };
}

/** One replica's value files. Each state that has large values has its own file. */
export interface ValueDisk {
  /**
   * Creates an empty file with a name that was never used before. Returns undefined if this node must keep its values
   * in memory.
   */
  create(owner: ValueOwner): ValueFile | undefined;
  /**
   * Opens a file that was written before the node's last restart, or an empty one if it is missing. Throws if this node
   * cannot read value files.
   */
  open(name: string, owner: ValueOwner): ValueFile;
  /** Removes the files that the node has neither created nor opened since it started. */
  removeOthers(): void;
}

/**
 * A file of large values. It writes in the background, so a crash may lose any writes and deletions that are not
 * durable yet.
 */
export interface ValueFile {
  /** The file's name, which consists of letters and digits. */
  readonly name: string;
  /** The highest reference in the file when it was opened; 0 if there was none. */
  readonly lastRef: ValueRef;
  /** Whether writers must wait, since many bytes are not on the disk yet. */
  readonly isFull: boolean;
  /**
   * The deletions that are not durable yet, oldest first. Each element is the argument of one call of {@link delete}.
   */
  readonly undeleted: readonly (readonly ValueRef[])[];
  /** Adds a copy of `bytes`, which can be read at once. `ref` is higher than all earlier ones. */
  write(ref: ValueRef, bytes: Uint8Array): void;
  /**
   * Writes a copy of `bytes` in place of a value that is damaged or missing. It can be read at once, and is durable
   * soon.
   */
  replace(ref: ValueRef, bytes: Uint8Array): void;
  /**
   * Returns a value's bytes.
   * @throws ValueLost if the value is missing or damaged.
   */
  read(ref: ValueRef): Uint8Array;
  /**
   * Like {@link read}, for scanning many values. The bytes are not cached, and are valid only until the next call on
   * any file.
   */
  peek?(ref: ValueRef): Uint8Array;
  /** Loads values into memory without blocking. Undefined if there is nothing to wait for. Never rejects. */
  prefetch(refs: readonly ValueRef[]): Promise<void> | undefined;
  /**
   * Reads the file's part at `offset` in a way that survives a read error of the device, which {@link read} may not.
   * @param mayErase - Whether to overwrite unreadable blocks. Their values then count as damaged.
   */
  scan?(offset: number, mayErase: boolean): Promise<Scanned>;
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
