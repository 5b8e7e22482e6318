/**
 * A replicated document that is compatible with Yjs. It holds named shared types, which are changed in transactions and
 * by merging updates from other replicas. The ordering algorithm, YATA, is in `integrate.ts`, and
 * docs/internals/tours/text-crdt.md follows an edit through the files.
 *
 * When a transaction ends, undo managers receive its changes, events are computed, deleted content is freed, items are
 * joined, and the update is encoded. The application's callbacks run only after all that, so they may change the
 * document or apply updates.
 */

import { checkFlag, checkOptionNames, checkWholeNumber, type OptionNames, refuseOptions } from "@quorate/kernel";

import { type Branch, UNOPENED } from "./branch.ts";
import { freeAll, freeAndJoin } from "./collect.ts";
import { type Savepoint, savepointOf, stage, type Staged, rollBack } from "../wire/decode.ts";
import { clocksOf, encodeChanges, encodeState, writeClocks, written } from "../wire/encode.ts";
import { type Span } from "./changes.ts";
import { contradicts } from "./duplicates.ts";
import { DocumentError } from "./errors.ts";
import { cleanUp, type UntidyTexts, untidyTexts } from "./clean-up.ts";
import { type Bytes, bytesOf, notAnUpdate } from "../wire/input.ts";
import { Listeners } from "./listeners.ts";
import { Pending } from "./pending.ts";
import { Store } from "./store.ts";
import type { ClientLog } from "./client-log.ts";
import { decodeClocks, mergeUpdates } from "../wire/updates.ts";

export interface DocOptions {
  /**
   * The client id, which identifies this replica among all that ever write to the document. It must be below 2^53, and
   * two replicas must never use it at the same time. After a crash, reuse it only if all its changes were stored. A
   * random 32-bit number is sufficient.
   */
  readonly client: number;
  /**
   * Whether deleted content is freed, as in Yjs. Set it to false to read earlier versions (see `history/snapshot.ts`).
   * Default: true.
   */
  readonly collects?: boolean;
  /**
   * Whether redundant format marks are deleted after each remote change, as in Yjs. These deletions count as this
   * replica's changes and are sent to others. With false, applying an update never causes further changes. Default:
   * true.
   */
  readonly cleansUp?: boolean;
  /** Maximum size of updates that wait for missing ones, in bytes. Default: 64 MiB. */
  readonly pendingBytes?: number;
}

/** A typed view of a shared type. Constructed by {@link Doc.root} and `Nested.as`, not by callers. */
export interface ViewClass<V extends object> {
  new (doc: Doc, branch: Branch): V;
  readonly kind: number;
}

/**
 * An internal observer, used by undo managers and views. It is called at the end of each transaction, before deleted
 * content is freed.
 */
export interface Tracker {
  onTransaction(origin: unknown, isLocal: boolean): void;
  /**
   * Called when an update has changed nothing, but its deletions cover content that was already deleted and is being
   * kept for undo. See `retention.ts`.
   */
  onErasedAgain?(spans: readonly Span[]): void;
}

/**
 * Called with the update of a transaction, to be applied at other replicas, and the origin of the change. `isLocal` is
 * false if the transaction only applied updates.
 */
export type UpdateListener = (update: Uint8Array, origin: unknown, isLocal: boolean) => void;

/** A saved document that is decoded lazily. Its text can be read before its structure is decoded. */
export interface StoredDoc {
  /** The text of a root, if it is available without decoding the structure. */
  text(name: string): string | undefined;
  /** Decodes the document into an empty store. */
  open(store: Store): void;
}

/** The origin of transactions that delete redundant marks after a remote change. */
export const CLEAN_UP = "clean-up";

const DOC_OPTIONS: OptionNames<DocOptions> = { client: true, collects: true, cleansUp: true, pendingBytes: true };
const DEFAULT_PENDING_BYTES = 64 * 1024 * 1024;

/**
 * One replica of a document, with named texts, arrays, maps and XML. Its updates have the format of Yjs.
 * @example
 * const doc = new Doc({ client: 1 });
 * const text = doc.root("body", SharedText);
 * const copy = new Doc({ client: 2 });
 * doc.onUpdate((update) => copy.apply(update));
 * text.insert(0, "Hello");
 * copy.root("body", SharedText).toString(); // "Hello"
 */
