/**
 * The store as a participant of atomic transactions across key spaces and databases. Every node has its own instance
 * for its replica. Each instance can end transactions that another one has prepared.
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

/** Keys are text here, and UTF-8 in the store. */
interface Range {
  readonly key: string;
  /** Whether it represents all keys with this prefix. */
  readonly isPrefix: boolean;
}

type Values =
  | {
      /** Of the store. */
      readonly revision: number;
      readonly kvs: readonly { readonly key: string; readonly value: Uint8Array }[];
    }
  /** Why the result is too large to be read. */
  | { readonly refused: string };

interface Work {
  readonly reads: readonly (Range & { readonly revision: number })[];
  readonly writes: readonly {
    readonly key: string;
    readonly value: Uint8Array | undefined;
    readonly lease: string;
  }[];
}

const LOCK_MS = 5;
const LOCKED_READ_MS = 7000;
const READ_KEYS = 10_000;
const READ_BYTES = 8 << 20;
/** Maximum number of keys in all ranges that a transaction has read. */
const CHECKED_KEYS = 100_000;
/** Memory for the transactions that delete or only read keys of a full store. */
const RESERVE_BYTES = 64 << 20;
const EVERYTHING = readRange(new Uint8Array(0), 0, 0);

export class AtomicKeyspace {
  private readonly store: EtcdStore;
  private readonly calls: GroupCalls<EtcdResult>;
  private readonly isFull: (addedBytes: number) => boolean;
  /** Estimated memory of the transactions that this node is preparing. */
  private pendingBytes = 0;

  /** @param isFull - Whether the store exceeds its quota with these further bytes: only deletions are prepared then. */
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

  /** The latest values, once no prepared transaction writes the keys. @throws Error without a quorum */
  async read(range: Range): Promise<Values> {
    const request = { ...EVERYTHING, ...boundsOf(range), limit: READ_KEYS };
    const endMs = performance.now() + LOCKED_READ_MS;
    while (performance.now() < endMs) {
      await this.refresh();
      if (this.store.accounts.enabled)
        return {
          refused: "authentication is enabled in this key space, and transactions have no user",
        };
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

  /** @param attempt - Names the request to commit: what one has prepared, another neither prepares nor commits. */
  async prepare(
    tx: string,
    attempt: string,
    { reads, writes }: Work,
  ): Promise<"prepared" | "conflict" | "full" | "noLease" | "restricted" | "tooLarge" | "unknown"> {
    const usesReserve =
      writes.every(({ value }) => value === undefined) &&
      this.store.preparedBytes + this.pendingBytes < RESERVE_BYTES;
    if (this.isFull(this.pendingBytes) && !usesReserve) return "full";
    // Every member examines all keys of these ranges in one step.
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
    // The only error of the command: clients of transactions have no users here.
    if (outcome.result.type === "error") return "restricted";
    if (outcome.result.type !== "prepare") return "unknown";
    if (outcome.result.prepared) return "prepared";
    const isGone = (lease: string): boolean =>
      lease !== "" && this.store.lease(lease) === undefined;
    return writes.some(({ lease }) => isGone(lease)) ? "noLease" : "conflict";
  }

  /** Ends a transaction; `attempt` is the one that has committed. @throws Error if that is uncertain */
  async settle(tx: string, outcome: "committed" | "aborted", attempt: string): Promise<void> {
    const committed = outcome === "committed" ? attempt : "";
    const { type } = await this.execute(settleCommand(tx, committed));
    if (type !== "done") throw new Error(`the end of ${tx} has an unknown outcome`);
  }

  /** Prepared transactions. @throws Error without a quorum */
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
  // No key is empty, so the first possible one begins the range of all keys.
  return isPrefix
    ? { key: start || "\0", rangeEnd: prefixEnd(start) }
    : { key: start, rangeEnd: "" };
}
