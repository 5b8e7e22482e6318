/** Snapshots with values, for tools and tests that use a state machine without a replica. */

import { Execution } from "../replica/execution.ts";
import type { SnapshotSink, SnapshotSource, StateMachine } from "../replica/state-machine.ts";

/** Opens a snapshot of `machine` in the form that a follower would receive, including its large values. */
export function snapshotWithValues(machine: StateMachine<unknown>): SnapshotSource {
  return new Execution(machine, 1).snapshot();
}

/** Takes the pieces of {@link snapshotWithValues}. After `finish`, pass `machine` of the result to `install`. */
export function receiveWithValues(
  machine: StateMachine<unknown>,
): Required<Pick<SnapshotSink, "write" | "finish">> & { readonly machine: SnapshotSink } {
  return new Execution(machine, 1).receive();
}

/** Replaces the state of `to` by that of `from`. */
export function copyState(from: StateMachine<unknown>, to: StateMachine<unknown>): void {
  const [source, sink] = [snapshotWithValues(from), receiveWithValues(to)];
  for (let piece = source.next(); piece !== undefined; piece = source.next()) sink.write(piece);
  source.close();
  sink.finish();
  to.install(sink.machine);
}
