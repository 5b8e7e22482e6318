/**
 * The client's OpenTelemetry metrics, which docs/guides/tracing.md lists. No attribute names a lock or a stored
 * schedule's key, because an application may have millions, and each would be a time series.
 */

import type { Instrument } from "@quorate/calls";

const SECONDS = [0.005, 0.025, 0.1, 0.25, 1, 2.5, 10, 30, 120, 600];

export const LOCK_WAIT: Instrument = {
  name: "quorate.lock.wait",
  description: "How long a call has waited for a lock or a permit",
  unit: "s",
  buckets: SECONDS,
};
export const LOCKS_LOST: Instrument = {
  name: "quorate.lock.lost",
  description: "Locks that were lost while their work ran",
  unit: "{lock}",
};
export const JOB_RUNS: Instrument = {
  name: "quorate.job.runs",
  description: "Runs of scheduled jobs that have ended",
  unit: "{run}",
};
export const JOBS_MISSED: Instrument = {
  name: "quorate.job.missed",
  description: "Due times that have had no run",
  unit: "{run}",
};
export const JOB_LATENESS: Instrument = {
  name: "quorate.job.lateness",
  description: "How long after its due time a run has begun",
  unit: "s",
  buckets: SECONDS,
};
