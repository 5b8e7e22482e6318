/**
 * Brings content from the application's database into the cluster, through the `load` hook.
 *
 * A document is _loaded_ when it is first used, and again after it was unloaded. With `--documents-refresh-ms`, a
 * loaded document is also _refreshed_: its row is read again, and whatever another instance of the application has
 * stored there is merged in.
 *
 * A row is only ever merged, so what it lacks is never removed from the document. Instead, the document is stored again,
 * because the database may have lost a write. To replace a document, the application calls `replace`, which makes an edit
 * like any other.
 */

import { ValueLost } from "@quorate/consensus";
import { covers, diffUpdate, idsOf } from "@quorate/crdt/document";
import { crc32c, utf8 } from "@quorate/kernel";

import type { StoreCalls } from "../gateway/store-calls.ts";
import type { ChangeFeedOptions } from "../hooks/change-feed.ts";
import { contextField, messageOf, withoutContext } from "../hooks/context.ts";
import type { HookCall, HookCalls, HookCallsOptions } from "../hooks/hook-calls.ts";
import type { DocumentChange, LoadRequest } from "../hooks/hooks.ts";
import { withContent } from "../hooks/readable.ts";
import type { Editing } from "../rooms/editing.ts";
import type { Load } from "../state/commands.ts";
import type { DocumentStore } from "../state/document-store.ts";
import type { DroppingOptions } from "./dropping.ts";
import { idsIn, rememberIds } from "./known-ids.ts";
import { Refreshes } from "./refreshes.ts";
import { isBehind, merged, rowOf } from "./rows.ts";

export interface LoadingOptions
  extends
    Pick<HookCallsOptions, "clock" | "hookMs" | "onHookFailure">,
    Pick<DroppingOptions, "unloadMs">,
    Pick<ChangeFeedOptions, "change"> {
  readonly documents: DocumentStore;
  readonly load?: HookCall<LoadRequest, unknown> | undefined;
  /** Interval at which the rows of documents in use are read again. Default: 0, which means never. */
  readonly refreshMs?: number;
  /** Called whenever someone opens, reads or writes a document through this node. */
  readonly onUse?: (name: string) => void;
  /** Whether a client of this node has the document open. */
  readonly isOpen: (name: string) => boolean;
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
  /** The hook's error. Operators get it and clients do not, because it may reveal how the application works. */
  readonly cause?: string;
}

export type OnLoaded = (hindrance: Hindrance | undefined) => void;

/** What this node knows of a document's row. It is kept only if documents are refreshed. */
interface Watch {
  /** The context of the user who opened the document last, as JSON. Refreshes pass it to the hook. */
  context: string | undefined;
  /** When the row was last asked for. */
  askedMs: number;
  /**
   * The row as this node last read or wrote it. `postgresHooks` relies on this reference: it does not transfer an
   * unchanged row again while somebody still holds its bytes.
   */
  seen?: {
    readonly row: Uint8Array;
    /** How often the document had been unloaded when it was known to include the row. Undefined if that is not known. */
    readonly unloads: number | undefined;
  };
  /** The row and the document's stamp when they were last compared, so that an idle document is compared only once. */
  compared?: { readonly row: Uint8Array; readonly stamp: string };
  /** Whether the document was stored again, and no read has found the row complete since. */
  isResent: boolean;
  /** Whether a call of the hook has begun since it last returned or threw. A call that has timed out may still be running. */
  isUnanswered: boolean;
}

export const UNAVAILABLE: Hindrance = {
  type: "unavailable",
  reason: "this node cannot reach a majority of the members",
};
const NOT_LOADED: Hindrance = { type: "failed", reason: "the document could not be loaded" };
const NO_HOOK: Hindrance = { ...NOT_LOADED, cause: "it was unloaded, and this node has no load hook" };
/**
 * From this size on, a row's Yjs ids are cached when it is loaded, because decoding it again would take milliseconds.
 */
const LARGE_BYTES = 64 << 10;
/** After a call of the hook that gets no answer, the next refresh waits for this many times the hook's timeout. */
const UNANSWERED_TIMEOUTS = 3;

export class Loading {
  private readonly options: LoadingOptions;
  private readonly hooks: HookCalls;
  private readonly calls: StoreCalls;
  private readonly editing: Editing;
  private readonly refreshMs: number;
  /** For each document whose `load` hook is running, the callers that wait for it. */
  private readonly running = new Map<string, OnLoaded[]>();
  private readonly watches = new Map<string, Watch>();
  private readonly refreshes: Refreshes;
  private readonly stopSweeping: (() => void) | undefined;

