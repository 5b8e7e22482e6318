/** A replicated group's state in a form from which a new cluster can start. Backups and recovery use it. */

import {
  type EngineName,
  type FoundingState,
  type Generation,
  isEngineName,
  type LogVocabulary,
  type OnLost,
  openFoundingState,
  type Replica,
  type StateMachine,
} from "@quorate/consensus";
import { invariant } from "@quorate/kernel";

export interface GroupState extends Pick<FoundingState, "index" | "term" | "timeMs"> {
  readonly id: number;
  readonly name: string;
  readonly engine: EngineName;
  /** The state machine's snapshot, as a sequence of chunks. */
  readonly pieces: Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
}

export interface OpenGroupState extends GroupState {
  /**
   * The snapshot's chunks, which can be read only once. The service retains all their data until the iterator ends or
   * `return` is called.
   *
   * An empty chunk means that a damaged value is being fetched from another member: skip it, and pause before reading
   * the next. A value that no member has is marked as omitted (see `omittedBy`).
   */
  readonly pieces: IterableIterator<Uint8Array>;
}

/** Opens a snapshot of the state that a replica has applied so far. */
export function groupState<L extends LogVocabulary, R>(
  id: number,
  name: string,
  replica: Pick<Replica<L, R>, "execution" | "log">,
  { engine }: Generation,
  onLost: OnLost = labelsOf(replica.execution.machine),
): OpenGroupState {
  invariant(isEngineName(engine), "a running group has an engine of this release");
  const { source, ...state } = openFoundingState(replica, onLost);
  return { id, name, engine, ...state, pieces: new Pieces(source) };
}

/**
 * Returns the callback that a snapshot uses when it meets a damaged value. The callback makes the snapshot wait while
 * the value is being repaired. If repair is impossible, it returns a description of the value.
 */
function labelsOf({ values }: StateMachine<unknown>): OnLost {
  // Note which damaged values are already obsolete, because the snapshot does not need them. Do this now: a value that
  // only becomes obsolete after the snapshot was opened may still belong in it.
  const known = [...(values?.lost.all ?? [])];
  const obsolete = new Set(known.flatMap(([ref, { status }]) => (status === "obsolete" ? ref : [])));
  return (ref) => {
    const { lost } = values!;
    if (lost.isAwaited(ref)) return undefined;
    if (obsolete.has(ref)) return "";
    return lost.all.get(ref)?.label || "a value that has been overwritten or deleted";
  };
}

/**
 * Iterates over a snapshot's chunks. It releases the snapshot after the last chunk or on `return`, even if nothing was
 * read.
 */
class Pieces implements IterableIterator<Uint8Array> {
  private readonly source: FoundingState["source"];
  private isClosed = false;

  constructor(source: FoundingState["source"]) {
    this.source = source;
  }

  /** False while an application's state machine is still writing the snapshot (replica-S27). */
  get isReady(): boolean {
    return this.source.sync();
  }

  [Symbol.iterator](): this {
    return this;
  }

  next(): IteratorResult<Uint8Array> {
    const value = this.isClosed ? undefined : this.source.next();
    return value === undefined ? this.return() : { done: false, value };
  }

  return(): IteratorResult<Uint8Array> {
    if (!this.isClosed) this.source.close();
    this.isClosed = true;
    return { done: true, value: undefined };
  }
}
