/**
 * Brings content from the application's database into the cluster, through the `load` hook.
 *
 * A document is _loaded_ when it is first used, and again after it was unloaded. With `--documents-refresh-ms`, a
 * loaded document is also _refreshed_: its row is read again, and whatever another instance of the application has
 * stored there is merged in.
 */

import { ValueLost } from "@quorate/consensus";
import { covers, diffUpdate, idsOf } from "@quorate/crdt/document";
import { crc32c } from "@quorate/kernel";

import type { StoreCalls } from "../gateway/store-calls.ts";
import { contextField } from "../hooks/context.ts";
import type { HookCall, HookCalls, HookCallsOptions } from "../hooks/hook-calls.ts";
import type { DocumentChange, LoadRequest } from "../hooks/hooks.ts";
import { withContent } from "../hooks/readable.ts";
import type { Editing } from "../rooms/editing.ts";
import type { Load } from "../state/commands.ts";
import type { DocumentStore } from "../state/document-store.ts";
import type { DroppingOptions } from "./dropping.ts";
import { idsIn, rememberIds } from "./known-ids.ts";
import { continues, isUnrelated, merged, replacement, rowOf } from "./rows.ts";

export interface LoadingOptions
  extends Pick<HookCallsOptions, "clock" | "onHookFailure">, Pick<DroppingOptions, "unloadMs"> {
  readonly documents: DocumentStore;
  readonly load?: HookCall<LoadRequest, unknown> | undefined;
  /** Interval at which the rows of documents in use are read again. Default: 0, which means never. */
  readonly refreshMs?: number;
  /** Called whenever someone opens, reads or writes a document through this node. */
  readonly onUse?: (name: string) => void;
  /** Returns a random integer below 2^32. */
  readonly randomId: () => number;
}

/**
 * Why a document cannot be used right now.
 * - `failed`: a hook has failed.
 * - `unavailable`: this node cannot serve the document, but another node may.
 * - `damaged`: no member has a good copy of the document.
 */
export interface Hindrance {
  readonly type: "failed" | "unavailable" | "damaged";
  readonly reason: string;
}

export type OnLoaded = (hindrance: Hindrance | undefined) => void;

/** What this node knows of a document's row. It is kept only if documents are refreshed. */
interface Watch {
  /** The context of the user who opened the document last, as JSON. Refreshes pass it to the hook. */
  context: string | undefined;
  /** When the row was last asked for. */
  askedMs: number;
  /** The row as this node last read or wrote it, and how often the document had been unloaded by then. */
  seen?: { readonly row: Uint8Array; readonly unloads: number };
  /** When this node noticed that the application has replaced the row. */
  replacedMs?: number | undefined;
}

export const UNAVAILABLE: Hindrance = {
  type: "unavailable",
  reason: "this node cannot reach a majority of the members",
};
const NOT_LOADED: Hindrance = { type: "failed", reason: "the document could not be loaded" };
/** Maximum number of periodic refreshes that run at once, so that they leave room in the application's connection pool. */
const REFRESHES = 4;
/**
 * From this size on, a row's Yjs ids are cached when it is loaded, because decoding it again would take milliseconds.
 */
const LARGE_BYTES = 64 << 10;
/** After the application has replaced a row, it has this long to call `unload` before a change is stored there again. */
const UNLOAD_WITHIN_MS = 2000;

export class Loading {
  private readonly options: LoadingOptions;
  private readonly hooks: HookCalls;
  private readonly calls: StoreCalls;
  private readonly editing: Editing;
  private readonly refreshMs: number;
  /** For each document whose `load` hook is running, the callers that wait for it. */
  private readonly running = new Map<string, OnLoaded[]>();
  private readonly watches = new Map<string, Watch>();
  /** The documents that wait for their periodic refresh. */
  private readonly due = new Set<string>();
  private refreshes = 0;

  constructor(options: LoadingOptions, hooks: HookCalls, calls: StoreCalls, editing: Editing) {
    this.options = options;
    this.hooks = hooks;
    this.calls = calls;
    this.editing = editing;
    this.refreshMs = options.refreshMs ?? 0;
  }

  get hasHook(): boolean {
    return this.options.load !== undefined;
  }

  /**
   * Loads a document if the cluster does not have it, or refreshes it if that is due. Replies with undefined when the
   * document can be used. The node must have caught up with the log.
   */
  prepare(name: string, context: string | undefined, reply: OnLoaded): void {
    const { documents, load, clock } = this.options;
    if (load === undefined) return reply(undefined);
    this.options.onUse?.(name);
    if (this.refreshMs > 0) this.watchOf(name).context = context ?? this.watchOf(name).context;
    const askedMs = this.watches.get(name)?.askedMs ?? Infinity;
    if (documents.isLoaded(name) && clock.now() - askedMs < this.refreshMs) return reply(undefined);
    // If only a refresh has failed, the document is still served, so that an outage of the database stops no editor.
    this.read(name, context, (hindrance) => reply(documents.isLoaded(name) ? undefined : hindrance));
  }

