import { checkFunction } from "@quorate/kernel";
import type { Log } from "@quorate/net/log";

import { notify } from "./callbacks.ts";

/** This is false in browsers. */
const HAS_PROCESS = "process" in globalThis;

/**
 * Tells the application that its member has stopped by itself. The member's port may have been all that kept the
 * program alive, and a supervisor does not restart a program that ends with the status 0. So if the program then runs
 * out of work, it ends with the status 1, unless it has passed `onFatal` or closes the member.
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

  /** @param text - The message of the log line. */
  report(err: Error, text: string = "this member has stopped"): void {
    const { logger, onFatal } = this;
    if (onFatal === undefined && HAS_PROCESS) process.once("beforeExit", this.failExit);
    logger.error({ err }, text);
    notify(logger, "onFatal", () => onFatal?.(err));
  }

  /** Leaves the exit status alone again. Call this when the application reacts, for example by closing the member. */
  dismiss(): void {
    if (HAS_PROCESS) process.off("beforeExit", this.failExit);
  }
}
