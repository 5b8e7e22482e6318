/** How a member starts. `open`, `run`, `Node` and `Documents` share this. */

import { atMost, type CallOptions, waitFor } from "@quorate/calls";
import { publicError } from "@quorate/host/portable";

/** How long a call waits for its result, unless an option says otherwise. */
export const CALL_MS = 10_000;
/** How long `close` waits for the work in progress, unless an option says otherwise. */
export const CLOSE_MS = 1000;

/**
 * Waits for a member's start. If the start fails or the caller gives up, it closes the member before it rejects, so
 * that another attempt finds the port and the data directory free.
 */
export async function started(
  starting: Promise<unknown>,
  options: CallOptions,
  close: () => Promise<void>,
): Promise<void> {
  const settled = starting.then(
    () => true,
    () => true,
  );
  try {
    await waitFor(starting, options, "the member has not started");
  } catch (error) {
    // A start that is still running may hang in the application's own storage or transport. It is then closed when it
    // ends.
    const hasEnded = await atMost(0, settled);
    await atMost(
      hasEnded ? Infinity : CLOSE_MS,
      close().catch(() => {}),
    );
    throw publicError(error);
  }
}
