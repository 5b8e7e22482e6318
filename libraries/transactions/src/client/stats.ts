/** What one `Transactions` object counts for monitoring, and the same numbers in Prometheus's text format. */

import type { ParticipantHealth } from "@quorate/commit/ledger";

/** Counters since the `Transactions` object was created. */
export interface RunCounts {
  /** Runs that have committed. */
  committed: number;
  /** Runs that have rejected and committed nothing, for example because their function threw. */
  aborted: number;
  /** Runs that have rejected with `OutcomeUnknown`. */
  unknown: number;
  /** Attempts after the first of each run, for example after a conflict or a lost connection. */
  retries: number;
}

export interface TransactionStats extends Readonly<RunCounts> {
  /** Branches that recovery in this process has committed or rolled back. */
  readonly recovered: number;
  /**
   * A lower bound on how long the oldest in-doubt branch has held its locks, or 0 if there is no such branch. It covers
   * the branches of all application instances.
   */
  readonly oldestInDoubtMs: number;
  /** The state of each participant, by name. */
  readonly participants: Readonly<Record<string, ParticipantHealth>>;
}

/** Formats the numbers for a `/metrics` route. */
export function prometheusText(stats: TransactionStats): string {
  const byParticipant = (field: keyof ParticipantHealth) =>
    Object.entries(stats.participants)
      .filter(([, { isUp }]) => isUp !== undefined)
      .map(([name, health]) => `{participant="${name}"} ${Number(health[field])}`);
  const outcomes = (["committed", "aborted", "unknown"] as const).map(
    (outcome) => `{outcome="${outcome}"} ${stats[outcome]}`,
  );
  return [
    metric("runs_total", "Runs that have ended, by outcome.", outcomes),
    metric("retries_total", "Attempts after the first of each run.", [` ${stats.retries}`]),
    metric("recovered_total", "Branches that recovery has ended.", [` ${stats.recovered}`]),
    metric("oldest_in_doubt_seconds", "Age of the oldest branch in doubt.", [` ${stats.oldestInDoubtMs / 1000}`]),
    metric("in_doubt", "Branches in doubt.", byParticipant("inDoubt")),
    metric("undecidable", "Branches in doubt that need an operator.", byParticipant("undecidable")),
    metric("participant_up", "Whether recovery reaches the participant.", byParticipant("isUp")),
  ].join("");
}

/** @param samples - Each sample's labels and value, as they follow the metric's name. */
function metric(suffix: string, help: string, samples: readonly string[]): string {
  const name = `quorate_tx_${suffix}`;
  const type = name.endsWith("_total") ? "counter" : "gauge";
  const lines = samples.map((sample) => `${name}${sample}\n`);
  return `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${lines.join("")}`;
}