  constructor(options: LoadingOptions, hooks: HookCalls, calls: StoreCalls, editing: Editing) {
    this.options = options;
    this.hooks = hooks;
    this.calls = calls;
    this.editing = editing;
    this.refreshMs = options.refreshMs ?? 0;
    this.refreshes = new Refreshes(options.clock, (name, end) => this.refresh(name, end));
    this.stopSweeping = this.refreshMs > 0 ? options.clock.every(this.refreshMs, () => this.sweep()) : undefined;
  }

  /**
   * Loads a document if the cluster does not have it, or refreshes it if that is due. Replies with undefined when the
   * document can be used. The node must have caught up with the log.
   */
  prepare(name: string, context: string | undefined, reply: OnLoaded): void {
    const watch = this.noteUse(name);
    if (watch !== undefined) watch.context = context ?? watch.context;
    this.readIfDue(name, context ?? watch?.context, reply);
  }

  /** Returns the context of the user who was last admitted to a document on this node, if documents are refreshed. */
  lastContextOf(name: string): string | undefined {
    return this.watches.get(name)?.context;
  }

  /**
   * Catches up with the log and loads a document for an operator's command. If documents are refreshed, it reads the row even
   * if the document is loaded, and unlike {@link prepare}, reports it if that fails. The document then has everything that
   * anybody had stored before the call.
   */
  prepareLatest(name: string, context: string | undefined, reply: OnLoaded): void {
    this.calls.catchUp((isCurrent) => {
      if (!isCurrent) return reply(UNAVAILABLE);
      const { documents, load } = this.options;
      if (load === undefined) return reply(documents.documents.get(name)?.isUnloaded === true ? NO_HOOK : undefined);
      this.noteUse(name);
      // Without refreshes, nobody else writes the rows, so the cluster has all that a loaded document's row has.
      if (this.refreshMs === 0) return this.readIfDue(name, context, reply);
      const read = (): void => this.read(name, context, reply);
      // A call that is already running may have read the row before the latest edits were stored.
      const waiting = this.running.get(name);
      if (waiting === undefined) read();
      else waiting.push(read);
    });
  }

  /** Stops refreshing. */
  close(): void {
    this.stopSweeping?.();
    this.refreshes.close();
  }

  /**
   * Loads a missing document for an operator's command, but only if it may have been unloaded: either this cluster has
   * unloaded it before, or idle documents are unloaded automatically.
   */
  recall(name: string, context: string | undefined, reply: OnLoaded): void {
    const { documents, unloadMs = 0 } = this.options;
    const isMissing = !documents.isLoaded(name) && (unloadMs > 0 || documents.unloadsOf(name) > 0);
    this.noteUse(name);
    if (isMissing) this.readIfDue(name, context, reply);
    else reply(undefined);
  }

  /**
   * Wraps the `change` hook so that it gets the document merged with its current row, if documents are refreshed. A hook
   * that simply overwrites the row would otherwise remove what another instance has stored since the last refresh.
   */
  merging(hook: HookCall<DocumentChange, unknown>): HookCall<DocumentChange, unknown> {
    const { documents, load } = this.options;
    if (this.refreshMs === 0 || load === undefined) return hook;
    return (change, reply, fail) => {
      const { document: name, users, version, isDeleted, context } = change;
      const request = { document: name, ...(context !== undefined && { context }) };
      const [watch, unloads] = [this.watchOf(name), documents.unloadsOf(name)];
      const onRow = (row: unknown): void => {
        let { update } = change;
        try {
          if (row instanceof Uint8Array) update = merged(update, row);
        } catch (error) {
          return fail(error);
        }
        const onStored = (answer: unknown): void => {
          // Remember the update without the merged row, because the next refresh has yet to bring the row's edits here.
          watch.seen = { row: change.update, unloads };
          reply(answer);
        };
        hook(withContent({ ...request, users, version, isDeleted, update }), onStored, fail);
      };
      // The application's own edit may bring no context. The read then gets the same one as a refresh.
      const borrowed = context === undefined ? watch.context : undefined;
      load({ ...request, ...contextField(borrowed) }, onRow, (error) => fail(withoutContext(error, borrowed)));
    };
  }

  /** Notes that somebody uses a document. Returns its watch, if documents are refreshed. */
  private noteUse(name: string): Watch | undefined {
    this.options.onUse?.(name);
    return this.refreshMs === 0 || this.options.load === undefined ? undefined : this.watchOf(name);
  }