  /**
   * Loads a document right after it was unloaded, if `--documents-refresh-ms` is set. Other instances of the
   * application may still hold the former content. They learn that it is gone only from the change that this load
   * writes to the database.
   */
  reload(name: string, reply: () => void): void {
    if (this.refreshMs === 0) return reply();
    this.prepare(name, this.watches.get(name)?.context, reply);
  }

  /** Starts to refresh the documents that clients have open. Returns a function that stops it. */
  startRefreshing(isOpen: (name: string) => boolean): () => void {
    const { documents, clock } = this.options;
    if (this.refreshMs === 0) return () => {};
    const stop = clock.every(this.refreshMs, () => {
      for (const name of this.watches.keys()) {
        const isInUse = this.running.has(name) || documents.documents.get(name)?.isOpen === true;
        if (isOpen(name)) this.due.add(name);
        else if (!isInUse) this.watches.delete(name);
      }
      this.startRefreshes();
    });
    return () => {
      stop();
      this.due.clear();
    };
  }

  /**
   * Loads a missing document for an operator's command, but only if it may have been unloaded: either this cluster has
   * unloaded it before, or idle documents are unloaded automatically.
   */
  recall(name: string, reply: OnLoaded): void {
    const { documents, unloadMs = 0 } = this.options;
    const isMissing = !documents.isLoaded(name) && (unloadMs > 0 || documents.unloadsOf(name) > 0);
    if (isMissing) this.prepare(name, undefined, reply);
    else reply(undefined);
  }

  /**
   * Wraps the `change` hook so that it gets the document merged with its current row, if documents are refreshed. A hook
   * that simply overwrites the row would otherwise remove what another instance has stored since the last refresh.
   */
  merging(hook: HookCall<DocumentChange, unknown>): HookCall<DocumentChange, unknown> {
    const { documents, load, clock } = this.options;
    if (this.refreshMs === 0 || load === undefined) return hook;
    return (change, reply, fail) => {
      const { document: name, users, version, isDeleted, context } = change;
      const request = { document: name, ...(context !== undefined && { context }) };
      const unloads = documents.unloadsOf(name);
      const onRow = (row: unknown): void => {
        // The change was discarded if the document has been unloaded meanwhile.
        if (documents.unloadsOf(name) !== unloads) return reply(undefined);
        const watch = this.watchOf(name);
        let { update } = change;
        try {
          if (row instanceof Uint8Array && !this.isReplaced(name, row)) update = merged(update, row);
          else if (row instanceof Uint8Array && clock.now() < watch.replacedMs! + UNLOAD_WITHIN_MS) {
            return fail(new Error(`the row of ${name} was replaced, so its change waits for a call of unload`));
          }
        } catch (error) {
          return fail(error);
        }
        const onStored = (answer: unknown): void => {
          // Remember the row only after the write has succeeded. If we remembered a first write that failed, a row from
          // another instance would look like a replacement of ours, and would be overwritten.
          if (documents.unloadsOf(name) === unloads) watch.seen = { row: change.update, unloads };
          reply(answer);
        };
        hook(withContent({ ...request, users, version, isDeleted, update }), onStored, fail);
      };
      load(request, onRow, fail);
    };
  }

  private startRefreshes(): void {
    for (const name of this.due) {
      if (this.refreshes === REFRESHES) return;
      this.due.delete(name);
      const watch = this.watches.get(name);
      if (watch === undefined) continue;
      this.refreshes++;
      this.read(name, watch.context, () => {
        this.refreshes--;
        this.options.clock.soon(() => this.startRefreshes());
      });
    }
  }

