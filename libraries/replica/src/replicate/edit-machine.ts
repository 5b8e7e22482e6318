/**
 * The replicated state behind `replicate`. Its log holds the edits that commands have made, not the commands (passive
 * replication). So no code of the application runs when the log is read again, and new code cannot alter history.
 *
 * Edits are only right for the state from which they were computed. So each proposal names its parent, the proposal
 * that has produced that state, and the machine rejects it if another one has come in between. The steps of a migration
 * are chained in the same way: see migrator.ts.
 */

import type { CommandCodec, Machine } from "../open/machine.ts";
import { applyEdits, type Edit } from "./json/edits.ts";
import { parseJson, watched } from "./json/long-work.ts";
import { JsonSink, JsonSource } from "./json/snapshot.ts";
import { fromJson, toJson } from "./json/stored.ts";

/**
 * The version of the format of log entries and snapshots. It has nothing to do with the version of the application's
 * state. Format 0 has no field for its number, and no migrations. Apart from that it is the same.
 */
const FORMAT = 1;

/**
 * The value that edits apply to. It is declared as a type rather than an interface, so that it is assignable to
 * `StoredObject`.
 */
export type Root = {
  /** The version of the state's format; 0 before the first command. */
  version: number;
  state?: unknown;
};

/** The value that `apply` returned, or the message of the error that it threw. */
export type Answer = { readonly result?: unknown } | { readonly error: string };

/** Records an instance's last request that has taken effect, together with its answers. */
export interface Receipt {
  /** The id of the log entry (the proposal) that carried the request's changes. */
  readonly id: string;
  /** The id of the request. */
  readonly request: string;
  /**
   * One answer for each executed command. If the request did not fit into one log entry, only its first commands were
   * executed.
   */
  readonly answers: readonly Answer[];
}

/** The outcome of one request, as the log stores it in JSON. */
export interface Proposal extends Receipt {
  readonly parent: string;
  /** The name of the instance that has made the request. */
  readonly from: string;
  /** Whether that instance ran the commands itself, as a "guest", because the leader runs different code. */
  readonly isGuest: boolean;
  /** The edits of each command. */
  readonly edits: readonly (readonly Edit[])[];
}

/** A migration that is under way. */
interface Migration {
  /** A random id, by which its author recognises it. */
  readonly attempt: string;
  /** The name of the instance that runs it. */
  readonly from: string;
  /** The version that the state will have. */
  readonly version: number;
  /** How long the other instances wait for each of its steps. */
  readonly patienceMs: number;
  /** The new state's JSON text so far. */
  readonly pieces: readonly string[];
}

export type MigrationStep =
  | ({ readonly type: "begin" } & Omit<Migration, "pieces">)
  /**
   * The last piece replaces the state. If all pieces are empty, the state stays as it is, and only its version rises.
   */
  | { readonly type: "piece"; readonly text: string; readonly isLast: boolean }
  | { readonly type: "abort" };

interface MigrationEntry {
  readonly id: string;
  readonly parent: string;
  readonly step: MigrationStep;
}

/** Returns the JSON text of a log entry with these fields. */
export function entryOf(fields: MigrationEntry | Partial<Proposal>): string {
  return JSON.stringify({ format: FORMAT, ...fields });
}

/**
 * One immutable version of the replicated data: the application's state, and a record of each instance's last executed
 * request.
 */
export interface Head {
  /** The id of the last accepted entry. */
  readonly id: string;
  readonly root: Root;
  /** Each instance's last executed request with its answers, by instance name. */
  readonly receipts: ReadonlyMap<string, Receipt>;
  readonly migration?: Migration | undefined;
}

export type MachineEvent =
  /** `roots` has the state before the first command of the proposal, and after each one. */
  | { readonly type: "accepted"; readonly proposal: Proposal; readonly roots: readonly Root[] }
  | { readonly type: "rejected"; readonly proposal: Proposal }
  /** A migration has made a step that leaves the state as it is. */
  | { readonly type: "migrating" }
  /** A snapshot or a migration has replaced the whole state. */
  | { readonly type: "replaced" };

/** The codec for log entries. An entry is submitted as ready-made JSON text, and is parsed only when it is applied. */
const proposals: CommandCodec<string> = {
  encode: (json) => Buffer.from(json),
  decode: (bytes) => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString(),
};

