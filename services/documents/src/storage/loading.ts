/**
 * Imports a document's content from the application into the log, through the `load` hook. That happens when the
 * document is first used, and again after it was unloaded. Several nodes may call the hook at once, and the log decides
 * whose result counts.
 */

import { contextField, messageOf } from "../hooks/context.ts";
import type { HookCall, HookCalls, HookCallsOptions } from "../hooks/hook-calls.ts";
import type { LoadRequest } from "../hooks/hooks.ts";
import type { DocumentLog } from "../log/log.ts";
import { type Editing, STORAGE_FULL } from "../rooms/editing.ts";
import type { DocumentStore } from "../state/document-store.ts";
import { rowOf } from "./rows.ts";

export interface LoadingOptions extends Pick<HookCallsOptions, "onHookFailure"> {
  readonly documents: DocumentStore;
  readonly load?: HookCall<LoadRequest, unknown> | undefined;
  /** Called whenever someone opens, reads or writes a document through this node. */
  readonly onUse?: (name: string) => void;
}

/**
 * Why a document cannot be used right now.
 * - `failed`: a hook has failed.
 * - `unavailable`: this node cannot serve the document, but another node may.
 * - `damaged`: no member has a good copy of the document.
 */
export interface LoadFailure {
  readonly type: "failed" | "unavailable" | "damaged";
  readonly reason: string;
  /** The hook's error. Operators get it and clients do not, because it may reveal how the application works. */
  readonly cause?: string;
}

export type OnLoaded = (failure: LoadFailure | undefined) => void;

const NOT_LOADED: LoadFailure = { type: "failed", reason: "the document could not be loaded" };
/** An update without structs and without deletions. */
export const NO_CONTENT: Uint8Array = Uint8Array.of(0, 0);

export class Loading {
  private readonly options: LoadingOptions;
  private readonly hooks: HookCalls;
  private readonly log: DocumentLog;
  private readonly editing: Editing;
  /** For each document whose `load` hook is running, the callers that wait for it. */
  private readonly running = new Map<string, OnLoaded[]>();

  constructor(options: LoadingOptions, hooks: HookCalls, log: DocumentLog, editing: Editing) {
    this.options = options;
    this.hooks = hooks;
    this.log = log;
    this.editing = editing;
  }

  /**
   * Loads a document if the log does not have it. Replies with undefined when the document can be used. The node must
   * have caught up with the log.
   */
  prepare(name: string, context: string | undefined, reply: OnLoaded): void {
    const { documents, load, onUse, onHookFailure } = this.options;
    onUse?.(name);
    if (load === undefined && documents.documents.get(name)?.isUnloaded === true) {
      // The content exists only in the application's database, so the document must not be served as an empty one.
      const cause = `${name} was unloaded, and this node has no load hook`;
      onHookFailure("load", new Error(cause));
      reply({ ...NOT_LOADED, cause });
    } else if (load === undefined || documents.isLoaded(name)) reply(undefined);
    else this.read(name, context, reply);
  }

  /** Catches up with the log and loads a document for an operator's command. */
  prepareLatest(name: string, context: string | undefined, reply: OnLoaded): void {
    this.log.catchUp(name, (isCurrent) => {
      if (!isCurrent) reply(unreached(this.log));
      else this.prepare(name, context, reply);
    });
  }

  /** Calls the `load` hook and stores its result. Callers for the same document share one call. */
  private read(name: string, context: string | undefined, reply: OnLoaded): void {
    const { documents, load, onHookFailure } = this.options;
    const waiting = this.running.get(name);
    if (waiting !== undefined) return void waiting.push(reply);
    const all = [reply];
    this.running.set(name, all);
    const unloads = documents.unloadsOf(name);
    const end: OnLoaded = (failure) => {
      this.running.delete(name);
      // If the document was unloaded while the hook ran, the hook may have returned a row without the latest edits. The
      // store has ignored that result, so call the hook again.
      const isOutdated = failure === undefined && documents.documents.get(name)?.isUnloaded === true;
      for (const each of all.splice(0)) {
        if (isOutdated) this.read(name, context, each);
        else each(failure);
      }
    };
    const fail = (reason: string): void => {
      const cause = `what the load hook has returned for ${name} cannot be stored: ${reason}`;
      onHookFailure("load", new Error(cause));
      end({ ...NOT_LOADED, cause });
    };
    const onContent = (content: unknown): void => {
      if (documents.unloadsOf(name) !== unloads || documents.isLoaded(name)) return end(undefined);
      let row: Uint8Array | undefined;
      try {
        row = rowOf(content);
      } catch (error) {
        return fail(messageOf(error));
      }
      if (row === undefined && !documents.documents.has(name)) {
        // There is nothing to store. Catch up again, because another node may have loaded and edited the document
        // meanwhile.
        return this.log.catchUp(name, (isCurrent) => end(isCurrent ? undefined : unreached(this.log)));
      }
      const [type, update] = row === undefined ? (["nothing", NO_CONTENT] as const) : (["row", row] as const);
      this.editing.store({ name, schema: 0, isFirst: false, update, load: { type, unloads } }, (outcome) => {
        if (outcome.type === "stored") end(undefined);
        else if (outcome.type === "unknown") end(unreached(this.log));
        else fail(outcome.type === "full" ? STORAGE_FULL : outcome.reason);
      });
    };
    const onFailure = (error: unknown): void =>
      end(error === undefined ? NOT_LOADED : { ...NOT_LOADED, cause: `the load hook has failed: ${messageOf(error)}` });
    const request = { document: name, ...contextField(context) };
    this.hooks.call("load", load!, request, { context, reply: onContent, onFailure });
  }
}

export function unreached(log: DocumentLog): LoadFailure {
  return { type: "unavailable", reason: log.unreachable };
}
