/**
 * The replicated state behind `replicate`. Its log holds the edits that commands have made, not the commands (passive
 * replication). So no code of the application runs when the log is read again, and new code cannot alter history.
 *
 * Edits are only right for the state from which they were computed. So each proposal names its parent, the proposal that
 * has produced that state, and the machine rejects it if another one has come in between.
 */

import type { CommandCodec, Machine } from "../open/machine.ts";
import { applyEdits, type Edit } from "./json/edits.ts";
import { JsonSink, JsonSource } from "./json/snapshot.ts";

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

/**
 * One immutable version of the replicated data: the application's state, and a record of each instance's last executed
 * request.
 */
export interface Head {
  /** The id of the last accepted proposal. */
  readonly id: string;
  readonly root: Root;
  /** Each instance's last executed request with its answers, by instance name. */
  readonly receipts: ReadonlyMap<string, Receipt>;
}

export type MachineEvent =
  /** `roots` has the state before the first command of the proposal, and after each one. */
  | { readonly type: "accepted"; readonly proposal: Proposal; readonly roots: readonly Root[] }
  | { readonly type: "rejected"; readonly proposal: Proposal }
  | { readonly type: "restored" };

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
    if (!json.startsWith("{")) throw new Error("its log has the format of an earlier release");
    // The cast is safe because only a `Runner` submits commands.
    const proposal = JSON.parse(json) as Proposal;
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

  snapshot(): Iterable<Uint8Array> {
    const { id, root, receipts } = this.head;
    return piecesOf(new JsonSource({ id, root, receipts: JSON.stringify([...receipts]) } satisfies Snapshot));
  }

  async restore(pieces: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): Promise<void> {
    const sink = new JsonSink();
    for await (const piece of pieces) sink.write(piece);
    sink.finish();
    // The cast is safe because the sink has read what `snapshot` wrote.
    const { id, root, receipts } = sink.value as Snapshot;
    this.head = { id, root, receipts: new Map(JSON.parse(receipts) as [string, Receipt][]) };
    this.onEvent({ type: "restored" });
  }
}

/**
 * The replicated data in the shape that a snapshot stores. The snapshot writer expects large arrays and objects to be
 * B-trees. The receipts are plain values, so they are stored as one JSON string.
 */
type Snapshot = { readonly id: string; readonly root: Root; readonly receipts: string };

function* piecesOf(source: JsonSource): Generator<Uint8Array> {
  for (let piece = source.next(); piece !== undefined; piece = source.next()) yield piece;
}

/**
 * Returns the version of the replicated data that results from applying a proposal to `head`, which must be the
 * proposal's parent. Pass `root` if the proposal's edits have already been applied.
 */
export function advance(
  head: Head,
  { id, request, answers, from, edits }: Proposal,
  root: Root = edits.reduce(applyEdits, head.root),
): Head {
  return { id, root, receipts: new Map(head.receipts).set(from, { id, request, answers }) };
}
