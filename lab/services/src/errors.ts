/** What the simulator does with the errors of a gateway. */

import { ValueLost } from "@quorate/consensus";

/**
 * The `onError` handler for a simulated gateway. Production would only log such an error. Here it is rethrown, so that
 * the simulation fails. An error about a damaged value is ignored, because that is a disk fault which the replica
 * repairs.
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
