/**
 * The work of a transaction in a key space, with optimistic concurrency control: reads are recorded with their
 * revisions, and writes are buffered until the commit, which fails if a key that was read has changed.
 */

import type { KeyRange } from "../participants/keyspace.ts";
import type { KeyAnswer, KeyWorkRequest } from "./ledger-client.ts";

/** Reads keys of a key space. */
export type ReadKeys = (keyspace: string, range: KeyRange) => Promise<KeyAnswer>;

interface Read {
  readonly range: KeyRange;
  readonly revision: number;
  readonly values: ReadonlyMap<string, Buffer>;
}

interface Write {
  /** The new value, or undefined to delete the key. */
  readonly value: Buffer | undefined;
  readonly lease: string;
}

export interface PutOptions {
  /** The key is deleted when this lease expires or is revoked. Use the id that `etcdctl lease grant` prints. */
  readonly lease?: string;
}

export class KeyspaceWork {
  private readonly readRange: (range: KeyRange) => Promise<KeyAnswer>;
  /** The reads so far, indexed by their key or prefix. */
  private readonly reads = { keys: new Map<string, Read>(), prefixes: new Map<string, Read>() };
  private readonly writes = new Map<string, Write>();
  private isClosed = false;

  /** @internal */
  constructor(readRange: (range: KeyRange) => Promise<KeyAnswer>) {
    this.readRange = readRange;
  }

  /**
   * Reads a key, or `undefined` if it does not exist. The transaction sees its own writes.
   * @throws QuorateError `refused` if the key space rejects the read, or another error if no node answers in time. Nothing is
   *   written before the commit.
   * @example
   * const item = (await keys.get("orders/7"))?.toString();
   */
  async get(key: string): Promise<Buffer | undefined> {
    const write = this.writes.get(key);
    if (write !== undefined) return write.value;
    return (await this.read(this.reads.keys, { key, isPrefix: false })).values.get(key);
  }

  /**
   * Reads all keys that begin with `prefix`, sorted by key. The transaction sees its own writes.
   * @throws QuorateError `refused` if the key space rejects the read, or another error if no node answers in time. Nothing is
   *   written before the commit.
   * @example
   * for (const [key, value] of await keys.list("orders/")) console.log(key, value.toString());
   */
  async list(prefix: string): Promise<ReadonlyMap<string, Buffer>> {
    const { values } = await this.read(this.reads.prefixes, { key: prefix, isPrefix: true });
    const all = new Map(values);
    for (const [key, { value }] of this.writes) {
      if (!key.startsWith(prefix)) continue;
      if (value === undefined) all.delete(key);
      else all.set(key, value);
    }
    return new Map([...all].toSorted(([a], [b]) => Buffer.compare(Buffer.from(a), Buffer.from(b))));
  }

  /**
   * Sets a key when the transaction commits.
   * @throws Error if the transaction has ended. The write is only buffered here; `run` reports whether it was committed.
   * @example
   * await keys.put("orders/7", "lamp");
   */
  put(key: string, value: string | Uint8Array, { lease = "" }: PutOptions = {}): Promise<void> {
    return this.write(key, { value: Buffer.from(value), lease });
  }

  /**
   * Deletes a key when the transaction commits.
   * @throws Error if the transaction has ended. The write is only buffered here; `run` reports whether it was committed.
   * @example
   * await keys.delete("orders/7");
   */
  delete(key: string): Promise<void> {
    return this.write(key, { value: undefined, lease: "" });
  }

  /**
   * Called by the client when the work is over. Later writes are rejected, because they would be lost.
   * @internal
   */
  close(): void {
    this.isClosed = true;
  }

  get isEmpty(): boolean {
    return this.writes.size + this.reads.keys.size + this.reads.prefixes.size === 0;
  }

  /** The recorded reads and buffered writes, in the form that the commit request carries. */
  get request(): KeyWorkRequest {
    const reads = [...this.reads.keys.values(), ...this.reads.prefixes.values()];
    return {
      reads: reads.map(({ range: { key, isPrefix }, revision }) => ({ key, isPrefix, revision })),
      writes: Array.from(this.writes, ([key, { value, lease }]) => {
        return value === undefined ? { key } : { key, value: value.toString("base64"), lease };
      }),
    };
  }

  private write(key: string, write: Write): Promise<void> {
    if (this.isClosed) return Promise.reject(new Error("the transaction has ended"));
    this.writes.set(key, write);
    return Promise.resolve();
  }

  /** Reads each range once and returns the same result afterwards. */
  private async read(known: Map<string, Read>, range: KeyRange): Promise<Read> {
    const before = known.get(range.key);
    if (before !== undefined) return before;
    const { revision, kvs } = await this.readRange(range);
    // A concurrent read of the same range may have finished first. Keep its result, because the commit validates only
    // one revision for each range.
    const first = known.get(range.key);
    if (first !== undefined) return first;
    const values = new Map(kvs.map(({ key, value }) => [key, Buffer.from(value, "base64")]));
    const read = { range, revision, values };
    known.set(range.key, read);
    return read;
  }
}
