/** A lock that this client holds. */

import { atMost, type CallOptions, checkCall, type CloseOptions, closeTimeout, detached, Limit } from "@quorate/calls";

import { ChubbyError, late } from "./errors.ts";

/** A lock that this client holds. With `await using`, it is released at the end of the block. */
export class HeldLock {
  /**
   * The lock's fencing token. Send it with requests to servers that check it, so that they can reject requests from
   * earlier holders.
   */
  readonly sequencer: string;
  /** The lock generation contained in the sequencer. It is higher for each later holder. */
  readonly generation: number;
  private readonly isCertain: () => boolean;
  private readonly giveUp: () => Promise<void>;
  private readonly timeoutMs: number;
  private hasEnded = false;
  /**
   * The controller of {@link signal}. It is created only when somebody reads that, because aborting a signal is the
   * most expensive part of a release.
   */
  private controller: AbortController | undefined;
  /** The release is sent only once, because another might free the lock after this client has acquired it again. */
  private released: Promise<void> | undefined;
  private closing: Promise<unknown> | undefined;

  /**
   * Only the client creates held locks.
   * @param isCertain - Returns whether the session's lease is valid now.
   * @param giveUp - Releases the lock, and resolves when the master has confirmed that.
   * @param timeoutMs - The timeout of a call that has none of its own.
   * @internal
   */
  constructor(
    sequencer: string,
    generation: number,
    isCertain: () => boolean,
    giveUp: () => Promise<void>,
    timeoutMs: number,
  ) {
    this.sequencer = sequencer;
    this.generation = generation;
    this.isCertain = isCertain;
    this.giveUp = giveUp;
    this.timeoutMs = timeoutMs;
  }

  /**
   * Whether the lock is certainly held now. Read this right before each action, since the process may have been paused.
   * It is false while the session is in jeopardy, and true again once the session is safe, because the cell has then
   * kept the lock for you. If you do not want to carry on, release the lock.
   */
  get isHeld(): boolean {
    return !this.hasEnded && this.isCertain();
  }

  /**
   * Aborts once the lock is given up, lost, or no longer certain. If the lock survives a jeopardy, this property holds
   * a new signal afterwards.
   * @example
   * await fetch(url, { headers: { sequencer: lock.sequencer }, signal: lock.signal });
   */
  get signal(): AbortSignal {
    if (this.controller === undefined) {
      this.controller = new AbortController();
      if (this.hasEnded) this.controller.abort();
    }
    return this.controller.signal;
  }

  /**
   * Releases the lock, so that the next waiting client gets it.
   * @throws ChubbyError `expired` if the session has ended, or `unreachable` if no master answers in time. After a
   *   timeout or an abort, the client keeps trying in the background, and the lock ends with the session at the latest.
   * @example
   * await lock.release();
   */
  async release(options: CallOptions = {}): Promise<void> {
    if (this.closing !== undefined) throw new ChubbyError("closed", "the lock is closed");
    await awaitRelease(() => this.releaseOnce(), options, this.timeoutMs);
  }

  /**
   * Releases the lock, and waits for the master's confirmation for at most `timeoutMs`. Unlike {@link release}, it does
   * not reject if there is none: the client keeps trying in the background, and the lock ends with the session at the
   * latest.
   * @throws TypeError or RangeError for a wrong option, and nothing else.
   * @example
   * await lock.close();
   */
  async close(options: CloseOptions = {}): Promise<void> {
    const timeoutMs = closeTimeout(options, this.timeoutMs);
    // An error means that the session, the client or the file has ended, and the lock with it.
    await (this.closing ??= atMost(timeoutMs, Promise.allSettled([this.releaseOnce()])));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** @internal */
  end(): void {
    const { controller } = this;
    this.hasEnded = true;
    if (controller !== undefined) detached(() => controller.abort());
  }

  /** @internal */
  resume(): void {
    this.hasEnded = false;
    this.controller = undefined;
  }

  private releaseOnce(): Promise<void> {
    return (this.released ??= this.giveUp());
  }
}

/**
 * Starts a release, and waits for it. The options only end the wait, because the lock already counts as given up here.
 * If the release stopped too, the cell would keep a lock that nobody uses.
 * @internal
 */
export async function awaitRelease(
  release: () => Promise<void>,
  options: CallOptions,
  defaultMs: number,
): Promise<void> {
  checkCall(options);
  const { signal, timeoutMs = defaultMs } = options;
  const limit = new Limit({ signal, timeoutMs }, { late });
  limit.writes = 1;
  await limit.run(release);
}
