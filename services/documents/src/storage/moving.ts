/**
 * Copies everything but the versions from one log to another, as when an application changes from PostgreSQL to disks.
 * The application's own table cannot carry such a move, because it does not know which documents were deleted, nor
 * whose tokens were revoked.
 *
 * A move never merges two histories, because neither log knows which of them is the later one. The target may have
 * only what an earlier attempt at the same move has copied. Both logs are closed to their users before the copying
 * begins (moved-log.ts).
 */

import { includes } from "@quorate/crdt/document";

import type { Answer } from "../gateway/administration.ts";
import type { DocumentGateway } from "../gateway/gateway.ts";
import { copyOf } from "../hooks/readable.ts";
import { STORAGE_FULL } from "../rooms/editing.ts";
import type { DocumentCommand, Edit } from "../state/commands.ts";
import type { DocumentStore } from "../state/document-store.ts";
import { type LoadFailure, NO_CONTENT } from "./loading.ts";
import { isFilling, isMark, isMoved, MARKS, UNFINISHED } from "./moved-log.ts";

/** The log that a move reads or writes. */
export interface MoveEnd {
  readonly gateway: DocumentGateway;
  readonly documents: DocumentStore;
  /** Lists all documents in the log, deleted ones included. */
  readonly names: () => Promise<readonly string[]>;
}

export interface MoveOptions {
  /** Tells whether the caller still waits. */
  readonly mayWrite: () => boolean;
  /** Whether the caller accepts that labelled versions stay behind. */
  readonly dropLabelledVersions: boolean;
}

interface MovedDocument {
  readonly name: string;
  /** The whole document. For a deleted one it has only the ids, which keep old copies from bringing the text back. */
  readonly update: Uint8Array;
  readonly schema: number;
  readonly isDeleted: boolean;
  /** Whether the `change` hook has yet to get the document. */
  readonly isUndelivered: boolean;
  /** The context with which the `change` hook is to get it, as JSON. */
  readonly context: string | undefined;
  /** Whether it was replaced, restored or deleted in this log, and not only copied or edited. */
  readonly wasReplaced: boolean;
}

type Outcome = Answer<undefined>;
type Failure = Exclude<Outcome, { readonly type: "done" }>;
type Step = () => Promise<Outcome>;

/** How many documents are copied at once, so that they share the commits of the new log. */
const AT_ONCE = 16;
const DONE: Outcome = { type: "done", value: undefined };
const UNKNOWN: Failure = { type: "unknown" };
const USE_EMPTY_LOG =
  "if the target has the latest edits, go on using it. Otherwise move into an empty log: a new dataDir, or a database after DROP SCHEMA quorate_documents CASCADE";

/** Copies the documents, deletions and revocations. It is safe to repeat after a failure. */
export async function move(from: MoveEnd, to: MoveEnd, options: MoveOptions): Promise<Outcome> {
  if (!(await catchUp(from, undefined))) return UNKNOWN;
  // A move that is refused from the start must not interrupt the source's editors.
  const checked = await check(from, to, options);
  if (checked.type !== "done") return checked;
  if (!options.mayWrite()) return UNKNOWN;
  const [wasMoved, wasFilling] = [isMoved(from.documents), isFilling(to.documents)];
  let outcome = await mark(to, MARKS.filling);
  if (outcome.type === "done") outcome = await mark(from, MARKS.moved);
  // Either log may have changed between the check and its mark.
  if (outcome.type === "done") outcome = await check(from, to, options);
  if (outcome.type === "done") outcome = await copyAll(from, to, options);
  // Nothing has been copied, so the target may go on as it was.
  else if (!wasFilling) await mark(to, MARKS.filled);
  if (outcome.type === "done") return mark(to, MARKS.filled);
  if (!wasMoved) await mark(from, MARKS.resumed);
  return outcome;
}

function mark(end: MoveEnd, name: string): Promise<Outcome> {
  return execute(end, { type: "revokeDocument", document: name });
}

