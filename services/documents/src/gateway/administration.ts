/**
 * The operator's commands for documents: list, keep, restore and remove versions, replace, delete, and revoke access.
 */

import { ValueLost } from "@quorate/consensus";
import { type Doc, DocumentError } from "@quorate/crdt/document";
import type { Clock, Outcome } from "@quorate/service";

import type { DocumentVersion } from "../client/content.ts";
import type { ChangeFeed } from "../hooks/change-feed.ts";
import { contextText } from "../hooks/context.ts";
import { copyOf } from "../hooks/readable.ts";
import { authorsOf } from "../state/authors.ts";
import type { AwaitedCommand, DocumentCommand, DocumentResult, Overwrite } from "../state/commands.ts";
import type { DocumentStore } from "../state/document-store.ts";
import { replacing, restoring } from "../state/restoring.ts";
import type { StoredDocument } from "../state/stored-document.ts";
import type { Version } from "../state/versions.ts";
import type { LoadFailure, Loading } from "../storage/loading.ts";
import { rowOf } from "../storage/rows.ts";
import { isRefused, type DocumentLog } from "../log/log.ts";
import { isMark } from "../storage/moved-log.ts";

export interface DocumentSummary {
  readonly name: string;
  /** The size of the document and its versions on disk. */
  readonly bytes: number;
  readonly edits: number;
  /** Time of the last edit, in milliseconds since 1970. */
  readonly changedMs: number;
}

export type Answer<T> =
  | { readonly type: "done"; readonly value: T }
  | { readonly type: "refused"; readonly reason: string }
  /** This node cannot answer; nothing was changed. */
  | { readonly type: "unavailable" }
  /** The outcome is unknown: the change may have happened, or may still happen. */
  | { readonly type: "unknown" }
  /**
   * The document has changed, but the application has not stored that yet. The `change` hook is retried until it has.
   */
  | { readonly type: "undelivered"; readonly reason: string };

type Reply = (answer: Answer<undefined>) => void;

/**
 * Maximum number of attempts to restore a version. An attempt fails if another restore commits first. Keep the number
 * low, because each attempt blocks the node while it copies the document.
 */
const RESTORE_ATTEMPTS = 3;

export interface AdministrationOptions {
  readonly documents: DocumentStore;
  readonly log: Pick<DocumentLog, "catchUp" | "execute">;
  readonly loading: Pick<Loading, "prepareLatest">;
  readonly feed: Pick<ChangeFeed, "hasHook" | "whenDelivered">;
  readonly clock: Clock;
  readonly randomId: () => number;
  /** The context for the `load` and `change` hooks, as JSON. */
  readonly context?: string | undefined;
  /**
   * Tells whether a caller with its own timeout still waits. It replaces the default limit of the wait for the `change`
   * hook.
   */
  readonly isWaiting?: (() => boolean) | undefined;
}

export class Administration {
  private readonly options: AdministrationOptions;
  private readonly documents: DocumentStore;
  private readonly log: AdministrationOptions["log"];

  constructor(options: AdministrationOptions) {
    this.options = options;
    this.documents = options.documents;
    this.log = options.log;
  }

  /**
   * Returns the same commands for a caller who may give up. `mayWrite` is asked right before each write, because a
   * command may first have to wait for the `load` hook.
   * @param context - What the hooks get as their context.
   * @param isWaiting - See {@link AdministrationOptions.isWaiting}.
   * @throws TypeError if the context is not a JSON value, or is too long.
   */
  guardedBy(mayWrite: () => boolean, context?: unknown, isWaiting?: () => boolean): Administration {
    const log: AdministrationOptions["log"] = {
      catchUp: (name, reply) => this.log.catchUp(name, reply),
      execute: (command, reply) =>
        mayWrite() ? this.log.execute(command, reply) : reply({ type: "refused", reason: "unavailable" }),
    };
    return new Administration({ ...this.options, log, context: contextText(context), isWaiting });
  }

  /** Resolves to whether this node has reached the log. */
  catchUp(): Promise<boolean> {
    return new Promise((resolve) => this.log.catchUp(undefined, resolve));
  }

  /** Lists up to `limit` of a cluster's documents in the order of their names, starting after the name `after`. */
  list(after: string, limit: number): Promise<Answer<readonly DocumentSummary[]>> {
    return this.read(undefined, () => {
      let names: string[] = [];
      let last: string | undefined;
      for (const [name, { exists }] of this.documents.documents) {
        if (!exists || name <= after || (last !== undefined && name > last)) continue;
        names.push(name);
        if (names.length < 2 * limit) continue;
        names = names.toSorted().slice(0, limit);
        last = names.at(-1);
      }
      return names
        .toSorted()
        .slice(0, limit)
        .map((name) => {
          const { bytes, edits, changedMs } = this.documents.documents.get(name)!;
          return { name, bytes, edits, changedMs };
        });
    });
  }

