/**
 * The timeouts of the steps that end a transaction. They may go beyond its time limit, since a known outcome and
 * released locks are worth a short wait. Each step must end before the next one, so a silent step leaves time for the rest.
 */

const STEPS = {
  /** The commit at the database that decides. */
  commit: { timeoutMs: 5000, beyondMs: 2000 },
  /** The queries for the outcome of an unanswered commit. */
  resolve: { timeoutMs: 10_000, beyondMs: 4000 },
  /** The commit or rollback of the other branches. */
  settle: { timeoutMs: 5000, beyondMs: 5000 },
} as const;

/**
 * The deadline of a step that begins now, by `performance.now`.
 * @param deadlineMs - The time limit of the transaction, by the same clock.
 */
export function deadlineOf(step: keyof typeof STEPS, deadlineMs: number): number {
  const { timeoutMs, beyondMs } = STEPS[step];
  return Math.min(performance.now() + timeoutMs, deadlineMs + beyondMs);
}