async function check(from: MoveEnd, to: MoveEnd, { mayWrite, dropLabelledVersions }: MoveOptions): Promise<Outcome> {
  if (!(await catchUp(to, undefined))) return UNKNOWN;
  const [names, present] = await Promise.all([from.names(), to.names()]);
  const checks = [
    ...present.map((name) => () => checkHistory(name, from, to)),
    ...(dropLabelledVersions ? [] : names).map((name) => () => checkVersions(name, from)),
  ];
  const checked = await runAll(checks, mayWrite);
  if (checked.type !== "done") return checked;
  if (isMoved(to.documents)) return { type: "refused", reason: `the target has been moved itself: ${USE_EMPTY_LOG}` };
  return isFilling(from.documents) ? { type: "refused", reason: UNFINISHED } : DONE;
}

async function copyAll(from: MoveEnd, to: MoveEnd, { mayWrite }: MoveOptions): Promise<Outcome> {
  const names = await from.names();
  const all = from.documents.revocations.all().filter(({ scope, name }) => scope === "user" || !isMark(name));
  const revocations = all.map(({ scope, name }) => () => {
    return execute(to, scope === "user" ? { type: "revoke", user: name } : { type: "revokeDocument", document: name });
  });
  return runAll([...revocations, ...names.map((name) => () => copy(name, from, to))], mayWrite);
}

async function runAll(all: readonly Step[], mayWrite: () => boolean): Promise<Outcome> {
  const steps = all.values();
  let failure: Outcome | undefined;
  const work = async (): Promise<void> => {
    for (const step of steps) {
      if (failure !== undefined) return;
      const outcome = mayWrite() ? await step() : UNKNOWN;
      // Other steps may have written already, so even a log that was not reached leaves the outcome unknown.
      if (outcome.type !== "done") failure ??= outcome.type === "refused" ? outcome : UNKNOWN;
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, work));
  return failure ?? DONE;
}

/** Refuses the move unless the target's document is a copy of the source's. */
async function checkHistory(name: string, from: MoveEnd, to: MoveEnd): Promise<Outcome> {
  const present = await read(to, name);
  if (present.type !== "done") return present;
  if (present.value === undefined) return DONE;
  const original = await read(from, name);
  if (original.type !== "done") return original;
  if (original.value !== undefined && isCopy(present.value, original.value)) return DONE;
  return otherHistory(name);
}

async function checkVersions(name: string, from: MoveEnd): Promise<Outcome> {
  if (!(await catchUp(from, name))) return UNKNOWN;
  if (from.documents.documents.get(name)?.versions.some(({ label }) => label !== "") !== true) return DONE;
  const remedy = "save those that you need with content().read, and then pass dropLabelledVersions: true";
  return { type: "refused", reason: `${name} has labelled versions, which a move does not copy: ${remedy}` };
}

async function copy(name: string, from: MoveEnd, to: MoveEnd): Promise<Outcome> {
  if (!(await catchUp(from, name))) return UNKNOWN;
  const document = from.documents.documents.get(name);
  // The new log will import an unloaded document from the application. But it would not get a schema that way.
  if (document?.isUnloaded === true && document.schema === 0) return DONE;
  const original = await read(from, name);
  if (original.type !== "done") return original;
  return original.value === undefined ? DONE : write(to, original.value);
}

/** Reads a document, after loading it again if it was unloaded. The value is undefined if the log never had it. */
async function read(end: MoveEnd, name: string): Promise<Answer<MovedDocument | undefined>> {
  const { documents, gateway } = end;
  for (;;) {
    if (!(await catchUp(end, name))) return UNKNOWN;
    const document = documents.documents.get(name);
    if (document === undefined) return { type: "done", value: undefined };
    if (!document.isUnloaded) {
      const { schema, isDeleted, restores } = document;
      const [update, isUndelivered] = [documents.read(name).encode(), documents.changes.pending.has(name)];
      const [context, wasReplaced] = [documents.changes.contextOf(name), restores > 0];
      return { type: "done", value: { name, update, schema, isDeleted, isUndelivered, context, wasReplaced } };
    }
    const failure = await new Promise<LoadFailure | undefined>((resolve) =>
      gateway.loading.prepare(name, undefined, resolve),
    );
    if (failure?.type === "unavailable") return UNKNOWN;
    if (failure !== undefined) return cannotMove(name, failure.cause ?? failure.reason);
  }
}

