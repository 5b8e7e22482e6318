/**
 * Runs a simulation and prints, as JSON, the memory in use after given numbers of events: `node
 * --expose-gc lab-memory-worker.js '{"workload":…}'`. A separate process, so that the heap contains
 * nothing else.
 */

import { unreachable } from "@quorate/kernel";
import { play, runOfSeed, type Spectator } from "@quorate/lab";
import { subjectNamed } from "@quorate/subjects";

import { crowd } from "./gossip-crowd.ts";
import type { MemoryJob, Workload } from "./lab-memory.ts";

/** A simulated duration that no measurement reaches, so the run is effectively endless. */
const WITHOUT_END_MS = 1e12;

class Samples {
  readonly bytes: number[] = [];
  private readonly events: readonly number[];
  private next: number;

  constructor(events: readonly number[]) {
    this.events = events;
    this.next = events[0]!;
  }

  /** Samples the memory if the next measuring point has been reached. `steps` is the number of events so far. */
  after(steps: number): void {
    if (steps < this.next) return;
    globalThis.gc!();
    const { heapUsed, external } = process.memoryUsage();
    this.next = this.events[this.bytes.push(heapUsed + external)] ?? Infinity;
  }
}

function measure({ workload, events }: MemoryJob): readonly number[] {
  const samples = new Samples(events);
  const last = events.at(-1)!;
  switch (workload.type) {
    case "subject":
      playSubject(workload, last, samples);
      break;
    case "crowd":
      runOn(crowd(workload.nodes), last, samples);
      break;
    default:
      unreachable(workload);
  }
  return samples.bytes;
}

function playSubject(
  { subject: name, scenario, seed, settings }: Extract<Workload, { type: "subject" }>,
  last: number,
  samples: Samples,
): void {
  const subject = subjectNamed(name);
  if (subject === undefined) throw new Error(`there is no subject ${name}`);
  const plan = { given: settings, scenario, safetyMs: WITHOUT_END_MS };
  const run = runOfSeed(subject, seed, plan);
  let simulation = { steps: 0 };
  const spectator: Spectator = {
    opened: (opened) => void (simulation = opened),
    steps: () => samples.after(simulation.steps),
  };
  const { finding, steps, served } = play(subject, run, { spectator, budget: last });
  // The run must have ended because it used up its budget of events, and for no other reason. The simulator reports
  // that as a livelock.
  if (finding?.invariant !== "livelock") throw new Error(`${finding?.invariant}: ${finding?.text}`);
  if (served * 1_000 < steps) throw new Error(`only ${served} operations served`);
}

function runOn(simulation: { readonly steps: number; step(): boolean }, last: number, samples: Samples): void {
  while (simulation.steps < last) {
    simulation.step();
    samples.after(simulation.steps);
  }
}

const job = JSON.parse(process.argv[2] ?? "") as MemoryJob; // `memoryOf` passes the job as JSON.
console.log(JSON.stringify(measure(job)));