export class Doc {
  private readonly columns = new Store();
  private stored: StoredDoc | null;
  /** The error from decoding a damaged saved document. Every later use of the document throws it again. */
  private damage: Error | null = null;
  private readonly pending: Pending;
  private own: ClientLog;
  /**
   * Whether this replica has inserted content under its current client id, or has called {@link claim}.
   */
  private hasWritten = false;
  readonly collects: boolean;
  private readonly cleansUp: boolean;
  private depth = 0;
  private origin: unknown = null;
  private untidy: UntidyTexts | null = null;
  private readonly listeners = new Listeners<Parameters<UpdateListener>>();
  private readonly trackers = new Set<Tracker>();
  private callbacks: (() => void)[] = [];
  private isCalling = false;

  constructor(options: DocOptions, stored: StoredDoc | null = null) {
    checkOptionNames(options, DOC_OPTIONS);
    checkFlag("collects", options.collects);
    checkFlag("cleansUp", options.cleansUp);
    if (options.pendingBytes !== Infinity) checkWholeNumber("pendingBytes", options.pendingBytes, 0);
    this.stored = stored;
    this.collects = options.collects ?? true;
    this.cleansUp = options.cleansUp ?? true;
    const pendingBytes = options.pendingBytes ?? DEFAULT_PENDING_BYTES;
    this.pending = new Pending(this.columns, pendingBytes, this.collects && this.cleansUp);
    this.own = this.columns.logFor(checkedClient(options.client));
    this.own.isOwn = true;
  }

  /** The store with the document's items. The first access decodes a saved document. Internal to this package. */
  get store(): Store {
    if (this.stored !== null) this.open(this.stored);
    return this.columns;
  }

  /**
   * Decodes the saved document. If that fails, the error is remembered and thrown at every later use. Otherwise the
   * document would look empty, and the application might save it over the original.
   */
  private open(stored: StoredDoc): void {
    if (this.damage !== null) throw this.damage;
    try {
      stored.open(this.columns);
      if (this.collects) freeAll(this.columns);
    } catch (error) {
      this.damage = error as Error;
      throw error;
    }
    this.stored = null;
  }

  /**
   * Returns the text of a top-level type without decoding the saved document. Undefined if that is not possible, or if
   * the document is already decoded.
   */
  peek(name: string): string | undefined {
    return this.stored?.text(name);
  }

  /** The log of this replica's changes. Internal to this package. */
  get log(): ClientLog {
    return this.own;
  }

  get client(): number {
    return this.own.id;
  }

  /** Switches to another client id. Call this after a `duplicate-client` error. */
  become(client: number): void {
    this.own = this.store.logFor(checkedClient(client));
    this.own.isOwn = true;
    this.hasWritten = false;
    this.columns.typing = -1;
  }

  /**
   * Declares that the document already has all changes made under its client id. From now on, `apply` rejects unknown
   * changes with that id, even before the first local change.
   */
  claim(): void {
    this.hasWritten = true;
  }

  /**
   * Returns the top-level shared type with this name. It becomes part of the document with its first change.
   * @throws DocumentError `wrong-type` if it was opened as another kind before.
   */
  root<V extends object>(name: string, View: ViewClass<V>): V {
    const branch = this.columns.root(name.toWellFormed());
    if (branch.kind === UNOPENED) branch.kind = View.kind;
    return viewOf(this, branch, View);
  }

  /** Names of the roots that were opened or changed. */
  rootNames(): readonly string[] {
    return [...this.store.roots.keys()];
  }

  /**
   * Runs several changes as one transaction: one event per type, one update. Nested calls join the outer transaction.
   * If `run` throws, its changes so far are kept.
   */
  transact<T>(run: () => T, origin: unknown = null): T {
    this.begin(origin);
    try {
      return run();
    } finally {
      this.end();
    }
  }

  /** Begins a transaction, or joins the current one. Internal to this package; see {@link end}. */
  begin(origin: unknown): void {
    const { changes } = this.store;
    if (this.depth++ > 0) return;
    this.origin = origin;
    changes.begin(this.trackers.size > 0);
  }

