/** A point in a space in which distances are round-trip times (Dabek et al. 2004, Vivaldi). */

export interface Coordinate {
  /** The position in Euclidean space: {@link DIMENSIONS} components, in seconds. */
  readonly vector: readonly number[];
  /** Estimated relative error of distances. */
  readonly error: number;
  /** A correction in seconds that is added to every distance from this point. */
  readonly adjustment: number;
  /** Delay of the node's access link in seconds. Every path to or from the node includes it. */
  readonly height: number;
}

export const DIMENSIONS = 8;
