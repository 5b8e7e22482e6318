/**
 * The store behind `memory://NAME`, which all clients of one process share. It answers without a timer or a socket, so
 * it works while a test's clock stands still. Its leases use real time, so a test that skips an hour loses no lock.
 */

import { closed, detached } from "@quorate/calls";
import { holdersIn } from "@quorate/kernel/lock-queue";

import type { ClusterMember, Committed } from "../backend.ts";
import {
  type AnswerOf,
  BROKEN_HINT,
  type Hex,
  isIn,
  KEYS_HINT,
  type NewEntry,
  type Operation,
  type Operations,
  type Page,
  type QueueAnswer,
  type QueueRequest,
  type Range,
  type Read,
  type RequestOf,
  type Row,
  type Store,
  type StoreCommit,
  type StoreOptions,
  type SyncAnswer,
  type SyncRequest,
} from "./store.ts";

interface Lease {
  readonly ttlMs: number;
  /** When the lease expires, on the clock of `performance.now`. */
  expires: number;
}

type Entry = NewEntry & Lease & { readonly token: number };

/** How many revisions the history keeps. */
const HISTORY = 10_000;
/**
 * After this many calls in one turn of the event loop, the next call waits for a new turn. A loop of calls would
 * otherwise starve all timers.
 */
const CALLS_PER_TURN = 1000;
/** The stores are global, because a framework may load several copies of this package into one process. */
const STORES: unique symbol = Symbol.for("quorate.memoryStores");
const globals: object & { [STORES]?: Map<string, Memory> } = globalThis;

export class MemoryStore implements Store {
  readonly members: readonly ClusterMember[];
  readonly isListening = true;
  private readonly memory: Memory;
  private isClosed = false;
  private callsInTurn = 0;
  private nextTurn: Promise<unknown> | undefined;

  constructor(name: string) {
    const stores = (globals[STORES] ??= new Map<string, Memory>());
    this.memory = stores.get(name) ?? new Memory();
    stores.set(name, this.memory);
    this.members = [{ name, urls: [`memory://${name}`] }];
  }

  async call<Name extends Operation>(
    name: Name,
    request: RequestOf<Name>,
    { limit, onSend }: StoreOptions,
  ): Promise<AnswerOf<Name>> {
    if (this.callsInTurn++ === 0)
      this.nextTurn = new Promise((resolve) => setImmediate(() => resolve((this.callsInTurn = 0))));
    // A test may be advancing fake timers. This timer keeps them from skipping ahead while our callers wait.
    if (this.callsInTurn === CALLS_PER_TURN) globalThis.setTimeout(() => {}, 0);
    if (this.callsInTurn > CALLS_PER_TURN) await this.nextTurn;
    const send = async (): Promise<AnswerOf<Name>> => {
      if (this.isClosed) throw closed();
      onSend?.();
      this.memory.expireKeys();
      // The casts are safe because the request and the answer belong to the same operation.
      return this.memory[name](request as never) as AnswerOf<Name>;
    };
    return limit === undefined ? send() : limit.attempt(name === "commit" || name === "break", send);
  }

  listen(onHint: (hint?: string) => void): void {
    this.memory.listeners.set(this, onHint);
    onHint();
  }

  close(): void {
    this.isClosed = true;
    this.memory.listeners.delete(this);
  }
}

class Memory implements Operations {
  readonly listeners = new Map<Store, (hint: string) => void>();
  private revision = 0;
  private token = 0;
  private readonly keys = new Map<Hex, { readonly row: Row; readonly owner: string | undefined }>();
  /**
   * The changes of each recent revision, with the rows that they have replaced. The last item belongs to the current
   * revision.
   */
  private readonly history: { readonly row: Row; readonly old: Row | undefined }[][] = [];
  private readonly keyLeases = new Map<string, Lease>();
  private readonly entries = new Map<string, Entry>();
  private readonly queues = new Map<Hex, Entry[]>();

  reads(reads: readonly Read[]): AnswerOf<"reads"> {
    return reads.map((read) =>
      read.type === "keys" ? this.read(read, read.revision) : this.changes(read, read.after),
    );
  }

  private read(range: Range, revision = this.revision): Page | "compacted" {
    const replaced = this.since(revision)?.flatMap(({ old }) =>
      old !== undefined && isIn(range, old[0]) ? [old] : [],
    );
    if (replaced === undefined) return "compacted";
    const rows = [...this.rowsIn(range), ...replaced].filter((row) => row[2] <= revision);
    return { revision, rows: rows.toSorted(byKey), next: null };
  }

  private changes(range: Range, after = this.revision): Page | "compacted" {
    const rows = this.since(after)?.flatMap(({ row }) => (isIn(range, row[0]) ? [row] : []));
    return rows === undefined ? "compacted" : { revision: this.revision, rows, next: null };
  }

  /**
   * Returns no list of changed keys, so every watch reads its own changes. Such a list saves queries, which cost
   * nothing in memory.
   */
  touched(): AnswerOf<"touched"> {
    return { revision: this.revision, keys: null };
  }

  commit(commits: readonly StoreCommit[]): readonly Committed[] {
    return commits.map((commit) => this.apply(commit));
  }

  lease({ ttlMs }: RequestOf<"lease">): string {
    const id = String(++this.token);
    this.keyLeases.set(id, { ttlMs, expires: performance.now() + ttlMs });
    return id;
  }