  end(): void {
    if (this.depth > 1) {
      this.depth--;
      return;
    }
    try {
      const { changes } = this.columns;
      if (!changes.isEmpty) this.finish();
      else if (changes.erasedAgain.length > 0) {
        for (const tracker of this.trackers) tracker.onErasedAgain?.(changes.erasedAgain);
        freeAndJoin(this.columns, this.collects);
      } else if (changes.splits.length + changes.released.length > 0) {
        freeAndJoin(this.columns, this.collects);
      }
    } finally {
      this.depth = 0;
    }
    if (this.untidy !== null) this.cleanUp();
    if (this.callbacks.length > 0) this.call();
  }

  /**
   * Deletes the redundant format marks that concurrent formatting has left. This is a separate transaction, whose
   * update is sent to other replicas.
   */
  private cleanUp(): void {
    const untidy = this.untidy!;
    this.untidy = null;
    this.begin(CLEAN_UP);
    try {
      cleanUp(this.columns, untidy);
    } finally {
      this.end();
    }
  }

  private finish(): void {
    const store = this.columns;
    const { changes } = store;
    const { origin } = this;
    const { isLocal } = changes;
    if (changes.hasInserted) this.hasWritten = true;
    if (changes.deleted.length > 0) changes.settle();
    if (this.isPlain && this.listeners.size === 0 && isTyping(store)) return;
    for (const tracker of this.trackers) this.inform(tracker, origin, isLocal);
    if (changes.hasApplied && this.cleansUp) this.untidy = untidyTexts(store);
    freeAndJoin(store, this.collects);
    if (this.listeners.size === 0) return;
    this.later(this.listeners.calls(encodeChanges(store), origin, isLocal));
  }

  /**
   * Calls a tracker. If it throws, the error is rethrown later with the observers' errors, so that the update is still
   * sent.
   */
  private inform(tracker: Tracker, origin: unknown, isLocal: boolean): void {
    try {
      tracker.onTransaction(origin, isLocal);
    } catch (error) {
      this.later([
        () => {
          throw error;
        },
      ]);
    }
  }

  /**
   * Whether deleted content can be freed at once, because garbage collection is on and no observer or undo manager
   * needs to see it. A deletion can then extend an adjacent tombstone directly.
   */
  get isPlain(): boolean {
    return this.collects && this.trackers.size === 0;
  }

  /**
   * Whether no transaction is running and nobody observes the document. Typing can then skip the transaction (see
   * `appendTyped`).
   */
  get isQuiet(): boolean {
    return this.depth === 0 && this.listeners.size === 0 && this.trackers.size === 0;
  }

  /** Queues callbacks to run after the current transaction. Internal to this package. */
  later(calls: readonly (() => void)[]): void {
    this.callbacks.push(...calls);
  }

  /**
   * Runs all queued callbacks, including those that they queue in turn. Afterwards, throws the errors of any that
   * failed.
   */
  private call(): void {
    if (this.isCalling) return;
    this.isCalling = true;
    const errors: unknown[] = [];
    while (this.callbacks.length > 0) {
      const { callbacks } = this;
      this.callbacks = [];
      for (const callback of callbacks) {
        try {
          callback();
        } catch (error) {
          errors.push(error);
        }
      }
    }
    this.isCalling = false;
    if (errors.length === 1) throw errors[0];
    if (errors.length > 1) throw new AggregateError(errors, "several observers have failed");
  }

  /**
   * Calls the tracker at the end of each transaction before deleted content is freed. Returns a function that removes
   * it.
   */
  track(tracker: Tracker): () => void {
    this.trackers.add(tracker);
    return () => {
      this.trackers.delete(tracker);
    };
  }

  /**
   * Calls `listener` with the update of every transaction. Returns a function that removes the listener.
   *
   * All listeners and observers are called even if one of them throws. The call that made the change then throws that
   * error, but the change stays in the document.
   */
  onUpdate(listener: UpdateListener, ...more: never[]): () => void {
    refuseOptions(more, "to remove the listener, call the function that this call returns");
    return this.listeners.add(listener);
  }

