/** What a check of `quorate doctor` returns. */

export interface Finding {
  readonly problem: string;
  readonly remedy: string;
}

export interface Result {
  /** A summary of what the check measured. It is shown only if there are no findings. */
  readonly summary: string;
  readonly findings: readonly Finding[];
}
