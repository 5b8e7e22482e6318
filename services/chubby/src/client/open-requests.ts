/**
 * The requests that open a handle: a plain `open`, and `openAndAcquire`, which also asks for the file's lock.
 *
 * A request whose answer was lost may still be executed, even after the client has closed its handle. So each retry
 * carries a higher `retries` number, which makes the cell refuse the earlier tries (locks-H1).
 */

import { type Limit, pause } from "@quorate/calls";
import type { LockMode } from "@quorate/chubby-protocol";

import { type ChubbyError, hasReason } from "./errors.ts";
import type { LiveSession } from "./live-session.ts";
import type { JsonAnswer } from "./master-client.ts";
import type { FileCalls } from "./open-file.ts";

/** How long a withdrawal waits before it tries again in a cell that is too full for any `open`. */
const FULL_MS = 1000;

/**
 * Sends a request that opens a handle until it is answered.
 * @param onUnknown - Is called after each try that has failed, but may have been executed or may still be.
 */
export async function callOpen(
  calls: FileCalls,
  session: LiveSession,
  name: "open" | "openAndAcquire",
  body: object,
  limit?: Limit,
  onUnknown?: () => void,
): Promise<JsonAnswer> {
  const retrying = { repetition: (): object => ({ ...body, retries: ++session.retries }), onUnknown };
  for (;;) {
    const { retries } = session;
    try {
      return await calls.call(name, retries === 0 ? body : { ...body, retries }, limit, retrying);
    } catch (error) {
      // The caller may repeat this `open`. Increase the session's retry counter now, so that the repetition makes the
      // cell refuse any delayed copy of this try.
      if (hasReason(error, "unreachable") || limit?.signal.aborted === true) session.retries++;
      // `staleRequest` means that another `open` with a higher retry number has overtaken this one. Send this one
      // again with the current number.
      if (!hasReason(error, "staleRequest")) throw error;
    }
  }
}

/** The request that opens the handle of one `Chubby.lock` call, with all its retries. */
export class LockRequest {
  readonly handle: number;
  /** The session of the last try. An earlier session has expired, and has taken its handles with it. */
  session: LiveSession | undefined;
  private readonly calls: FileCalls;
  private readonly mode: LockMode;
  /** Whether a try has failed without a clear answer, so that it may have taken the lock, or may still take it. */
  private isInDoubt = false;

  constructor(calls: FileCalls, handle: number, mode: LockMode) {
    this.calls = calls;
    this.handle = handle;
    this.mode = mode;
  }

  /** Opens the handle and asks for the lock. If the master or a proxy is too old for that, it only opens the handle. */
  async send(session: LiveSession, body: object, limit: Limit | undefined): Promise<JsonAnswer> {
    const { calls, mode } = this;
    const onUnknown = (): void => void (this.isInDoubt = true);
    this.session = session;
    if (session.canOpenAndAcquire) {
      try {
        return await callOpen(calls, session, "openAndAcquire", { mode, ...body }, limit, onUnknown);
      } catch (error) {
        if (!isRefusedAs(error, "there is no call openAndAcquire")) throw error;
        session.canOpenAndAcquire = false;
      }
    }
    return callOpen(calls, session, "open", body, limit, onUnknown);
  }

  /**
   * Whether an error of {@link send} says that an earlier try has opened the handle. That happens if a master executes
   * `openAndAcquire` and fails before it answers, and its successor only knows `open`.
   */
  wasExecuted(error: unknown): boolean {
    return isRefusedAs(error, `handle ${this.handle} is already open`);
  }

  /**
   * Cleans up after a failed request (locks-K7). It first makes the cell refuse any try that is still on its way, and
   * then closes the handle, in case a try has opened it. It retries while the session lives, and never rejects.
   */
  async withdraw(): Promise<void> {
    const { calls, session, handle } = this;
    if (session === undefined || !this.isInDoubt) return;
    const own = { session: session.name, handle };
    session.retries++;
    while (!session.hasExpired) {
      // The root exists, so the cell refuses this `open`. But it first records the higher retry number.
      const refusal = await callOpen(calls, session, "open", { ...own, path: "/", create: "must" }).catch(
        (error: unknown) => error,
      );
      if (hasReason(refusal, "unreachable")) continue;
      const failure = await calls.call("close", own).catch((error: unknown) => error);
      if (hasReason(failure, "unreachable")) continue;
      // If the cell is full, the node refuses the `open` before the cell has seen its retry number, so try again.
      if (!hasReason(refusal, "quota")) return;
      await pause(FULL_MS, { isBackground: true });
    }
  }
}

/** Whether an error is a `badRequest` with this text. The texts are those of released nodes, so they cannot change. */
function isRefusedAs(error: unknown, text: string): boolean {
  // The cast is safe because only a ChubbyError has a reason.
  return hasReason(error, "badRequest") && (error as ChubbyError).summary === text;
}