  revoke({ id }: RequestOf<"revoke">): null {
    this.keyLeases.delete(id);
    this.write([...this.keys].filter(([, { owner }]) => owner === id).map(([key]) => [key, null]));
    return null;
  }

  sync(request: SyncRequest): SyncAnswer {
    const queues = Object.fromEntries(request.queues.map((queue) => [queue.name, this.serve(queue)]));
    const lost = request.renew.filter((id) => {
      const lease = this.valid(id);
      if (lease !== undefined) lease.expires = performance.now() + lease.ttlMs;
      return lease === undefined;
    });
    const dueMs = untilFirst(Array.from(this.keyLeases.values(), ({ expires }) => expires));
    return { queues, lost, keys: request.isWatching ? { revision: this.revision, dueMs } : null };
  }

  locks(names: Range): AnswerOf<"locks"> {
    return [...this.queues.keys()]
      .filter((name) => isIn(names, name))
      .flatMap((name) =>
        this.queueOf(name).map((entry) => Object.assign({ name, isBroken: !this.valid(entry.id) }, entry)),
      );
  }

  break({ name }: RequestOf<"break">): number {
    const holders = holdersIn(this.queueOf(name)).filter(({ id }) => this.valid(id));
    for (const holder of holders) holder.expires = performance.now();
    this.hint(BROKEN_HINT);
    return holders.length;
  }

  expireKeys(): void {
    for (const id of this.keyLeases.keys()) if (this.valid(id) === undefined) this.revoke({ id });
  }

  private apply({ changes, conditions, holders, owner }: StoreCommit): Committed {
    if ([...holders, owner].some((id) => id !== undefined && this.valid(id) === undefined)) return { type: "lost" };
    if (conditions.some(({ key, revision }) => (this.keys.get(key)?.row[2] ?? 0) !== revision))
      return { type: "conflict" };
    const writes = changes.flatMap((change): (readonly [Hex, Hex | null])[] =>
      "key" in change ? [[change.key, change.value]] : this.rowsIn(change).map(([key]) => [key, null]),
    );
    this.write(writes, owner);
    return { type: "committed", revision: this.revision, deleted: writes.filter(([, value]) => value === null).length };
  }

  /** There is nothing to cancel here, because every request is answered. */
  private serve({ name, leave, join }: QueueRequest): QueueAnswer {
    const left = leave.filter((id) => this.valid(id));
    for (const id of leave) this.entries.delete(id);
    const queue = this.queueOf(name);
    const tokens = join.map((wanted) => {
      const entry = { ...wanted, token: ++this.token, expires: performance.now() + wanted.ttlMs };
      if (entry.ifFree && !holdersIn([...queue, entry]).includes(entry)) return null;
      queue.push(entry);
      this.entries.set(entry.id, entry);
      return entry.token;
    });
    if (queue.length === 0) this.queues.delete(name);
    const holders = holdersIn(queue).flatMap(({ id }) => (this.valid(id) ? [id] : []));
    if (leave.length > 0) for (const id of holders) this.hint(id);
    return {
      left,
      tokens,
      holders,
      ahead: 0,
      dueMs: untilFirst(queue.map(({ expires, delayMs }) => expires + delayMs)),
    };
  }

  /** Returns a queue, after removing the entries that have left or whose time is over. */
  private queueOf(name: Hex): Entry[] {
    const now = performance.now();
    const before = this.queues.get(name) ?? [];
    for (const { id, expires, delayMs } of before) if (expires + delayMs <= now) this.entries.delete(id);
    const queue = before.filter(({ id }) => this.entries.has(id));
    this.queues.set(name, queue);
    return queue;
  }

  private valid(id: string): Lease | undefined {
    const lease = this.entries.get(id) ?? this.keyLeases.get(id);
    return lease !== undefined && lease.expires > performance.now() ? lease : undefined;
  }

  private rowsIn(range: Range): readonly Row[] {
    const isOneKey = range.to === `${range.from}00`;
    const keys = isOneKey ? [range.from] : [...this.keys.keys()].filter((key) => isIn(range, key)).toSorted();
    return keys.map((key) => this.keys.get(key)?.row).filter((row) => row !== undefined);
  }

  private since(revision: number): Memory["history"][number] | undefined {
    const first = this.history.length - (this.revision - revision);
    return first < 0 || revision > this.revision ? undefined : this.history.slice(first).flat();
  }

  private write(writes: readonly (readonly [Hex, Hex | null])[], owner?: string): void {
    if (writes.length === 0) return;
    this.revision++;
    const changes = writes.map(([key, value]) => {
      const change = { row: [key, value, this.revision] as const, old: this.keys.get(key)?.row };
      if (value === null) this.keys.delete(key);
      else this.keys.set(key, { row: change.row, owner });
      return change;
    });
    if (this.history.push(changes) > HISTORY) this.history.shift();
    this.hint(KEYS_HINT);
  }

  private hint(hint: string): void {
    for (const listener of this.listeners.values()) detached(() => queueMicrotask(() => listener(hint)));
  }
}

function byKey([a]: Row, [b]: Row): number {
  return a < b ? -1 : 1;
}

function untilFirst(times: readonly number[]): number | null {
  return times.length === 0 ? null : times.reduce((a, b) => Math.min(a, b)) - performance.now();
}
