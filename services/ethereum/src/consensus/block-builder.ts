/**
 * Builds the block payloads that a consensus engine asks for. A build may take many seconds, and meanwhile the engine
 * may ask again, other nodes may send their blocks, and the chain may move on. So at most one build runs at a time, and
 * it is aborted whenever another block needs validating.
 */

import type { EngineOutput } from "@quorate/blockchain";

export type Build = Extract<EngineOutput, { readonly type: "build" }>;

export interface BuilderOptions {
  /** Builds a payload. It must reject once `signal` is aborted. */
  readonly build: (wanted: Build, signal: AbortSignal) => Promise<Uint8Array>;
  readonly onBuilt: (wanted: Build, payload: Uint8Array) => void;
  readonly onError: (error: unknown) => void;
}

export class BlockBuilder {
  private readonly options: BuilderOptions;
  /** The build request that has not been answered yet. */
  private wanted: Build | undefined;
  private running: AbortController | undefined;
  private ended: Promise<unknown> = Promise.resolve();

  constructor(options: BuilderOptions) {
    this.options = options;
  }

  /**
   * Requests a new block. If the pending request has the same parent and the same validators to slash, it is kept and
   * serves both. Otherwise it is replaced.
   */
  request(wanted: Build): void {
    const { parent, offenders } = wanted;
    if (this.wanted?.parent === parent && this.wanted.offenders.join() === offenders.join()) return;
    this.pause();
    this.wanted = wanted;
  }

  /**
   * Called when the chain's head moves to `height`. Cancels the pending build if it is for that height or a lower one.
   */
  onHead(height: number): void {
    if (this.wanted === undefined || this.wanted.height > height) return;
    this.pause();
    this.wanted = undefined;
  }

  /** Aborts the running build. {@link resume} starts it again from the beginning. */
  pause(): void {
    this.running?.abort();
    this.running = undefined;
  }

  resume(): void {
    if (this.wanted === undefined || this.running !== undefined) return;
    this.running = new AbortController();
    const { wanted } = this;
    const { signal } = this.running;
    this.ended = this.ended.then(() => this.run(wanted, signal));
  }

  /** Cancels any build, and resolves once the builder no longer uses the chain's store. */
  async close(): Promise<void> {
    this.onHead(Infinity);
    await this.ended;
  }

  private async run(wanted: Build, signal: AbortSignal): Promise<void> {
    const { build, onBuilt, onError } = this.options;
    try {
      const payload = await build(wanted, signal);
      if (signal.aborted) return;
      this.wanted = undefined;
      this.running = undefined;
      onBuilt(wanted, payload);
    } catch (error) {
      if (error !== signal.reason) onError(error);
    }
  }
}
