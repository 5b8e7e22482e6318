/** Measures the simulator's memory after given numbers of events of one run, in a separate process. */

import { spawnSync } from "node:child_process";
import path from "node:path";
import { fileURLToPath } from "node:url";

import { catalogue } from "@quorate/subjects";

/** An endless simulation whose memory is measured. */
export type Workload =
  | {
      /** A protocol under test (a "subject") from the lab's {@link catalogue}. */
      readonly type: "subject";
      readonly subject: string;
      readonly scenario: string;
      readonly seed: number;
      readonly settings: { readonly [name: string]: number };
    }
  /** The minimal gossip protocol, in a cluster of `nodes`. */
  | { readonly type: "crowd"; readonly nodes: number };

export interface MemoryJob {
  readonly workload: Workload;
  /** Numbers of events after which to measure, in ascending order. */
  readonly events: readonly number[];
}

/**
 * Reduced size limits for some protocols. With the defaults, their state may grow large, for example to ten thousand
 * sessions.
 */
const SETTINGS: { readonly [subject: string]: { readonly [name: string]: number } } = {
  replica: { nodes: 5, sessions: 100 },
};

/**
 * The seed for the simulations with faults. It was chosen because every consensus engine keeps serving under the faults
 * that this seed generates.
 */
const SWARM_SEED = 4;

/**
 * Lists all workloads: every protocol in the lab's catalogue with and without faults, plus the workloads outside the
 * catalogue.
 */
export function everyWorkload(): readonly Workload[] {
  const subjects = catalogue.flatMap(({ name: subject }) =>
    ["calm", "swarm"].map((scenario) => ({
      type: "subject" as const,
      subject,
      scenario,
      seed: SWARM_SEED,
      settings: SETTINGS[subject] ?? { nodes: 5 },
    })),
  );
  return [...subjects, { type: "crowd", nodes: 1_000 }, { type: "crowd", nodes: 10_000 }];
}

export function workloadText(workload: Workload): string {
  switch (workload.type) {
    case "subject":
      return `${workload.subject}, ${workload.settings["nodes"]} nodes, ${workload.scenario}`;
    case "crowd":
      return `simple gossip, ${workload.nodes.toLocaleString("en")} nodes`;
  }
}

/**
 * Runs the job in a separate process. Returns the bytes in use at each of the job's event counts, measured after a
 * garbage collection.
 * @throws Error with the output of the process if it failed.
 */
export function memoryOf(job: MemoryJob): readonly number[] {
  const worker = fileURLToPath(new URL("lab-memory-worker.js", import.meta.url));
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    ["--expose-gc", path.resolve(worker), JSON.stringify(job)],
    { encoding: "utf8" },
  );
  if (status !== 0) throw new Error(`${workloadText(job.workload)}: ${stderr}`);
  return JSON.parse(stdout) as number[]; // The worker prints an array of byte counts.
}