  private readIfDue(name: string, context: string | undefined, reply: OnLoaded): void {
    const { documents, load, clock } = this.options;
    const askedMs = this.watches.get(name)?.askedMs ?? Infinity;
    if (load === undefined || (documents.isLoaded(name) && clock.now() - askedMs < this.refreshMs))
      return reply(undefined);
    // If only a refresh has failed, the document is still served, so that an outage of the database stops no editor.
    this.read(name, context, (hindrance) => reply(documents.isLoaded(name) ? undefined : hindrance));
  }

  /** Refreshes the open documents, and forgets those that are no longer in use. */
  private sweep(): void {
    const { documents, isOpen } = this.options;
    for (const name of this.watches.keys()) {
      if (isOpen(name)) this.refreshes.add(name);
      else if (!this.running.has(name) && !documents.changes.pending.has(name)) {
        if (documents.documents.get(name)?.isOpen === true) continue;
        this.watches.delete(name);
        this.refreshes.forget(name);
      }
    }
  }

  private refresh(name: string, end: () => void): boolean {
    const { clock, hookMs, isOpen } = this.options;
    const watch = this.watches.get(name);
    if (watch === undefined || !isOpen(name) || this.running.has(name)) return false;
    // A call that has timed out may still wait in the application's pool, so more of them would only pile up there. It may
    // also never end, so the hook is still called again, after a pause.
    if (watch.isUnanswered && clock.now() - watch.askedMs < UNANSWERED_TIMEOUTS * hookMs) return false;
    this.read(name, watch.context, end);
    return true;
  }

  /** Calls the `load` hook and stores its result. Callers for the same document share one call. */
  private read(name: string, context: string | undefined, reply: OnLoaded): void {
    const { documents, onHookFailure } = this.options;
    const waiting = this.running.get(name);
    if (waiting !== undefined) return void waiting.push(reply);
    const all = [reply];
    this.running.set(name, all);
    const [unloads, wasLoaded] = [documents.unloadsOf(name), documents.isLoaded(name)];
    const stamp = this.confirmedStampOf(name);
    const end: OnLoaded = (hindrance) => {
      this.running.delete(name);
      // If the document was unloaded while the hook ran, the hook may have returned a row without the latest edits. The
      // store has ignored that result, so call the hook again.
      const isOutdated = hindrance === undefined && documents.documents.get(name)?.isUnloaded === true;
      for (const each of all.splice(0)) {
        if (isOutdated) this.read(name, context, each);
        else each(hindrance);
      }
    };
    const fail = (reason: string): void => {
      const cause = `what the load hook has returned for ${name} cannot be stored: ${reason}`;
      onHookFailure("load", new Error(cause));
      end({ ...NOT_LOADED, cause });
    };
    const onContent = (content: unknown): void => {
      if (documents.unloadsOf(name) !== unloads || documents.isLoaded(name) !== wasLoaded) return end(undefined);
      let step: Step | undefined;
      try {
        // The row must have the whole document only if the application had confirmed all of it before the read began.
        if (stamp !== undefined && stamp === this.confirmedStampOf(name))
          this.resendIfLost(name, content, stamp, context);
        step = wasLoaded ? this.refreshStep(name, content) : this.loadStep(name, rowOf(content));
      } catch (error) {
        if (!(error instanceof ValueLost)) return fail((error as Error).message);
        if (error.whenFetched === undefined)
          return end(error.isFinal ? { type: "damaged", reason: error.message } : UNAVAILABLE);
        return error.whenFetched(() =>
          this.calls.catchUp((isCurrent) => (isCurrent ? onContent(content) : end(UNAVAILABLE))),
        );
      }
      if (step === undefined && wasLoaded) return end(undefined);
      // The hook has returned nothing. Catch up with the log again, because another node may have loaded and edited the
      // document while the hook ran.
      if (step === undefined) return this.calls.catchUp((isCurrent) => end(isCurrent ? undefined : UNAVAILABLE));
      const stored = step;
      const { type, update } = step;
      this.editing.store({ name, schema: 0, isFirst: false, update, load: { type, unloads } }, (outcome) => {
        if (outcome.type === "stored") this.noteStored(name, stored, unloads);
        if (outcome.type === "stored") end(undefined);
        else if (outcome.type === "unknown") end(UNAVAILABLE);
        else fail(outcome.type === "full" ? "the storage is full" : outcome.reason);
      });
    };
    const onFailure = (error: unknown): void =>
      end(error === undefined ? NOT_LOADED : { ...NOT_LOADED, cause: `the load hook has failed: ${messageOf(error)}` });
    const request = { document: name, ...contextField(context) };
    this.hooks.call("load", this.watchedLoad(name), request, { context, reply: onContent, onFailure });
  }

