/**
 * Measures how fast `simulate` runs an Express shop on a real PostgreSQL, and how many of its seeds repeat. The floor is the
 * same story on real sockets, without the simulator and without faults. The programs are in `tests/services`.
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

import { OURS, Samples, setting } from "../samples.ts";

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
const project = path.join(directory, "services");

async function rateOf(program: string): Promise<Rate> {
  const env = { ...process.env, DATABASE_URL: postgres.url, PGPASSWORD: postgres.password };
  const { stdout } = await promisify(execFile)(process.execPath, [program, String(SEEDS)], { cwd: project, env });
  return JSON.parse(stdout) as Rate;
}

try {
  fs.cpSync(path.join(ROOT, "tests/services"), project, { recursive: true });
  fs.symlinkSync(peerFile("services", "node_modules"), path.join(project, "node_modules"));
  fs.symlinkSync(path.join(ROOT, "node_modules"), path.join(directory, "node_modules"));
  await postgres.start(["fsync=off"]);
  const samples = new Samples();
  for (let round = 0; round < ROUNDS; round++) {
    for (const [name, program] of Object.entries({ [OURS]: "rate.js", floor: "real-rate.js" })) {
      const { perSecond, cpuMs, repeated } = await rateOf(program);
      samples.add(name, "test runs of an Express shop on PostgreSQL", perSecond, "/s");
      samples.addDetail(name, "Node's CPU time per run", cpuMs, "ms");
      if (repeated !== undefined) samples.addDetail(name, "seeds that do not repeat", SEEDS - repeated, "seeds");
    }
  }
  samples.print("An Express shop on PostgreSQL");
} finally {
  await postgres.remove();
  fs.rmSync(directory, { recursive: true });
}