  /** Lists a document's versions. The value is undefined if there is no such document. */
  versions(name: string): Promise<Answer<readonly DocumentVersion[] | undefined>> {
    return this.read(name, () => {
      const document = this.documents.documents.get(name);
      return document?.exists === true ? versionsOf(document) : undefined;
    });
  }

  /** Keeps the current state as a version. */
  async keep(name: string, label: string): Promise<Answer<undefined>> {
    const { loading, context } = this.options;
    const failure = await new Promise<LoadFailure | undefined>((resolve) =>
      loading.prepareLatest(name, context, resolve),
    );
    return failure === undefined ? this.execute({ type: "keep", name, label }) : answerOfFailure(failure);
  }

  /** Removes a version. It is no error if the document lacks it, so that the call can be repeated. */
  removeVersion(name: string, versionMs: number): Promise<Answer<undefined>> {
    return new Promise((resolve) => {
      this.log.execute({ type: "removeVersion", name, versionMs }, (outcome) => {
        // Unloading has removed all of the document's versions.
        resolve(isRefused(outcome, "unloaded") ? { type: "done", value: undefined } : answerOf(outcome));
      });
    });
  }

  /**
   * Replaces a document's content by making an ordinary edit, and waits until the `change` hook has stored it.
   * @param content - A Yjs update, or JSON with the roots by name.
   */
  replace(name: string, content: object): Promise<Answer<undefined>> {
    return new Promise((resolve) => this.beginReplace(name, content, resolve));
  }

  /** Works like {@link replace}, but passes the answer to a callback. */
  beginReplace(name: string, content: object, reply: Reply): void {
    let wanted: Doc;
    try {
      wanted = copyOf(rowOf(content)!);
      if (wanted.isWaiting) throw new Error("it is only a part of a document");
    } catch (error) {
      return reply({ type: "refused", reason: `the content cannot replace ${name}: ${(error as Error).message}` });
    }
    this.replaceBy(name, wanted, reply);
  }

  /**
   * Deletes a document, and waits until the `change` hook has stored that. A name that was never used is refused,
   * unless `mayBeMissing` is set.
   */
  delete(name: string, { mayBeMissing = false }: { mayBeMissing?: boolean } = {}): Promise<Answer<undefined>> {
    return new Promise((resolve) => this.beginDelete(name, resolve, mayBeMissing));
  }

  /** Works like {@link delete}, but passes the answer to a callback. */
  beginDelete(name: string, reply: Reply, mayBeMissing: boolean = false): void {
    this.options.loading.prepareLatest(name, this.options.context, (failure) => {
      if (failure !== undefined && failure.type !== "damaged") return reply(answerOfFailure(failure));
      // A deletion may be repeated, to wait for the `change` hook again or to renew its context.
      const isKnown = this.documents.documents.get(name)?.exists === true || this.documents.isDeleted(name);
      if (!isKnown && !mayBeMissing) return reply({ type: "refused", reason: `there is no document ${name}` });
      this.overwrite({ type: "delete", name }, reply, () => this.beginDelete(name, reply, mayBeMissing));
    });
  }

  /** Closes a user's sessions on all nodes. No later edit from those sessions is stored. */
  revoke(user: string): Promise<Answer<undefined>> {
    return this.execute({ type: "revoke", user });
  }

  /**
   * Makes every session of a document authenticate again, on all nodes. A session's edits are not stored until it has.
   */
  revokeDocument(document: string): Promise<Answer<undefined>> {
    if (isMark(document)) return Promise.resolve({ type: "refused", reason: "this name is reserved for moves" });
    return this.execute({ type: "revokeDocument", document });
  }

  /**
   * Restores the content of a version by making an ordinary edit, and waits until the `change` hook has stored it. The
   * current state is first kept as a version. If another restore commits in the meantime, the edit is computed again.
   */
  restore(name: string, versionMs: number): Promise<Answer<undefined>> {
    return new Promise((resolve) => this.beginRestore(name, versionMs, resolve));
  }

  /** Works like {@link restore}, but passes the answer to a callback. */
  beginRestore(name: string, versionMs: number, reply: Reply): void {
    const attempt = (left: number): void => {
      const document = this.documents.documents.get(name);
      const version = document?.versionAt(versionMs);
      if (document === undefined || version === undefined) {
        return reply({ type: "refused", reason: `${name} has no version of that time` });
      }
      const { restores } = document;
      const update = this.difference(name, version);
      if (update === undefined) return reply({ type: "unavailable" });
      this.log.execute(this.withContext({ type: "restore", name, versionMs, restores, update }), (outcome) => {
        // Retry at once. The competing restore comes earlier in the log, so this node has already applied it.
        if (isRefused(outcome, "conflict") && left > 1) attempt(left - 1);
        else this.replyWhenStored(name, "restored", answerOf(outcome), reply);
      });
    };
    this.log.catchUp(name, (isCurrent) => {
      if (isCurrent) attempt(RESTORE_ATTEMPTS);
      else reply({ type: "unavailable" });
    });
  }