  /** Returns the stamp of a loaded document, if the `change` hook has confirmed all of its changes. */
  private confirmedStampOf(name: string): string | undefined {
    const { documents, change } = this.options;
    const isConfirmed = change !== undefined && documents.isLoaded(name) && !documents.changes.pending.has(name);
    return isConfirmed ? documents.documents.get(name)!.stamp : undefined;
  }

  /**
   * Has the `change` hook called again if the row has lost edits, as after a failover of the database. The document then
   * counts as changed, so it is not dropped before the row has them again.
   */
  private resendIfLost(name: string, content: unknown, stamp: string, context: string | undefined): void {
    const [{ documents }, watch] = [this.options, this.watches.get(name)];
    const row = content instanceof Uint8Array ? content : utf8(JSON.stringify(content ?? null));
    if (watch === undefined || (watch.compared?.stamp === stamp && isSame(watch.compared.row, row))) return;
    // The application may have removed the row of a deleted document.
    const isRemoved = (content ?? undefined) === undefined && !documents.documents.get(name)!.exists;
    const isLost = !isRemoved && isBehind(content, documents.read(name));
    // If storing again has not helped, `load` does not return what `change` gets, and more calls would never end.
    const isNew = isLost && !watch.isResent;
    watch.compared = { row, stamp };
    watch.isResent = isLost;
    if (!isNew) return;
    this.calls.execute({ type: "awaited", command: { type: "resend", name }, context }, ({ type }) => {
      if (type === "done") return;
      delete watch.compared;
      watch.isResent = false;
    });
  }

  /** Returns the `load` hook in a form that notes when it is called and when it answers, even after its timeout. */
  private watchedLoad(name: string): HookCall<LoadRequest, unknown> {
    const [{ load, clock }, watch] = [this.options, this.watches.get(name)];
    if (watch === undefined) return load!;
    const noting = (answer: (value: unknown) => void) => (value: unknown) => {
      watch.isUnanswered = false;
      answer(value);
    };
    return (request, reply, fail) => {
      watch.askedMs = clock.now();
      watch.isUnanswered = true;
      load!(request, noting(reply), noting(fail));
    };
  }

  /** Remembers what is known of a row that was just merged into its document, so that it need not be decoded again. */
  private noteStored(name: string, { type, row }: Step, unloads: number): void {
    const [document, watch] = [this.options.documents.documents.get(name), this.watches.get(name)];
    // Compare the checksum, because another node's load may have come first, and this one then had no effect.
    const isRow = type === "row" && document?.edits === 1 && document.checksum === crc32c(row);
    if (isRow && row.length >= LARGE_BYTES && document.isOpen) rememberIds(row, document.open());
    if (watch !== undefined) watch.seen = { row, unloads: isRow || type === "refresh" ? unloads : undefined };
  }

  /** Decides what to store for a document that the cluster does not have. */
  private loadStep(name: string, row: Uint8Array | undefined): Step | undefined {
    if (row !== undefined) return { type: "row", update: row, row };
    const isUnloaded = this.options.documents.documents.get(name)?.isUnloaded === true;
    return isUnloaded ? { type: "nothing", update: NO_CONTENT, row: NO_CONTENT } : undefined;
  }

  /** Decides what to merge into a loaded document. JSON is never merged, because it has no ids to merge by. */
  private refreshStep(name: string, row: unknown): Step | undefined {
    const { documents } = this.options;
    const watch = this.watches.get(name);
    if (!(row instanceof Uint8Array)) return undefined;
    const unloads = documents.unloadsOf(name);
    if (watch?.seen?.unloads !== unloads || !isSame(watch.seen.row, row)) {
      const doc = documents.read(name);
      if (!covers(idsOf(doc), idsIn(row))) return { type: "refresh", update: diffUpdate(row, doc.stateVector()), row };
    }
    if (watch !== undefined) watch.seen = { row, unloads };
    return undefined;
  }

  private watchOf(name: string): Watch {
    const known = this.watches.get(name);
    if (known !== undefined) return known;
    const watch = { context: undefined, askedMs: -Infinity, isResent: false, isUnanswered: false };
    this.watches.set(name, watch);
    return watch;
  }
}

/** An update to store, and the row from which it was computed. */
interface Step {
  readonly type: Load["type"];
  readonly update: Uint8Array;
  readonly row: Uint8Array;
}

/** An update without structs and without deletions. */
const NO_CONTENT = Uint8Array.of(0, 0);

function isSame(one: Uint8Array, other: Uint8Array): boolean {
  return one === other || (one.length === other.length && one.every((byte, at) => byte === other[at]));
}
