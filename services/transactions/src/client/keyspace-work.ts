/**
 * The work of a transaction in a key space, with optimistic concurrency control: reads are recorded with their
 * revisions, and writes are buffered until the commit, which fails if a key that was read has changed.
 */

import { isUint8Array } from "node:util/types";

import { type CallOptions, checkCall } from "@quorate/calls";
import { checkOptionNames, shownValue } from "@quorate/kernel";

import type { KeyRange } from "../participants/keyspace.ts";
import { waitAndStop } from "../time.ts";
import { ended } from "./aborted.ts";
import type { KeyAnswer, KeyWorkRequest } from "./ledger-client.ts";

/** Reads keys of a key space. The signal stops the retries. */
export type ReadKeys = (keyspace: string, range: KeyRange, signal?: AbortSignal) => Promise<KeyAnswer>;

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

export interface KeyspacePutOptions {
  /** The key is deleted when this lease expires or is revoked. Use the id that `etcdctl lease grant` prints. */
  readonly lease?: string;
}

export class KeyspaceWork {
  private readonly readRange: (range: KeyRange, signal?: AbortSignal) => Promise<KeyAnswer>;
  /** The reads so far, indexed by their key or prefix. */
  private readonly reads = { keys: new Map<string, Read>(), prefixes: new Map<string, Read>() };
  private readonly writes = new Map<string, Write>();
  private isClosed = false;

  /** @internal */
  constructor(readRange: (range: KeyRange, signal?: AbortSignal) => Promise<KeyAnswer>) {
    this.readRange = readRange;
  }

  /**
   * Reads a key, or `undefined` if it does not exist. The transaction sees its own writes.
   * @param options - They can end the wait before the run's own `timeoutMs` and `signal` do.
   * @throws QuorateError `refused` if the key space rejects the read, `unavailable` if no node answers in time, or
   *   `cancelled`. Nothing is written before the commit.
   * @example
   * const item = (await keys.get("orders/7"))?.toString();
   */
  async get(key: string, options: CallOptions = {}): Promise<Buffer | undefined> {
    checkKey(key);
    checkCall(options);
    const write = this.writes.get(key);
    if (write !== undefined) return write.value;
    return (await this.read(this.reads.keys, { key, isPrefix: false }, options)).values.get(key);
  }

  /**
   * Reads all keys that begin with `prefix`, sorted by key. The transaction sees its own writes.
   * @param options - They can end the wait before the run's own `timeoutMs` and `signal` do.
   * @throws QuorateError `refused` if the key space rejects the read, `unavailable` if no node answers in time, or
   *   `cancelled`. Nothing is written before the commit.
   * @example
   * for (const [key, value] of await keys.list("orders/")) console.log(key, value.toString());
   */
  async list(prefix: string, options: CallOptions = {}): Promise<ReadonlyMap<string, Buffer>> {
    checkKey(prefix);
    checkCall(options);
    const { values } = await this.read(this.reads.prefixes, { key: prefix, isPrefix: true }, options);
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
   * @throws QuorateError `refused` if the transaction has ended. The write is only buffered here; `run` reports whether it was committed.
   * @example
   * await keys.put("orders/7", "lamp");
   */
  async put(key: string, value: string | Uint8Array, options: KeyspacePutOptions = {}): Promise<void> {
    checkOptionNames(options, { lease: true });
    const { lease = "" } = options;
    if (typeof lease !== "string") throw new TypeError(`lease is ${shownValue(lease)}, but must be a string`);
    if (typeof value !== "string" && !isUint8Array(value)) {
      throw new TypeError(`the value is ${shownValue(value)}, but must be a string or a Uint8Array`);
    }
    this.write(key, { value: Buffer.from(value), lease });
  }

  /**
   * Deletes a key when the transaction commits.
   * @throws QuorateError `refused` if the transaction has ended. The write is only buffered here; `run` reports whether it was committed.
   * @example
   * await keys.delete("orders/7");
   */
  async delete(key: string): Promise<void> {
    this.write(key, { value: undefined, lease: "" });
  }

  /**
   * Called by the client when the work is over. Later writes are rejected, because they would be lost.
   * @internal
   */
  close(): void {
    this.isClosed = true;
  }

  /** @internal */
  get isEmpty(): boolean {
    return this.writes.size + this.reads.keys.size + this.reads.prefixes.size === 0;
  }

  /**
   * The recorded reads and buffered writes, in the form that the commit request carries.
   * @internal
   */
  get request(): KeyWorkRequest {
    const reads = [...this.reads.keys.values(), ...this.reads.prefixes.values()];
    return {
      reads: reads.map(({ range: { key, isPrefix }, revision }) => ({ key, isPrefix, revision })),
      writes: Array.from(this.writes, ([key, { value, lease }]) => {
        return value === undefined ? { key } : { key, value: value.toString("base64"), lease };
      }),
    };
  }

  private write(key: string, write: Write): void {
    checkKey(key);
    if (this.isClosed) throw ended();
    this.writes.set(key, write);
  }

  /** Reads each range once and returns the same result afterwards. */
  private async read(known: Map<string, Read>, range: KeyRange, options: CallOptions): Promise<Read> {
    const before = known.get(range.key);
    if (before !== undefined) return before;
    const hasLimit = options.signal !== undefined || options.timeoutMs !== undefined;
    const { revision, kvs } = await (hasLimit
      ? waitAndStop((signal) => this.readRange(range, signal), options, "the key space did not answer")
      : this.readRange(range));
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

function checkKey(key: unknown): void {
  if (typeof key !== "string") throw new TypeError(`the key is ${shownValue(key)}, but must be a string`);
}
