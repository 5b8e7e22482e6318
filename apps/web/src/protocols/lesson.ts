/**
 * A lesson: moments of one run, each with a question about what happens next. The run is a line of `quorate replay`, so
 * the reader can continue from any moment.
 */

export interface Step {
  readonly atMs: number;
  /** The text that describes the situation at this moment. */
  readonly text: string;
  readonly question: string;
  readonly answers: readonly string[];
  /** Index of the right answer. */
  readonly right: number;
  /** The explanation of the right answer. The reader can then watch the run play on to the next step. */
  readonly because: string;
}

export interface Lesson {
  /** The lesson's identifier in URLs. */
  readonly name: string;
  readonly title: string;
  /** The paper and section that the lesson is based on. */
  readonly source: string;
  readonly run: string;
  readonly steps: readonly Step[];
  readonly endMs: number;
  readonly conclusion: string;
}