/** The state machine that applies proposals. A proposal's result is whether it was accepted. */
export class EditMachine implements Machine<string, boolean> {
  readonly codec: CommandCodec<string> = proposals;
  /** Each version of the state is immutable, so new entries can be applied while a snapshot is being written. */
  readonly hasIsolatedSnapshots = true;
  head: Head = { id: "", root: { version: 0 }, receipts: new Map() };
  private readonly onEvent: (event: MachineEvent) => void;

  constructor(onEvent: (event: MachineEvent) => void) {
    this.onEvent = onEvent;
  }

  apply(json: string): boolean {
    // The cast is safe because only a `Runner` and its `Migrator` submit entries.
    const entry = checkFormat(parseJson(json)) as Proposal | MigrationEntry;
    return watched(() => ("step" in entry ? this.applyStep(entry) : this.applyProposal(entry)));
  }

  private applyProposal(proposal: Proposal): boolean {
    if (proposal.parent !== this.head.id) {
      this.onEvent({ type: "rejected", proposal });
      return false;
    }
    const roots = [this.head.root];
    for (const edits of proposal.edits) roots.push(applyEdits(roots.at(-1)!, edits));
    this.head = advance(this.head, proposal, roots.at(-1));
    this.onEvent({ type: "accepted", proposal, roots });
    return true;
  }

  private applyStep({ id, parent, step }: MigrationEntry): boolean {
    const { root, receipts, migration } = this.head;
    const isNext = parent === this.head.id;
    if (step.type === "begin") {
      // A migration may begin after any command, or a busy leader would always come first. But to replace another
      // migration, its author must have seen that one's last step.
      if (root.version === 0 || root.version >= step.version || (migration !== undefined && !isNext)) return false;
      const { attempt, from, version, patienceMs } = step;
      this.head = { id, root, receipts, migration: { attempt, from, version, patienceMs, pieces: [] } };
    } else if (migration === undefined || !isNext) return false;
    else if (step.type === "abort") this.head = { id, root, receipts };
    else if (step.isLast) {
      const json = migration.pieces.join("") + step.text;
      const state = json === "" ? root.state : fromJson(parseJson(json));
      this.head = { id, root: { version: migration.version, state }, receipts };
    } else this.head = { id, root, receipts, migration: { ...migration, pieces: [...migration.pieces, step.text] } };
    this.onEvent({ type: this.head.root === root ? "migrating" : "replaced" });
    return true;
  }

  snapshot(): Iterable<Uint8Array> {
    const { id, root, receipts, migration = null } = this.head;
    const others = { receipts: JSON.stringify([...receipts]), migration: fromJson(migration) };
    return piecesOf(new JsonSource({ format: FORMAT, id, root, ...others } satisfies Snapshot));
  }

  async restore(pieces: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): Promise<void> {
    const sink = new JsonSink();
    for await (const piece of pieces) sink.write(piece);
    sink.finish();
    // The casts are safe because the sink has read what `snapshot` wrote.
    const { id, root, receipts, migration = null } = checkFormat(sink.value) as Snapshot;
    this.head = {
      id,
      root,
      receipts: new Map(JSON.parse(receipts) as [string, Receipt][]),
      migration: (toJson(migration) as Migration | null) ?? undefined,
    };
    this.onEvent({ type: "replaced" });
  }
}

function checkFormat(stored: unknown): unknown {
  const { format = 0 } = Object(stored);
  if (format <= FORMAT) return stored;
  throw new Error(`its data has format ${format}, which a later release of Quorate wrote: use that release`);
}

/**
 * The replicated data in the shape that a snapshot stores. The snapshot writer expects large arrays and objects to be
 * B-trees. The receipts are plain values, so they are stored as one JSON string.
 */
type Snapshot = {
  readonly format: number;
  readonly id: string;
  readonly root: Root;
  readonly receipts: string;
  readonly migration?: unknown;
};

function* piecesOf(source: JsonSource): Generator<Uint8Array> {
  for (let piece = source.next(); piece !== undefined; piece = source.next()) yield piece;
}

/**
 * Returns the version of the replicated data that results from applying a proposal to `head`, which must be the
 * proposal's parent. That ends a migration which is under way. Pass `root` if the proposal's edits have already
 * been applied.
 */
export function advance(
  head: Head,
  { id, request, answers, from, edits }: Proposal,
  root: Root = watched(() => edits.reduce(applyEdits, head.root)),
): Head {
  return { id, root, receipts: new Map(head.receipts).set(from, { id, request, answers }) };
}
