/**
 * Measures how fast `simulate` runs an Express shop on a real PostgreSQL, and how many of its seeds repeat. The floor
 * is the same story on real sockets, without the simulator and without faults. The programs are in `tests/services`. It
 * also measures what the database's virtual clock costs, and how fast an hour of pg-boss passes (`tests/job-queues`).
 *
 *     npm run bench -w bench -- simulate-postgres
 *
 * `QUORATE_BENCH_SEEDS` is the number of seeds in a round (100).
 */

import { execFile } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { promisify } from "node:util";

import { peerFile } from "@quorate/testkit/peers/installed";
import { PostgresServer } from "@quorate/testkit/peers/postgres";

import { BASELINE, OURS, Samples, setting } from "../samples.ts";

interface Rate {
  readonly perSecond: number;
  readonly cpuMs: number;
  readonly repeated?: number;
}

const ROOT = path.resolve(import.meta.dirname, "../../..");
const SEEDS = setting("SEEDS", 100);
const ROUNDS = setting("ROUNDS", 3);

const postgres = new PostgresServer();
const directory = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-bench-"));

async function rateOf(project: string, program: string, ...args: readonly string[]): Promise<Rate> {
  const env = { ...process.env, DATABASE_URL: postgres.url, PGPASSWORD: postgres.password };
  const cwd = path.join(directory, project);
  const { stdout } = await promisify(execFile)(process.execPath, [program, String(SEEDS), ...args], { cwd, env });
  return JSON.parse(stdout) as Rate;
}

try {
  for (const project of ["services", "job-queues"]) {
    fs.cpSync(path.join(ROOT, "tests", project), path.join(directory, project), { recursive: true });
    fs.symlinkSync(peerFile(project, "node_modules"), path.join(directory, project, "node_modules"));
  }
  fs.symlinkSync(path.join(ROOT, "node_modules"), path.join(directory, "node_modules"));
  await postgres.start(["fsync=off"]);
  const samples = new Samples();
  for (let round = 0; round < ROUNDS; round++) {
    for (const [name, program] of Object.entries({ [OURS]: "rate.js", floor: "real-rate.js" })) {
      const { perSecond, cpuMs, repeated } = await rateOf("services", program);
      samples.add(name, "test runs of an Express shop on PostgreSQL", perSecond, "/s");
      samples.addDetail(name, "Node's CPU time per run", cpuMs, "ms");
      if (repeated === undefined) continue;
      samples.addDetail(name, "seeds that do not repeat", SEEDS - repeated, "seeds");
      const withRealClock = await rateOf("services", program, "real");
      samples.addDetail(name, "runs with the database's virtual clock", perSecond, "/s");
      samples.addDetail(BASELINE, "runs with the database's virtual clock", withRealClock.perSecond, "/s");
    }
    samples.addDetail(OURS, "virtual seconds of pg-boss", (await rateOf("job-queues", "rate.js")).perSecond, "/s");
  }
  samples.print("An Express shop on PostgreSQL");
} finally {
  await postgres.remove();
  fs.rmSync(directory, { recursive: true });
}
