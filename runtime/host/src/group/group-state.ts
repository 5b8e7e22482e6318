/** The state of a replicated group, with which the same group of another cluster can begin. */

import {
  type EngineName,
  type Foundation,
  type Generation,
  isEngineName,
  type LogVocabulary,
  openFoundation,
  type Replica,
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
  /** Read once. Until the end or `return`, the service keeps everything that they contain. */
  readonly pieces: IterableIterator<Uint8Array>;
}

/** Opens the applied state of a replica. */
export function groupState<L extends LogVocabulary, R>(
  id: number,
  name: string,
  replica: Pick<Replica<L, R>, "execution" | "log">,
  { engine }: Generation,
): OpenGroupState {
  invariant(isEngineName(engine), "a running group has an engine of this release");
  const { source, ...state } = openFoundation(replica);
  return { id, name, engine, ...state, pieces: new Pieces(source) };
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
