/**
 * A lesson: moments of one run, each with a question about what happens next. The run is a line of `quorate replay`, so
 * the reader can continue from any moment.
 */

export interface Step {
  readonly atMs: number;
  /** What the page shows at this moment. */
  readonly text: string;
  readonly question: string;
  readonly answers: readonly string[];
  /** Index of the right answer. */
  readonly right: number;
  /** Shown with the answer, while the run continues to the next step. */
  readonly because: string;
}

export interface Lesson {
  /** In addresses. */
  readonly name: string;
  readonly title: string;
  /** Where the paper says it. */
  readonly source: string;
  readonly run: string;
  readonly steps: readonly Step[];
  readonly endMs: number;
  readonly conclusion: string;
}
