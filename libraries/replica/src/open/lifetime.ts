/** How a member starts and fails. `open`, `run`, `Node` and `Documents` share this. */

import { atMost, type CallOptions, notify, waitFor } from "@quorate/calls";
import { publicError } from "@quorate/host/portable";
import { checkFunction } from "@quorate/kernel";
import type { Log } from "@quorate/net/log";

/** How long a call waits for its result, unless an option says otherwise. */
export const CALL_MS = 10_000;
/** How long `close` waits for the work in progress, unless an option says otherwise. */
export const CLOSE_MS = 1000;
/** This is false in browsers. */
const HAS_PROCESS = "process" in globalThis;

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

/**
 * Tells the application that its member has stopped by itself. The member's port may have been all that kept the
 * program alive, and a supervisor does not restart a program that ends with the status 0. So a program that runs out of
 * work then ends with the status 1, unless it has an `onFatal` or closes the member.
 */
export class FatalReporter {
  private readonly logger: Log;
  private readonly onFatal: ((error: Error) => unknown) | undefined;
  private readonly failExit = (): void => void (process.exitCode ??= 1);

  /** @throws TypeError if `onFatal` is not a function. */
  constructor(logger: Log, onFatal: ((error: Error) => unknown) | undefined) {
    if (onFatal !== undefined) checkFunction("onFatal", onFatal);
    this.logger = logger;
    this.onFatal = onFatal;
  }

  report(err: Error): void {
    const { logger, onFatal } = this;
    if (onFatal === undefined && HAS_PROCESS) process.once("beforeExit", this.failExit);
    logger.error({ err }, "this member has stopped");
    notify(logger, "onFatal", () => onFatal?.(err));
  }

  /** Call this when the application closes the member. */
  dismiss(): void {
    if (HAS_PROCESS) process.off("beforeExit", this.failExit);
  }
}
