/**
 * How the group of a new cluster begins with the state of another one: from a backup, or from the disk of a member of
 * a cluster that has lost its quorum for good.
 *
 * The new log continues after the index of that state, as if a snapshot had been installed. So it has no first entry,
 * and a node that joins later is sent the state, too.
 */

import type { NodeId } from "@quorate/kernel";

import type { EngineName } from "./engines.ts";
import type { Index, Term } from "./log/entry.ts";
import type { LogVocabulary } from "./log/ordered-log.ts";
import { initialConfiguration } from "./membership/changes.ts";
import type { ReplicaRecord } from "./replica/messages.ts";
import type { Replica } from "./replica/replica.ts";
import type { StateSource } from "./replica/replicated-state.ts";
import type { StateMachine } from "./replica/state-machine.ts";
import { isValuePiece, type OnLost, ValueSink } from "./values/value-pieces.ts";
import type { Values } from "./values/values.ts";
import type { VirtualLogVocabulary } from "./virtual-log/messages.ts";

/** The state of a group after an entry of its log. */
export interface Foundation {
  readonly index: Index;
  readonly term: Term;
  /** The latest time in the log, in milliseconds since 1970; 0 if it has none. */
  readonly timeMs: number;
  readonly source: StateSource;
}

/**
 * Opens the applied state of a replica. Changes nothing there.
 * @param onLost - Decides about each value that cannot be read, because the other cluster has no member to fetch it from.
 */
export function openFoundation<L extends LogVocabulary, R>(
  { execution, log }: Pick<Replica<L, R>, "execution" | "log">,
  onLost: OnLost,
): Foundation {
  const source = execution.snapshotForOthers(onLost);
  // A snapshot covers at least one entry.
  const [index, term] = [Math.max(execution.applied, 1), Math.max(log.term, 1)];
  return { index, term, timeMs: execution.timeMs, source };
}

/**
 * Loads the pieces of a state into an empty `machine`, calls `change`, and returns the pieces of the changed state.
 * The values are passed on unread, so `change` must not use them.
 *
 * @throws MalformedInput if they are not those of this machine.
 */
export async function* changeFoundation(
  pieces: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  machine: StateMachine<unknown>,
  change: () => void,
): AsyncGenerator<Uint8Array, void> {
  const sink = machine.receive();
  let isOfMachine = false;
  for await (const piece of pieces) {
    if (isOfMachine) sink.write(piece);
    else yield piece;
    // The replica's own state is between the values and the state machine.
    isOfMachine ||= !isValuePiece(piece);
  }
  sink.finish?.();
  machine.install(sink);
  change();
  const source = machine.snapshot();
  try {
    for (let piece = source.next(); piece !== undefined; piece = source.next()) yield piece;
  } finally {
    source.close();
  }
}

/** A group that continues the state at an index. */
export interface NewGroup extends Pick<Foundation, "index" | "term"> {
  readonly engine: EngineName;
  readonly voters: readonly NodeId[];
}

type FoundingRecord = ReplicaRecord<VirtualLogVocabulary>;

/** The records with which each member of the group begins, given the pieces of the state. Its values go to `values`. */
export async function* foundingRecords(
  { index, term, engine, voters }: NewGroup,
  pieces: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  values: Values,
): AsyncGenerator<FoundingRecord, void> {
  const sink = new ValueSink(values);
  let [first, isOfValues] = [true, true];
  for await (const piece of pieces) {
    isOfValues &&= isValuePiece(piece);
    const data = isOfValues ? sink.write(piece, false) : piece;
    yield { type: "piece", first, origin: undefined, data };
    first = false;
  }
  const configuration = initialConfiguration({ voters });
  const generation = { number: 1, engine };
  const meta = { index, term, configuration, configurationIndex: 0, sealed: false, generation };
  yield { type: "log", record: { type: "snapshot", meta } };
}
