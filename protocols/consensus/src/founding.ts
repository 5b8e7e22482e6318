/**
 * Starts a new cluster's group from the state of an old cluster. The state comes from a backup, or from a member's disk
 * after the old cluster has lost its quorum for good.
 *
 * The new log continues after that state's index, as if a snapshot had been installed. The log therefore has no first
 * entry, and a node that joins later also receives the state as a snapshot.
 */

import { type NodeId, uint } from "@quorate/kernel";

import type { EngineName } from "./engines.ts";
import type { Index, Term } from "./log/entry.ts";
import type { LogVocabulary } from "./log/ordered-log.ts";
import { initialConfiguration } from "./membership/changes.ts";
import { NO_QUOTAS } from "./replica/cluster-settings.ts";
import type { ReplicaRecord } from "./replica/messages.ts";
import type { Replica } from "./replica/replica.ts";
import { outcomeCodec, ReplicatedState, type StateSource } from "./replica/replicated-state.ts";
import type { SnapshotSource } from "./replica/state-machine.ts";
import { isValuePiece, type OnLost, ValueSink } from "./values/value-pieces.ts";
import type { Values } from "./values/values.ts";
import type { VirtualLogVocabulary } from "./virtual-log/messages.ts";

/** The state of a group after an entry of its log. */
export interface FoundingState {
  readonly index: Index;
  readonly term: Term;
  /** The latest time in the log, in milliseconds since 1970; 0 if it has none. */
  readonly timeMs: number;
  readonly source: StateSource;
}

/**
 * Opens a replica's applied state for reading, without changing the replica.
 * @param onLost - Decides what to do about each value that cannot be read, because the old cluster has no member left
 *   to fetch it from.
 */
export function openFoundingState<L extends LogVocabulary, R>(
  { execution, log }: Pick<Replica<L, R>, "execution" | "log">,
  onLost: OnLost,
): FoundingState {
  const source = execution.snapshotForOthers(onLost);
  // A snapshot must cover at least one entry, so an empty log gets index 1 and term 1.
  const [index, term] = [Math.max(execution.applied, 1), Math.max(log.term, 1)];
  return { index, term, timeMs: execution.timeMs, source };
}

/**
 * Turns a state machine's snapshot, which must have no large values, into the pieces of a new replica's snapshot.
 * @param version - The cluster version with which the new group begins.
 */
export function* firstSnapshot(version: number, machine: SnapshotSource): Generator<Uint8Array, void> {
  const state = new ReplicatedState<number>(Infinity, version);
  state.settings = { version, ...NO_QUOTAS };
  // A new replica has no sessions, so no result is encoded, and any codec for results will do.
  yield state.write(outcomeCodec(uint));
  for (let piece = machine.next(); piece !== undefined; piece = machine.next()) yield piece;
}

/**
 * Describes a new replication group that starts from an existing state. Its log continues after that state's index and
 * term.
 */
export interface NewGroup extends Pick<FoundingState, "index" | "term"> {
  readonly engine: EngineName;
  readonly voters: readonly NodeId[];
}

type FoundingRecord = ReplicaRecord<VirtualLogVocabulary>;

/**
 * Converts a snapshot into the initial disk records for each member of a new replication group. Large values in the
 * snapshot are stored separately, in `values`.
 */
export async function* foundingRecords(
  { index, term, engine, voters }: NewGroup,
  pieces: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  values: Values,
): AsyncGenerator<FoundingRecord, void> {
  const sink = new ValueSink(values);
  let [first, isInValues] = [true, true];
  for await (const piece of pieces) {
    isInValues &&= isValuePiece(piece);
    const data = isInValues ? sink.write(piece, false) : piece;
    yield { type: "piece", first, origin: undefined, data };
    first = false;
  }
  const configuration = initialConfiguration({ voters });
  const generation = { number: 1, engine };
  const meta = { index, term, configuration, configurationIndex: 0, sealed: false, generation };
  yield { type: "log", record: { type: "snapshot", meta } };
}
