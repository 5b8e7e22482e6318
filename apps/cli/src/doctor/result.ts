/** What a check of `quorate doctor` returns. */

export interface Finding {
  readonly problem: string;
  readonly remedy: string;
}

export interface Result {
  /** What was measured; shown if there is no finding. */
  readonly summary: string;
  readonly findings: readonly Finding[];
}
