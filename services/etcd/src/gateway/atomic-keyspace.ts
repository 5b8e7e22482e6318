/**
 * Makes the store a participant in atomic transactions (two-phase commit) across key spaces and databases. Every node
 * has its own instance of this class. A transaction that was prepared through one node can be committed or aborted
 * through any other.
 */

import { Slices } from "@quorate/consensus";
import { GroupCalls, type Outcome } from "@quorate/service";
import { type Group } from "@quorate/host";

import { prepareCommand, settleCommand } from "../state/commands.ts";
import { footprintOf } from "../state/prepared.ts";
import { type EtcdResult } from "../state/results.ts";
import { listOf, Selection } from "../state/selection.ts";
import { type EtcdStore } from "../state/store.ts";
import { type Binary, binaryOf, prefixEnd } from "../wire/binary.ts";
import type { RangeRequest } from "../wire/kv.ts";
import { readRange } from "../wire/kv-codecs.ts";

/** A key or prefix to read. Keys are strings here, and the store holds them as UTF-8. */
interface Range {
  readonly key: string;
  /** Whether `key` stands for all keys with this prefix. */
  readonly isPrefix: boolean;
}

type Values =
  | {
      /** The store's revision at the time of the read. */
      readonly revision: number;
      readonly kvs: readonly { readonly key: string; readonly value: Uint8Array }[];
    }
  /** The reason why the read was refused, for example because its result is too large. */
  | { readonly refused: string };

interface Work {
  readonly reads: readonly (Range & { readonly revision: number })[];
  readonly writes: readonly { readonly key: string; readonly value: Uint8Array | undefined; readonly lease: string }[];
}

const LOCK_MS = 5;
const LOCKED_READ_MS = 7000;
const READ_KEYS = 10_000;
const READ_BYTES = 8 << 20;
/** A transaction may read at most this many keys, summed over all its ranges. */
const CHECKED_KEYS = 100_000;
/**
 * Extra memory for prepared transactions that only delete or read keys, so that they still work when the store is full.
 */
const RESERVE_BYTES = 64 << 20;
const EVERYTHING = readRange(new Uint8Array(0), 0, 0);

export class AtomicKeyspace {
  private readonly store: EtcdStore;
  private readonly calls: GroupCalls<EtcdResult>;
  private readonly isFull: (addedBytes: number) => boolean;
  /** Estimated memory of the transactions that this node is preparing. */
  private pendingBytes = 0;

  /**
   * @param isFull - Tells whether the store would exceed its quota with these additional bytes. A full store prepares
   *   only transactions that add no data.
   */
  constructor(
    store: EtcdStore,
    group: Group<EtcdResult>,
    isFull: (addedBytes: number) => boolean,
    onError: (error: unknown) => void,
  ) {
    this.store = store;
    this.isFull = isFull;
    this.calls = new GroupCalls(group, { onError });
  }

  /**
   * Reads the latest values of a range, after waiting until no prepared transaction writes its keys.
   * @throws Error if the group has no quorum, or if a key stays locked for too long.
   */
  async read(range: Range): Promise<Values> {
    const request = { ...EVERYTHING, ...boundsOf(range), limit: READ_KEYS };
    const endMs = performance.now() + LOCKED_READ_MS;
    while (performance.now() < endMs) {
      await this.refresh();
      if (this.store.accounts.enabled)
        return { refused: "authentication is enabled in this key space, and transactions have no user" };
      if (!this.store.isLocked(request)) return this.valuesOf(request);
      await new Promise((resolve) => setTimeout(resolve, LOCK_MS));
    }
    throw new Error("a key is locked by a prepared transaction");
  }

  private valuesOf(request: RangeRequest): Values {
    const result = Slices.finish(Slices.begin(this.store.rangeInSteps(request)));
    if (result.type !== "range") return { refused: result.message };
    const { revision, kvs, more } = result;
    if (more || (kvs instanceof Selection && kvs.byteLength > READ_BYTES)) {
      return { refused: `a read can return at most ${READ_KEYS} keys and ${READ_BYTES >> 20} MiB` };
    }
    const text = (key: Binary): string => Buffer.from(key, "latin1").toString("utf8");
    return { revision, kvs: listOf(kvs).map(({ key, value }) => ({ key: text(key), value })) };
  }

  /**
   * Prepares a transaction: validates its reads, and locks its keys until {@link settle}.
   * @param attempt - Identifies the commit request. Work that one attempt has prepared is neither prepared nor
   *   committed by another attempt.
   */
  async prepare(
    tx: string,
    attempt: string,
    { reads, writes }: Work,
  ): Promise<"prepared" | "conflict" | "full" | "noLease" | "restricted" | "tooLarge" | "unknown"> {
    const usesReserve =
      writes.every(({ value }) => value === undefined) && this.store.preparedBytes + this.pendingBytes < RESERVE_BYTES;
    if (this.isFull(this.pendingBytes) && !usesReserve) return "full";
    // Limit the number of keys that the transaction has read. Every member validates them all at once, which blocks its
    // event loop.
    const keys = reads.reduce((sum, read) => sum + this.store.countOf(boundsOf(read)), 0);
    if (keys > CHECKED_KEYS) return "tooLarge";
    const work = {
      tx,
      attempt,
      reads: reads.map((read) => ({ ...boundsOf(read), revision: read.revision })),
      writes: writes.map((write) => ({ ...write, key: binaryOf(Buffer.from(write.key)) })),
    };
    const command = prepareCommand(work);
    const bytes = footprintOf(work);
    this.pendingBytes += bytes;
    const outcome = await this.execute(command);
    this.pendingBytes -= bytes;
    if (outcome.type !== "done") return "unknown";
    // The command can only fail because etcd's authentication is enabled. Clients of atomic transactions have no etcd
    // user, so they are then refused.
    if (outcome.result.type === "error") return "restricted";
    if (outcome.result.type !== "prepare") return "unknown";
    if (outcome.result.prepared) return "prepared";
    const isGone = (lease: string): boolean => lease !== "" && this.store.lease(lease) === undefined;
    return writes.some(({ lease }) => isGone(lease)) ? "noLease" : "conflict";
  }

  /**
   * Commits or aborts a prepared transaction. `attempt` identifies the commit request that succeeded.
   * @throws Error if the outcome of the command is unknown.
   */
  async settle(tx: string, outcome: "committed" | "aborted", attempt: string): Promise<void> {
    const committed = outcome === "committed" ? attempt : "";
    const { type } = await this.execute(settleCommand(tx, committed));
    if (type !== "done") throw new Error(`the end of ${tx} has an unknown outcome`);
  }

  /**
   * Returns the ids of the transactions that are prepared but not settled yet.
   * @throws Error if the group has no quorum.
   */
  async inDoubt(): Promise<readonly string[]> {
    await this.refresh();
    return this.store.prepared;
  }

  close(): void {
    this.calls.close();
  }

  private refresh(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.calls.read("linearizable", ({ type }) => {
        if (type === "done") resolve();
        else reject(new Error("the key space has no quorum"));
      });
    });
  }

  private execute(command: Uint8Array): Promise<Outcome<EtcdResult>> {
    return new Promise((resolve) => this.calls.execute(command, resolve));
  }
}

function boundsOf({ key, isPrefix }: Range): { readonly key: Binary; readonly rangeEnd: Binary } {
  const start = binaryOf(Buffer.from(key));
  // Keys cannot be empty, so an empty prefix starts at "\0", the first possible key.
  return isPrefix ? { key: start || "\0", rangeEnd: prefixEnd(start) } : { key: start, rangeEnd: "" };
}