  /**
   * Merges an update of this package or of Yjs (v1). Known parts are skipped; parts that depend on missing updates are
   * kept until these arrive.
   *
   * @throws DocumentError `malformed`, `too-large`, `duplicate-client` or `pending-full`; the document is then
   * unchanged.
   */
  apply(update: Bytes, origin: unknown = null): void {
    const bytes = bytesOf(update);
    const { store } = this;
    const savepoint = savepointOf(store);
    const staged = this.stage(bytes, savepoint);
    try {
      this.refuseDuplicates(staged);
      this.pending.checkCapacity(bytes.length, staged);
    } catch (error) {
      rollBack(store, savepoint);
      throw error;
    }
    const isLoad = savepoint.used === 0;
    const isPart = this.depth > 0 && this.trackers.size > 0;
    this.begin(origin);
    store.changes.beginApplying(isPart);
    try {
      this.pending.apply(staged);
    } finally {
      store.changes.endApplying();
      this.end();
    }
    if (isLoad && store.used > 0) store.trim();
  }

  private stage(update: Uint8Array, savepoint: Savepoint): Staged {
    try {
      return stage(this.columns, update, [], savepoint);
    } catch (error) {
      throw notAnUpdate(update, error);
    }
  }

  private refuseDuplicates({ sections }: Staged): void {
    if (!this.hasWritten) return;
    for (const { log, at, end } of sections) {
      if (log !== this.own) continue;
      const last = end - 1;
      const next = this.columns.clock[last]! + this.columns.length[last]!;
      if (next > log.next || contradicts(this.columns, log, at, end)) {
        throw new DocumentError(
          "duplicate-client",
          `another client uses the id ${log.id}; call become() to continue with another one`,
        );
      }
    }
  }

  /**
   * Returns one update with everything that a replica with this state vector lacks. Without a state vector, it returns
   * the whole document.
   * @throws DocumentError `malformed` for an invalid state vector.
   */
  encode(stateVector?: Bytes): Uint8Array {
    const known = stateVector === undefined ? null : decodeClocks(bytesOf(stateVector));
    const state = encodeState(this.store, known);
    return this.pending.isEmpty ? state : mergeUpdates([state, ...this.waiting()]);
  }

  /** Returns this replica's state vector. Another replica passes it to {@link encode} to find what this one lacks. */
  stateVector(): Uint8Array {
    return written((writer) => {
      writeClocks(writer, clocksOf(this.store));
    });
  }

  /** Returns the pending updates, which wait for missing ones. Store them together with the document. */
  waiting(): readonly Uint8Array[] {
    if (this.pending.isEmpty) return [];
    return [...this.pending.updates(), this.pending.deletesUpdate()];
  }

  /**
   * Parts of updates are buffered while their dependencies are missing. Returns the lowest clock of `client` that such
   * a part is waiting for, or Infinity if there is none.
   */
  awaited(client: number): number {
    const log = this.store.knownLog(client);
    return log === undefined ? Infinity : this.pending.awaited(log);
  }

  /**
   * Items that arrive before their dependencies are buffered, and {@link apply} keeps their content even if they are
   * already known to be deleted. This frees that content, so earlier versions of the document can no longer show it.
   */
  freeWaiting(): void {
    this.begin(null);
    this.store.changes.beginApplying(false);
    try {
      this.pending.freeDeleted();
    } finally {
      this.store.changes.endApplying();
      this.end();
    }
  }

  /** Whether parts of applied updates wait for missing ones. */
  get isWaiting(): boolean {
    return !this.pending.isEmpty;
  }
}

/**
 * Whether the transaction only extended a client's last item, as typing does. There is then nothing to free or to join.
 */
function isTyping({ changes, clock }: Store): boolean {
  const log = changes.written[0];
  if (log === undefined || changes.written.length > 1) return false;
  if (changes.deleted.length > 0 || changes.splits.length > 0) return false;
  return clock[log.items[log.count - 1]!]! < log.before;
}

function checkedClient(client: number): number {
  if (Number.isSafeInteger(client) && client >= 0) return client;
  throw new DocumentError("out-of-range", `${client} is not a client id, which must be an integer below 2^53`);
}

/** The view of a branch, created at its first use. */
export function viewOf<V extends object>(doc: Doc, branch: Branch, View: ViewClass<V>): V {
  if (branch.kind !== View.kind) {
    throw new DocumentError("wrong-type", `this shared type is not a ${View.name}`);
  }
  const view = (branch.view ??= new View(doc, branch));
  if (view instanceof View) return view;
  throw new DocumentError("wrong-type", `this shared type is not a ${View.name}`);
}
