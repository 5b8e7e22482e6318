/** What the simulator does with the errors of a gateway. */

import { ValueLost } from "@quorate/consensus";

/**
 * For `onError` of a gateway: an error that production would only log ends the run as a violation. A lost value is a fault of the
 * disk, which the replica handles.
 */
export function rethrow(error: unknown): void {
  if (!(error instanceof ValueLost)) throw error;
}

/** Runs code of a gateway where a node would catch its errors. */
export function guarded(task: () => void): void {
  try {
    task();
  } catch (error) {
    rethrow(error);
  }
}
