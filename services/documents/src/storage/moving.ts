/**
 * Copies everything but the versions from one log to another, as when an application changes from PostgreSQL to disks.
 * The application's own table cannot carry such a move, because it does not know which documents were deleted, nor
 * whose tokens were revoked.
 */

import type { Answer } from "../gateway/administration.ts";
import type { DocumentGateway } from "../gateway/gateway.ts";
import { STORAGE_FULL } from "../rooms/editing.ts";
import type { Edit } from "../state/commands.ts";
import type { DocumentStore } from "../state/document-store.ts";
import { NO_CONTENT } from "./loading.ts";

/** The log that a move reads or writes. */
export interface MoveEnd {
  readonly gateway: DocumentGateway;
  readonly documents: DocumentStore;
  /** Lists all documents in the log, deleted ones included. */
  readonly names: () => Promise<readonly string[]>;
}

interface MovedDocument {
  readonly name: string;
  /** The whole document. For a deleted one it has only the ids, which keep old copies from bringing the text back. */
  readonly update: Uint8Array;
  readonly schema: number;
  readonly isDeleted: boolean;
  /** Whether the `change` hook has yet to get the document. */
  readonly isUndelivered: boolean;
}

type Outcome = Answer<undefined>;

/** How many documents are copied at once, so that they share the commits of the new log. */
const AT_ONCE = 16;
const DONE: Outcome = { type: "done", value: undefined };
const UNKNOWN: Outcome = { type: "unknown" };

/**
 * Copies the documents, deletions and revocations. It is safe to repeat after a failure.
 * @param mayWrite - Tells whether the caller still waits.
 */
export async function move(from: MoveEnd, to: MoveEnd, mayWrite: () => boolean): Promise<Outcome> {
  const { administration } = to.gateway;
  const revocations = from.documents.revocations.all();
  const steps = [
    ...revocations.map(({ scope, name }) => () => {
      return scope === "user" ? administration.revoke(name) : administration.revokeDocument(name);
    }),
    ...(await from.names()).map((name) => () => copy(name, from, to)),
  ].values();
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

async function copy(name: string, from: MoveEnd, to: MoveEnd): Promise<Outcome> {
  if (!(await catchUp(from, name))) return UNKNOWN;
  const document = from.documents.documents.get(name);
  // Only the application has an unloaded document, and the new log will import it from there.
  if (document === undefined || document.isUnloaded) return DONE;
  const { schema, isDeleted } = document;
  const update = from.documents.read(name).encode();
  return write(to, { name, update, schema, isDeleted, isUndelivered: from.documents.changes.pending.has(name) });
}

async function write(to: MoveEnd, { name, update, schema, isDeleted, isUndelivered }: MovedDocument): Promise<Outcome> {
  const { documents, gateway } = to;
  if (!(await catchUp(to, name))) return UNKNOWN;
  if (documents.isDeleted(name)) return DONE;
  // Store the content as if the `load` hook had returned it, so that neither hook is called for it.
  const load = { type: "row", unloads: documents.unloadsOf(name) } as const;
  const loaded = await store(to, { name, schema: 0, isFirst: false, update, load });
  if (loaded.type !== "done") return loaded;
  if (!(await catchUp(to, name))) return UNKNOWN;
  // The log has ignored that content if it had the document already. An edit merges it then. An edit is also what sets
  // the schema, and makes the `change` hook due.
  const isMerged = gateway.editing.includes(name, update);
  if (!isMerged || (!isDeleted && (schema > 0 || isUndelivered))) {
    const latest = Math.max(schema, documents.documents.get(name)?.schema ?? 0);
    const edited = await store(to, { name, schema: latest, isFirst: false, update: isMerged ? NO_CONTENT : update });
    if (edited.type !== "done") return edited;
  }
  if (!isDeleted) return DONE;
  return new Promise((resolve) =>
    gateway.log.execute({ type: "delete", name }, (outcome) =>
      resolve(outcome.type === "done" && outcome.result.type === "done" ? DONE : UNKNOWN),
    ),
  );
}

function catchUp({ gateway }: MoveEnd, name: string): Promise<boolean> {
  return new Promise((resolve) => gateway.log.catchUp(name, resolve));
}

function store({ gateway }: MoveEnd, edit: Edit): Promise<Outcome> {
  return new Promise((resolve) =>
    gateway.editing.store(edit, (outcome) => {
      if (outcome.type === "stored") return resolve(DONE);
      if (outcome.type === "unknown") return resolve(UNKNOWN);
      const reason = outcome.type === "full" ? STORAGE_FULL : outcome.reason;
      resolve({ type: "refused", reason: `${edit.name} cannot be moved: ${reason}` });
    }),
  );
}