async function write(to: MoveEnd, document: MovedDocument): Promise<Outcome> {
  const [{ documents }, { name, update, schema, isDeleted, isUndelivered, context }] = [to, document];
  if (!(await catchUp(to, name))) return UNKNOWN;
  if (documents.isDeleted(name)) return DONE;
  const latest = Math.max(schema, documents.documents.get(name)?.schema ?? 0);
  // Store the content as if the `load` hook had returned it, so that neither hook is called for it. The log ignores it
  // if an earlier attempt has stored it.
  const load = { type: "row", unloads: documents.unloadsOf(name) } as const;
  const loaded = await store(to, { name, schema: 0, isFirst: false, update, load });
  if (loaded.type !== "done") return loaded;
  // The log also ignores the content if a `load` hook of the target came first.
  const present = await read(to, name);
  if (present.type !== "done") return present;
  if (present.value === undefined || !includes(copyOf(present.value.update), update)) return otherHistory(name);
  if (isDeleted) {
    const command = { type: "delete", name } as const;
    return execute(to, context === undefined ? command : { type: "awaited", command, context });
  }
  if (schema === 0 && !isUndelivered) return DONE;
  // An edit sets the schema, and makes the `change` hook due.
  const edit = { name, schema: latest, isFirst: false, update: NO_CONTENT };
  const edited = await execute(to, { type: "edits", edits: [edit] });
  if (edited.type !== "done" || context === undefined) return edited;
  // The context for the hook travels with an `awaited` command, so wrap a replacement that changes nothing in one.
  const restores = documents.documents.get(name)?.restores ?? 0;
  return execute(to, { type: "awaited", command: { type: "replace", name, restores, update: NO_CONTENT }, context });
}

/** Executes a command directly in the log, which lets it pass although the log is closed to its users. */
function execute({ gateway }: MoveEnd, command: DocumentCommand): Promise<Outcome> {
  return new Promise((resolve) =>
    gateway.log.execute(command, (outcome) => {
      if (outcome.type !== "done") return resolve(UNKNOWN);
      const results = outcome.result.type === "edits" ? outcome.result.results : [outcome.result];
      resolve(results.every(({ type }) => type === "done") ? DONE : UNKNOWN);
    }),
  );
}

function catchUp({ gateway }: MoveEnd, name: string | undefined): Promise<boolean> {
  return new Promise((resolve) => gateway.log.catchUp(name, resolve));
}

function store({ gateway }: MoveEnd, edit: Edit): Promise<Outcome> {
  return new Promise((resolve) =>
    gateway.editing.store(edit, (outcome) => {
      if (outcome.type === "stored") return resolve(DONE);
      if (outcome.type === "unknown") return resolve(UNKNOWN);
      resolve(cannotMove(edit.name, outcome.type === "full" ? STORAGE_FULL : outcome.reason));
    }),
  );
}

function isCopy(present: MovedDocument, original: MovedDocument): boolean {
  // An attempt may have ended between the copy of a deleted document's ids and the deletion. A document that was
  // deleted and then created again without content has the same ids, so only its replacement tells it apart.
  const awaitsDeletion = original.isDeleted && !present.wasReplaced;
  if (present.isDeleted !== original.isDeleted && !awaitsDeletion) return false;
  return includes(copyOf(present.update), original.update) && includes(copyOf(original.update), present.update);
}

function otherHistory(name: string): Failure {
  return { type: "refused", reason: `the target has another history of ${name}: ${USE_EMPTY_LOG}` };
}

function cannotMove(name: string, reason: string): Failure {
  return { type: "refused", reason: `${name} cannot be moved: ${reason}` };
}
