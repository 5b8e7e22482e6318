/** The state of a replicated group, with which the same group of another cluster can begin. */

import {
  type EngineName,
  type Foundation,
  type Generation,
  isEngineName,
  type LogVocabulary,
  type OnLost,
  openFoundation,
  type Replica,
  type StateMachine,
} from "@quorate/consensus";
import { invariant } from "@quorate/kernel";

export interface GroupState extends Pick<Foundation, "index" | "term" | "timeMs"> {
  readonly id: number;
  readonly name: string;
  readonly engine: EngineName;
  /** The state, in pieces. */
  readonly pieces: Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
}

export interface OpenGroupState extends GroupState {
  /**
   * Read once. Until the end or `return`, the service keeps everything that they contain. An empty piece means that a damaged value
   * is being fetched from another member: skip it, and pause before the next one. A value that no member has is marked (`omittedBy`).
   */
  readonly pieces: IterableIterator<Uint8Array>;
}

/** Opens the applied state of a replica. */
export function groupState<L extends LogVocabulary, R>(
  id: number,
  name: string,
  replica: Pick<Replica<L, R>, "execution" | "log">,
  { engine }: Generation,
  onLost: OnLost = labelsOf(replica.execution.machine),
): OpenGroupState {
  invariant(isEngineName(engine), "a running group has an engine of this release");
  const { source, ...state } = openFoundation(replica, onLost);
  return { id, name, engine, ...state, pieces: new Pieces(source) };
}

/** Waits for the repair of a lost value, and then names it if it is still lost. */
function labelsOf({ values }: StateMachine<unknown>): OnLost {
  // A value that becomes obsolete later may still be readable in the state that is opened now.
  const known = [...(values?.lost.all ?? [])];
  const obsolete = new Set(
    known.flatMap(([ref, { status }]) => (status === "obsolete" ? ref : [])),
  );
  return (ref) => {
    const { lost } = values!;
    if (lost.isAwaited(ref)) return undefined;
    if (obsolete.has(ref)) return "";
    return lost.all.get(ref)?.label || "a value that has been overwritten or deleted";
  };
}

/** Releases the snapshot after the last piece, or on `return`, also if no piece was read. */
class Pieces implements IterableIterator<Uint8Array> {
  private readonly source: Foundation["source"];
  private isClosed = false;

  constructor(source: Foundation["source"]) {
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
