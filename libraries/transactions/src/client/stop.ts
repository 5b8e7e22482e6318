/**
 * Stops a call when its signal aborts or its client closes. Most calls are never stopped and wait for nothing that
 * takes an `AbortSignal`, so this class creates one only on demand. That would cost as much as a query.
 */
export class Stop {
  /** The error that the call rejects with, once it has been stopped. */
  reason: Error | undefined;
  /** Is called when the call is stopped. */
  listener: ((reason: Error) => void) | undefined;
  private controller: AbortController | undefined;

  get signal(): AbortSignal {
    this.controller ??= new AbortController();
    if (this.reason !== undefined) this.controller.abort(this.reason);
    return this.controller.signal;
  }

  abort(reason: Error): void {
    this.reason ??= reason;
    this.controller?.abort(this.reason);
    this.listener?.(this.reason);
  }

  /** @throws the reason, if the call has been stopped */
  check(): void {
    if (this.reason !== undefined) throw this.reason;
  }
}
