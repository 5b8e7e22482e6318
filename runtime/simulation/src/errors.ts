/** What the simulator does with the errors of a gateway. */

import { ValueLost } from "@quorate/consensus";

/**
 * The `onError` handler for a simulated gateway. It rethrows, so an error that production would only log ends the run
 * as a violation. A lost value is ignored, because it is a disk fault that the replica handles.
 */
export function rethrow(error: unknown): void {
  if (!(error instanceof ValueLost)) throw error;
}

/** Runs gateway code whose errors a real node would catch, and passes them to {@link rethrow}. */
export function guarded(task: () => void): void {
  try {
    task();
  } catch (error) {
    rethrow(error);
  }
}
