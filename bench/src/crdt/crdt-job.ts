/** Jobs of the CRDT benchmark's worker processes, and their results. */

export interface Job {
  readonly library: string;
  readonly measure: Measure;
  readonly directory: string;
  readonly trace: string;
  /** Directory in which `prepare` stores updates and documents for other jobs. */
  readonly scratch: string;
  /** Time limit of a measurement. */
  readonly capMs: number;
}

export type Measure =
  | "prepare"
  | "local"
  | "localTx"
  | "remote"
  | "batch"
  | "encode"
  | "load"
  | "stored"
  | "heap"
  | "pastClients"
  | "formattedTyping"
  | "formatting"
  | "remoteFormatting";

export interface Result {
  /** CPU time of the median repetition in milliseconds. The next field has the time of the first repetition. */
  readonly ms?: number;
  readonly firstMs?: number;
  /** The fraction of the work that was completed, if the measurement hit its time limit. */
  readonly done?: number;
  readonly bytes?: number;
  readonly touchMs?: number;
  readonly chars?: number;
}
