/** Runs many seeds on worker threads. */

import { builtFile } from "@quorate/net/built-file";
import { availableParallelism } from "node:os";
import { Worker } from "node:worker_threads";

import { type SeedPlan, type Subject, Tally } from "@quorate/lab";

import type { Failure, Progress, Task } from "./runs-worker.ts";

export interface Shard {
  /** Which of the `count` shards to run, counting from 1. */
  readonly index: number;
  readonly count: number;
}

/** Maximum number of failures that are kept; others are only counted. */
const KEPT_FAILURES = 100;

/**
 * Minimum number of simulations per worker thread. Starting a thread takes as long as a few simulations, so it does not
 * pay for fewer.
 */
const RUNS_PER_THREAD = 5;

/** A range of consecutive seeds. */
export interface Seeds {
  readonly first: number;
  readonly count: number;
}

export class ParallelRuns {
  readonly tally: Tally = new Tally();
  readonly failures: Failure[] = [];
  failed = 0;
  /** Total number of simulations to run. */
  readonly total: number;
  readonly jobs: number;
  private readonly tasks: readonly Task[];

  constructor(subject: Subject, plan: SeedPlan, seeds: Seeds, shard: Shard, jobs?: number) {
    this.total = Math.max(0, Math.ceil((seeds.count - shard.index + 1) / shard.count));
    const useful = Math.min(availableParallelism(), Math.ceil(this.total / RUNS_PER_THREAD));
    this.jobs = Math.max(1, Math.min(jobs ?? useful, this.total));
    this.tasks = Array.from({ length: this.jobs }, (_, job) => ({
      protocol: subject.name,
      plan,
      first: seeds.first + shard.index - 1 + job * shard.count,
      step: shard.count * this.jobs,
      last: seeds.first + seeds.count - 1,
    }));
  }

  /**
   * Simulates all seeds.
   * @throws Error if a worker fails because of a bug in the lab.
   */
  async run(onProgress: () => void): Promise<void> {
    await Promise.all(this.tasks.map((task) => this.work(task, onProgress)));
  }

  private work(task: Task, onProgress: () => void): Promise<void> {
    const worker = new Worker(builtFile("runs-worker.js"), { workerData: task });
    worker.on("message", ({ runs, steps, ms, asked, served, marks, failures }: Progress) => {
      this.tally.add({ steps, atMs: ms, asked, served, marks });
      this.tally.runs += runs - 1;
      this.failed += failures.length;
      this.failures.push(...failures.slice(0, KEPT_FAILURES - this.failures.length));
      onProgress();
    });
    return new Promise((resolve, reject) => {
      worker.on("error", reject);
      worker.on("exit", () => resolve());
    });
  }
}
