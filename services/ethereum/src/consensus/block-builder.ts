/**
 * Builds the payloads that an engine asks for. A block may take many seconds, during which the engine asks again, other nodes send
 * their blocks, and the chain may go on. So at most one build runs, and it gives way to the validation of other blocks.
 */

import type { EngineOutput } from "@quorate/blockchain";

export type Build = Extract<EngineOutput, { readonly type: "build" }>;

export interface BuilderOptions {
  /** Rejects after the signal. */
  readonly build: (wanted: Build, signal: AbortSignal) => Promise<Uint8Array>;
  readonly onBuilt: (wanted: Build, payload: Uint8Array) => void;
  readonly onError: (error: unknown) => void;
}

export class BlockBuilder {
  private readonly options: BuilderOptions;
  /** The request that has no answer yet. */
  private wanted: Build | undefined;
  private running: AbortController | undefined;
  private ended: Promise<unknown> = Promise.resolve();

  constructor(options: BuilderOptions) {
    this.options = options;
  }

  /** Replaces the last request, unless its answer serves this one, too. */
  request(wanted: Build): void {
    const { parent, offenders } = wanted;
    if (this.wanted?.parent === parent && this.wanted.offenders.join() === offenders.join()) return;
    this.pause();
    this.wanted = wanted;
  }

  /** The chain has a block at this height, and needs no other. */
  onHead(height: number): void {
    if (this.wanted === undefined || this.wanted.height > height) return;
    this.pause();
    this.wanted = undefined;
  }

  /** Aborts the build. It begins again with {@link resume}. */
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

  /** Resolves when the data is no longer in use. */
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
