/**
 * The steps before each use of a document: the client is authenticated, this node catches up with the log, and a
 * document that the log does not have is fetched through the `load` hook.
 */

import { ValueLost } from "@quorate/consensus";

import type { ChangeFeedOptions } from "../hooks/change-feed.ts";
import type { HookCall, HookCalls } from "../hooks/hook-calls.ts";
import type { DocumentStore } from "../state/document-store.ts";
import { type Author, IRREVOCABLE } from "../state/revocations.ts";
import { type LoadFailure, type Loading, type OnLoaded, unreached } from "../storage/loading.ts";
import { isFilling, UNFINISHED } from "../storage/moved-log.ts";
import type { Credentials, Granted, Permission } from "./access.ts";
import type { DocumentLog } from "../log/log.ts";

export interface DocumentOpenerOptions extends Pick<ChangeFeedOptions, "change"> {
  readonly documents: DocumentStore;
  readonly authorize: HookCall<Credentials & { readonly document: string }, Permission>;
}

export type OpenResult = Granted | Extract<Permission, { type: "denied" }> | LoadFailure;

const NOT_AUTHENTICATED: LoadFailure = { type: "failed", reason: "the access could not be checked" };

export class DocumentOpener {
  private readonly options: DocumentOpenerOptions;
  private readonly hooks: HookCalls;
  private readonly log: DocumentLog;
  private readonly loading: Loading;

  constructor(options: DocumentOpenerOptions, hooks: HookCalls, log: DocumentLog, loading: Loading) {
    this.options = options;
    this.hooks = hooks;
    this.log = log;
    this.loading = loading;
  }

  /** Authenticates a client, then does what {@link load} does. */
  open(document: string, credentials: Credentials, reply: (result: OpenResult) => void): void {
    const { documents, authorize } = this.options;
    // Note the number of revocations (`epoch`) before asking the application, so that we notice if the user is revoked
    // while we wait.
    const { epoch } = documents.revocations;
    const grant = (permission: Granted): void => {
      const { user = "", context, issuedMs = Infinity } = permission;
      if (issuedMs <= documents.revocations.lastMs(user, document)) {
        return reply({ type: "denied", reason: "the token was revoked" });
      }
      const author = { ...this.authorOf(user, context), epoch };
      if (documents.revocations.isRevoked(author, document)) return this.open(document, credentials, reply);
      if (permission.canWrite) this.renewContext(document, author);
      reply({ ...permission, author });
    };
    const onPermission = (permission: Permission): void => {
      if (permission.type === "denied") return reply(permission);
      const onLoaded: OnLoaded = (failure) => (failure ? reply(failure) : grant(permission));
      this.load(document, onLoaded, permission.context);
    };
    // The values in `context` are masked in the hook's errors. Pass the credentials as the context here, because an
    // error of `authenticate` may quote them.
    const { token, headers } = credentials;
    const context = JSON.stringify([token, headers.cookie, headers.authorization]);
    const handlers = { context, reply: onPermission, onFailure: () => reply(NOT_AUTHENTICATED) };
    this.hooks.call("authenticate", authorize, { ...credentials, document }, handlers);
  }

  /**
   * Makes a document ready for use, and replies with undefined on success. This node then has all edits that were
   * stored before the call, and a new document has its initial content from the `load` hook.
   * @param context - The caller's context for that hook, as JSON.
   */
  load(name: string, reply: OnLoaded, context?: string): void {
    this.log.catchUp(name, (isCurrent) => {
      if (!isCurrent) return reply(unreached(this.log));
      if (isFilling(this.options.documents)) return reply({ type: "failed", reason: UNFINISHED });
      this.whenIntact(name, reply, context);
    });
  }

  /**
   * Returns the author to record when the application itself edits in a user's name. Such an edit is accepted even if
   * that user's access was revoked.
   */
  authorOf(user: string, context?: string): Author {
    // An author goes into the replicated log, so it carries the context only if a `change` hook needs it there.
    const isNeeded = this.options.change !== undefined && context !== undefined;
    return { user, epoch: IRREVOCABLE, ...(isNeeded && { context }) };
  }

  /**
   * Gives a user's undelivered edits the user's new context. Otherwise the `change` hook could be retried for ever with
   * a token that has expired. A failure is ignored, because the user's next edit or connection renews the context too.
   */
  private renewContext(document: string, { user, context }: Author): void {
    const { changes } = this.options.documents;
    if (context === undefined || !changes.isOutdated(document, user, context)) return;
    this.log.execute({ type: "renewContext", document, user, context }, () => {});
  }

  /**
   * Loads the document once this node can read it. If it is damaged on this node's disk, loading waits for the repair.
   */
  private whenIntact(name: string, reply: OnLoaded, context: string | undefined): void {
    try {
      this.options.documents.check(name);
    } catch (error) {
      if (!(error instanceof ValueLost)) throw error;
      // After the repair, call `load` again instead of replying from here. `load` reads through the replicated group,
      // so `reply` is never called while a command is half applied, and its errors are caught.
      if (error.whenFetched !== undefined) return error.whenFetched(() => this.load(name, reply, context));
      return reply({ type: error.isFinal ? "damaged" : "unavailable", reason: error.message });
    }
    this.loading.prepare(name, context, reply);
  }
}
