/** Samples the latency of commands. Only one command is timed at any moment, so the others have no overhead. */

/** Maximum number of samples between two calls of {@link LatencySamples.take}. */
const MAX_SAMPLES = 5000;
/** If the timed command gets no response for this long, another command may be timed. */
const SAMPLE_TIMEOUT_MS = 10_000;

export class LatencySamples {
  private samples: number[] = [];
  /** While one command is being timed, no other command is timed until this deadline. */
  private busyUntilMs = 0;

  /**
   * Begins to measure the duration of a command. Returns undefined while another command is measured.
   *
   * @returns The function to call when the response arrives, with whether the command was executed.
   */
  begin(nowMs: number): ((executed: boolean) => void) | undefined {
    if (nowMs < this.busyUntilMs) return undefined;
    this.busyUntilMs = nowMs + SAMPLE_TIMEOUT_MS;
    const begunMs = performance.now();
    return (executed) => {
      this.busyUntilMs = 0;
      if (executed && this.samples.length < MAX_SAMPLES) this.samples.push(performance.now() - begunMs);
    };
  }

  /** Returns the latencies in milliseconds that were measured since the last call. */
  take(): readonly number[] {
    const { samples } = this;
    this.samples = [];
    return samples;
  }
}