  /** Calls the `load` hook and stores its result. Callers for the same document share one call. */
  private read(name: string, context: string | undefined, reply: OnLoaded): void {
    const { documents, load, clock, onHookFailure } = this.options;
    const waiting = this.running.get(name);
    if (waiting !== undefined) return void waiting.push(reply);
    const all = [reply];
    this.running.set(name, all);
    const [unloads, wasLoaded] = [documents.unloadsOf(name), documents.isLoaded(name)];
    const watch = this.watches.get(name);
    if (watch !== undefined) watch.askedMs = clock.now();
    const end: OnLoaded = (hindrance) => {
      this.running.delete(name);
      // If the document was unloaded while the hook ran, the hook may have returned outdated content. The store has
      // ignored that result, so call the hook again.
      const isOutdated = hindrance === undefined && documents.documents.get(name)?.isUnloaded === true;
      for (const each of all.splice(0)) {
        if (isOutdated) this.read(name, context, each);
        else each(hindrance);
      }
    };
    const fail = (reason: string): void => {
      onHookFailure("load", new Error(`the content of ${name} cannot be stored: ${reason}`));
      end(NOT_LOADED);
    };
    const onContent = (content: unknown): void => {
      if (documents.unloadsOf(name) !== unloads || documents.isLoaded(name) !== wasLoaded) return end(undefined);
      let step: Step | undefined;
      try {
        step = wasLoaded ? this.refreshStep(name, content) : this.loadStep(name, rowOf(content));
      } catch (error) {
        return error instanceof ValueLost ? end(UNAVAILABLE) : fail((error as Error).message);
      }
      if (step === undefined && wasLoaded) return end(undefined);
      // The hook has returned nothing. Catch up with the log again, because another node may have loaded and edited the
      // document while the hook ran.
      if (step === undefined) return this.calls.catchUp((isCurrent) => end(isCurrent ? undefined : UNAVAILABLE));
      const { kind, update, row } = step;
      this.editing.store({ name, schema: 0, isFirst: false, update, load: { kind, unloads } }, (outcome) => {
        if (outcome.type === "stored" && kind === "row") this.noteIds(name, row);
        if (outcome.type === "stored" && watch !== undefined) watch.seen = { row, unloads };
        if (outcome.type === "stored") end(undefined);
        else if (outcome.type === "unknown") end(UNAVAILABLE);
        else fail(outcome.type === "full" ? "the storage is full" : outcome.reason);
      });
    };
    const request = { document: name, ...contextField(context) };
    this.hooks.call("load", load!, request, { context, reply: onContent, onFailure: () => end(NOT_LOADED) });
  }

  /**
   * Caches a large row's Yjs ids by taking them from the document that was just loaded from it. The first change then
   * need not decode the row again.
   */
  private noteIds(name: string, row: Uint8Array): void {
    const document = this.options.documents.documents.get(name);
    if (row.length < LARGE_BYTES || document?.isOpen !== true) return;
    // Compare the checksum, because another node's load may have come first.
    if (document.edits === 1 && document.checksum === crc32c(row)) rememberIds(row, document.open());
  }

  /** Decides what to store for a document that the cluster does not have. */
  private loadStep(name: string, row: Uint8Array | undefined): Step | undefined {
    const { documents, randomId } = this.options;
    const remains = documents.remainsOf(name);
    if (row === undefined) return remains && { kind: "nothing", update: NO_CONTENT, row: NO_CONTENT };
    if (remains === undefined || continues(row, remains)) return { kind: "row", update: row, row };
    return { kind: "replacement", update: replacement(row, remains, randomId()), row };
  }

  /** Decides what to merge into a loaded document. JSON is never merged, because it has no ids to merge by. */
  private refreshStep(name: string, row: unknown): Step | undefined {
    const { documents } = this.options;
    const watch = this.watches.get(name);
    if (!(row instanceof Uint8Array) || watch === undefined || this.isReplaced(name, row)) return undefined;
    const unloads = documents.unloadsOf(name);
    if (watch.seen?.unloads === unloads && isSame(watch.seen.row, row)) return undefined;
    const doc = documents.read(name);
    if (!covers(idsOf(doc), idsIn(row))) return { kind: "refresh", update: diffUpdate(row, doc.stateVector()), row };
    watch.seen = { row, unloads };
    return undefined;
  }

  /** Whether the application has replaced a row by other content. Merging that would show both contents together. */
  private isReplaced(name: string, row: Uint8Array): boolean {
    const { documents, clock, onHookFailure } = this.options;
    const watch = this.watches.get(name)!;
    const { seen } = watch;
    if (seen?.unloads !== documents.unloadsOf(name) || isSame(seen.row, row) || !isUnrelated(row, seen.row)) {
      watch.replacedMs = undefined;
      return false;
    }
    if (watch.replacedMs === undefined) {
      const remedy = "call unload after replacing a row, and return a template as JSON";
      onHookFailure("load", new Error(`it has returned unrelated content for ${name}: ${remedy}`));
    }
    watch.replacedMs ??= clock.now();
    return true;
  }

  private watchOf(name: string): Watch {
    let watch = this.watches.get(name);
    if (watch === undefined) this.watches.set(name, (watch = { context: undefined, askedMs: -Infinity }));
    return watch;
  }
}

/** An update to store, and the row from which it was computed. */
interface Step {
  readonly kind: Load["kind"];
  readonly update: Uint8Array;
  readonly row: Uint8Array;
}

/** An update without structs and without deletions. */
const NO_CONTENT = Uint8Array.of(0, 0);

function isSame(one: Uint8Array, other: Uint8Array): boolean {
  return one === other || (one.length === other.length && one.every((byte, at) => byte === other[at]));
}