  private replaceBy(name: string, wanted: Doc, reply: Reply): void {
    const { documents, loading } = this.options;
    loading.prepareLatest(name, this.options.context, (failure) => {
      if (failure !== undefined) return reply(answerOfFailure(failure));
      let update: Uint8Array;
      try {
        update = replacing(documents.read(name), wanted, this.options.randomId());
        const reason = documents.sizeFault(name, update, this.options.clock.now());
        if (reason !== "") return reply({ type: "refused", reason });
      } catch (error) {
        if (error instanceof DocumentError) return reply({ type: "refused", reason: error.message });
        if (error instanceof ValueLost) return reply({ type: "unavailable" });
        throw error;
      }
      const restores = documents.documents.get(name)?.restores ?? 0;
      this.overwrite({ type: "replace", name, restores, update }, reply, () => this.replaceBy(name, wanted, reply));
    });
  }

  /**
   * Executes a command and waits until the application has stored its effect.
   * @param again - Starts over, if the command was based on a state that the document no longer has.
   */
  private overwrite(command: Overwrite, reply: Reply, again: () => void): void {
    const { name } = command;
    this.log.execute(this.withContext(command), (outcome) => {
      if (isRefused(outcome, "unloaded") || isRefused(outcome, "conflict")) return again();
      if (command.type === "delete" && outcome.type === "refused" && outcome.reason === "valueLost") {
        return this.overwrite({ type: "deleteDamaged", name }, reply, again);
      }
      this.replyWhenStored(name, command.type === "replace" ? "replaced" : "deleted", answerOf(outcome), reply);
    });
  }

  /** @param done - The word for what the command has done to the document. */
  private replyWhenStored(name: string, done: string, answer: Answer<undefined>, reply: Reply): void {
    const { feed, isWaiting } = this.options;
    if (answer.type !== "done" || !feed.hasHook) return reply(answer);
    const onEnd = (failure: string | undefined): void => {
      const reason = `${name} is ${done} here, but the change hook has yet to store that: ${failure}`;
      reply(failure === undefined ? answer : { type: "undelivered", reason });
    };
    feed.whenDelivered(name, onEnd, isWaiting);
  }

  /**
   * Adds the context to a command if there is a `change` hook. That runs on the leader, which has only the log to go
   * by.
   */
  private withContext(command: AwaitedCommand): DocumentCommand {
    return this.options.feed.hasHook ? { type: "awaited", command, context: this.options.context } : command;
  }

  /**
   * Computes the update that restores a version. Returns undefined if this node's disk has lost the version or the
   * document.
   */
  private difference(name: string, version: Version): Uint8Array | undefined {
    const { documents } = this;
    try {
      return restoring(documents.read(name), documents.readVersion(name, version), this.options.randomId());
    } catch (error) {
      if (error instanceof ValueLost) return undefined;
      throw error;
    }
  }

  private read<T>(name: string | undefined, value: () => T): Promise<Answer<T>> {
    return new Promise((resolve) => {
      this.log.catchUp(name, (isCurrent) => {
        resolve(isCurrent ? { type: "done", value: value() } : { type: "unavailable" });
      });
    });
  }

  private execute(command: DocumentCommand): Promise<Answer<undefined>> {
    return new Promise((resolve) => {
      this.log.execute(command, (outcome) => resolve(answerOf(outcome)));
    });
  }
}

export function versionsOf(document: StoredDocument): readonly DocumentVersion[] {
  return document.versions.map(({ timeMs, label, content }) => ({
    timeMs,
    label,
    authors: authorsOf(document, timeMs),
    bytes: content.length,
  }));
}

function answerOfFailure({ type, reason, cause }: LoadFailure): Answer<undefined> {
  if (type === "unavailable") return { type };
  return { type: "refused", reason: cause === undefined ? reason : `${reason}: ${cause}` };
}

function answerOf(outcome: Outcome<DocumentResult>): Answer<undefined> {
  if (outcome.type === "refused") {
    return outcome.reason === "valueLost" ? { type: "refused", reason: outcome.text } : { type: "unavailable" };
  }
  if (outcome.type !== "done") return { type: "unknown" };
  const { result } = outcome;
  if (result.type === "refused") return { type: "refused", reason: result.text };
  return { type: "done", value: undefined };
}
