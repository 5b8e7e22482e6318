/** The operator's commands for documents: list, keep and restore versions, replace, delete, and revoke access. */

import { ValueLost } from "@quorate/consensus";
import { type Doc, DocumentError, replacementOf } from "@quorate/crdt/document";
import type { Outcome } from "@quorate/service";

import type { DocumentVersion } from "../client/content.ts";
import { contextText } from "../hooks/context.ts";
import { copyOf } from "../hooks/readable.ts";
import { TOO_LARGE } from "../rooms/editing.ts";
import { authorsOf } from "../state/authors.ts";
import type { DocumentCommand, DocumentResult } from "../state/commands.ts";
import type { DocumentStore } from "../state/document-store.ts";
import { restoring } from "../state/restoring.ts";
import type { StoredDocument } from "../state/stored-document.ts";
import type { Version } from "../state/versions.ts";
import type { Loading } from "../storage/loading.ts";
import { rowOf } from "../storage/rows.ts";
import { isRefused, type StoreCalls } from "./store-calls.ts";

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
  | { readonly type: "unknown" };

/**
 * Maximum number of attempts to restore a version. An attempt fails if another restore commits first. Keep the number
 * low, because each attempt blocks the node while it copies the document.
 */
const RESTORE_ATTEMPTS = 3;

type AdministrationLoading = Pick<Loading, "prepareLatest" | "recall">;
type AdministrationCalls = Pick<StoreCalls, "catchUp" | "execute">;

export class Administration {
  private readonly documents: DocumentStore;
  private readonly calls: AdministrationCalls;
  private readonly loading: AdministrationLoading;
  private readonly randomId: () => number;
  /** The context for the `load` hook, as JSON. */
  private readonly context: string | undefined;

  constructor(
    documents: DocumentStore,
    calls: AdministrationCalls,
    loading: AdministrationLoading,
    randomId: () => number,
    context?: string,
  ) {
    this.context = context;
    this.documents = documents;
    this.calls = calls;
    this.loading = loading;
    this.randomId = randomId;
  }

  /**
   * Returns the same commands for a caller who may give up. `mayWrite` is asked right before each write, because a command may
   * first have to wait for the `load` hook.
   * @param context - What that hook gets as its context.
   * @throws TypeError if the context is not a JSON value, or is too long.
   */
  guardedBy(mayWrite: () => boolean, context?: unknown): Administration {
    const calls: AdministrationCalls = {
      catchUp: (reply) => this.calls.catchUp(reply),
      execute: (command, reply) =>
        mayWrite() ? this.calls.execute(command, reply) : reply({ type: "refused", reason: "unavailable" }),
    };
    return new Administration(this.documents, calls, this.loading, this.randomId, contextText(context));
  }

  /** Resolves to whether this node has reached a majority. */
  catchUp(): Promise<boolean> {
    return new Promise((resolve) => this.calls.catchUp(resolve));
  }

