/**
 * The conditions of a run: how its network, disks and clocks behave throughout. Injected faults, such as crashes,
 * partitions and stalled disks, come from a nemesis instead.
 *
 * Times are integers in milliseconds, and probabilities are integers in parts per thousand, so that results are the
 * same on every JavaScript engine.
 */

export interface Conditions {
  /** Message delay, `[min, max]`. */
  readonly latencyMs: readonly [min: number, max: number];
  /** The distribution of message delays. With `exponential`, most delays are short and a few approach the maximum. */
  readonly latencyShape: "uniform" | "exponential";
  /** Each directed link gets a constant extra delay of up to this many milliseconds. */
  readonly linkSpreadMs: number;
  /** Lost messages, per thousand. */
  readonly lossPermille: number;
  /** Duplicated messages, per thousand. */
  readonly duplicatePermille: number;
  /** How many messages in a thousand block their link. Nothing then arrives on that link for up to {@link clogMs}. */
  readonly clogPermille: number;
  readonly clogMs: number;
  /** Maximum number of messages in flight on one directed link; further ones are lost. 0: no limit. */
  readonly capacity: number;
  /**
   * The bandwidth of each directed link, in bytes per millisecond. With a limit, messages queue for the link and arrive
   * in order, except urgent ones (K22). With 0, there is no limit and no order.
   */
  readonly bytesPerMs: number;
  /** Duration of a write, `[min, max]`. */
  readonly syncMs: readonly [min: number, max: number];
  /** How many disk writes in a thousand take up to {@link stallMs} longer. */
  readonly stallPermille: number;
  readonly stallMs: number;
  /** How many checkpoints in a thousand are never completed. */
  readonly lostCheckpointPermille: number;
  /** Whether the first few unsynced records may survive a crash. */
  readonly tornWrites: boolean;
  /** Whether a crash is sometimes reported to the other nodes, as a hint that the node is unreachable. */
  readonly hints: boolean;
  /** Each clock runs too fast or too slow by its own random amount. This is the maximum, in parts per thousand. */
  readonly driftPermille: number;
  /** Upper limit for the random initial values of clocks. */
  readonly clockOffsetMs: number;
}

/** No faults, and every message and write takes a millisecond. */
export const NO_FAULTS: Conditions = {
  latencyMs: [1, 1],
  latencyShape: "uniform",
  linkSpreadMs: 0,
  lossPermille: 0,
  duplicatePermille: 0,
  clogPermille: 0,
  clogMs: 0,
  capacity: 0,
  bytesPerMs: 0,
  syncMs: [0, 0],
  stallPermille: 0,
  stallMs: 0,
  lostCheckpointPermille: 0,
  tornWrites: false,
  hints: false,
  driftPermille: 0,
  clockOffsetMs: 0,
};
