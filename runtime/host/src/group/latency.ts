/** Durations of executed commands. One is timed at a time, so that the others cost nothing. */

/** Maximum number of samples between two calls of {@link LatencySamples.take}. */
const MOST = 5000;
/** Time after which a command without a response is no longer measured. */
const GIVEN_UP_MS = 10_000;

export class LatencySamples {
  private samples: number[] = [];
  /** No other command is timed until then, by the clock of the group. */
  private busyUntilMs = 0;

  /**
   * Begins to measure the duration of a command. Returns undefined while another command is measured.
   *
   * @returns The function to call when the response arrives, with whether the command was executed.
   */
  begin(nowMs: number): ((executed: boolean) => void) | undefined {
    if (nowMs < this.busyUntilMs) return undefined;
    this.busyUntilMs = nowMs + GIVEN_UP_MS;
    const begunMs = performance.now();
    return (executed) => {
      this.busyUntilMs = 0;
      if (executed && this.samples.length < MOST) this.samples.push(performance.now() - begunMs);
    };
  }

  /** The durations in milliseconds since the last call. */
  take(): readonly number[] {
    const { samples } = this;
    this.samples = [];
    return samples;
  }
}