  /** Lists up to `limit` documents in the order of their names, starting after the name `after`. */
  list(after: string, limit: number): Promise<Answer<readonly DocumentSummary[]>> {
    return this.read(() => {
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
    return this.read(() => {
      const document = this.documents.documents.get(name);
      return document?.exists === true ? versionsOf(document) : undefined;
    });
  }

  /** Keeps the current state as a version. */
  async keep(name: string, label: string): Promise<Answer<undefined>> {
    if (!(await this.recall(name))) return { type: "unavailable" };
    return this.execute({ type: "keep", name, label });
  }

  /**
   * Replaces a document's content by making an ordinary edit, which reaches the application through the `change` hook.
   * @param content - A Yjs update, or JSON with the roots by name.
   */
  replace(name: string, content: object): Promise<Answer<undefined>> {
    return new Promise((resolve) => this.beginReplace(name, content, resolve));
  }

  /** Works like {@link replace}, but passes the answer to a callback. */
  beginReplace(name: string, content: object, reply: (answer: Answer<undefined>) => void): void {
    let wanted: Doc;
    try {
      wanted = copyOf(rowOf(content)!);
      if (wanted.isWaiting) throw new Error("it is only a part of a document");
    } catch (error) {
      return reply({ type: "refused", reason: `the content cannot replace ${name}: ${(error as Error).message}` });
    }
    this.calls.catchUp((isCurrent) =>
      isCurrent ? this.replaceBy(name, wanted, reply) : reply({ type: "unavailable" }),
    );
  }

  async delete(name: string): Promise<Answer<undefined>> {
    if (!(await this.recall(name))) return { type: "unavailable" };
    return new Promise((resolve) => {
      this.calls.execute({ type: "delete", name }, (outcome) => {
        const isDamaged = outcome.type === "refused" && outcome.reason === "valueLost";
        resolve(isDamaged ? this.execute({ type: "deleteDamaged", name }) : answerOf(outcome));
      });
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
    return this.execute({ type: "revokeDocument", document });
  }

  /**
   * Restores the content of a version by making an ordinary edit. The current state is first kept as a version. If
   * another restore commits in the meantime, the edit is computed again.
   */
  restore(name: string, versionMs: number): Promise<Answer<undefined>> {
    return new Promise((resolve) => this.beginRestore(name, versionMs, resolve));
  }

  /** Works like {@link restore}, but passes the answer to a callback. */
  beginRestore(name: string, versionMs: number, reply: (answer: Answer<undefined>) => void): void {
    const attempt = (left: number): void => {
      const document = this.documents.documents.get(name);
      const version = document?.versionAt(versionMs);
      if (document === undefined || version === undefined) {
        return reply({ type: "refused", reason: `${name} has no version of that time` });
      }
      const { restores } = document;
      const update = this.difference(name, version);
      if (update === undefined) return reply({ type: "unavailable" });
      this.calls.execute({ type: "restore", name, versionMs, restores, update }, (outcome) => {
        // Retry at once. The competing restore comes earlier in the log, so this node has already applied it.
        if (isRefused(outcome, "conflict") && left > 1) attempt(left - 1);
        else reply(answerOf(outcome));
      });
    };
    this.calls.catchUp((isCurrent) => {
      if (isCurrent) attempt(RESTORE_ATTEMPTS);
      else reply({ type: "unavailable" });
    });
  }

  private replaceBy(name: string, wanted: Doc, reply: (answer: Answer<undefined>) => void): void {
    const { documents } = this;
    this.loading.prepareLatest(name, this.context, (hindrance) => {
      if (hindrance?.type === "unavailable") return reply({ type: "unavailable" });
      if (hindrance !== undefined) return reply({ type: "refused", reason: hindrance.reason });
      let update: Uint8Array | undefined;
      try {
        update = replacementOf(documents.read(name), wanted);
        if (update === undefined) return reply({ type: "done", value: undefined });
        if (!documents.hasRoomFor(name, update)) return reply({ type: "refused", reason: TOO_LARGE });
      } catch (error) {
        if (error instanceof DocumentError) return reply({ type: "refused", reason: error.message });
        if (error instanceof ValueLost) return reply({ type: "unavailable" });
        throw error;
      }
      const schema = documents.documents.get(name)?.schema ?? 0;
      this.calls.execute({ type: "edit", name, schema, isFirst: true, update }, (outcome) => {
        if (isRefused(outcome, "unloaded")) this.replaceBy(name, wanted, reply);
        else reply(answerOf(outcome));
      });
    });
  }

  /**
   * Computes the update that restores a version. Returns undefined if this node's disk has lost the version or the
   * document.
   */
  private difference(name: string, version: Version): Uint8Array | undefined {
    const { documents } = this;
    try {
      return restoring(documents.read(name), documents.readVersion(name, version), this.randomId());
    } catch (error) {
      if (error instanceof ValueLost) return undefined;
      throw error;
    }
  }

  /** Loads a document that was unloaded, so that a command finds it. Resolves to whether that has worked. */
  private recall(name: string): Promise<boolean> {
    return new Promise((resolve) =>
      this.loading.recall(name, this.context, (hindrance) => resolve(hindrance === undefined)),
    );
  }

  private read<T>(value: () => T): Promise<Answer<T>> {
    return new Promise((resolve) => {
      this.calls.catchUp((isCurrent) => {
        resolve(isCurrent ? { type: "done", value: value() } : { type: "unavailable" });
      });
    });
  }

  private execute(command: DocumentCommand): Promise<Answer<undefined>> {
    return new Promise((resolve) => {
      this.calls.execute(command, (outcome) => resolve(answerOf(outcome)));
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

function answerOf(outcome: Outcome<DocumentResult>): Answer<undefined> {
  if (outcome.type === "refused") {
    return outcome.reason === "valueLost" ? { type: "refused", reason: outcome.text } : { type: "unavailable" };
  }
  if (outcome.type !== "done") return { type: "unknown" };
  const { result } = outcome;
  if (result.type === "refused") return { type: "refused", reason: result.text };
  return { type: "done", value: undefined };
}
