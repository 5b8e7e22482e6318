/**
 * Measures how fast `simulate` runs an Express shop on a real PostgreSQL, and how many of its seeds repeat. The floor is the
 * same story on real sockets, without the simulator and without faults. The programs are in `tests/services`.
 *
 *     npm run bench -w bench -- simulate-postgres
 */

import { execFile } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { promisify } from "node:util";

import { peerFile } from "@quorate/testkit/peers/installed";
import { PostgresServer } from "@quorate/testkit/peers/postgres";

import { report } from "../report.ts";

interface Rate {
  readonly perSecond: number;
  readonly cpuMs: number;
  readonly repeated?: number;
}

const ROOT = path.resolve(import.meta.dirname, "../../..");
const SEEDS = 100;
const ROUNDS = 3;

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
  const rounds: Record<string, number>[] = [];
  for (let i = 0; i < ROUNDS; i++) {
    const [simulated, real] = [await rateOf("rate.js"), await rateOf("real-rate.js")];
    rounds.push({
      "seeds a second": simulated.perSecond,
      "real runs a second": real.perSecond,
      ratio: simulated.perSecond / real.perSecond,
      "Node's processor time for a seed, ms": simulated.cpuMs,
      "Node's processor time for a real run, ms": real.cpuMs,
      [`seeds of ${SEEDS} that repeat`]: simulated.repeated!,
    });
  }
  const rows = Object.keys(rounds[0]!).map((metric) => {
    const values = rounds.map((round) => Number(round[metric]!.toPrecision(3))).toSorted((a, b) => a - b);
    return { metric, median: values[ROUNDS >> 1]!, range: `${values[0]} to ${values.at(-1)}` };
  });
  report("An Express shop on PostgreSQL", rows);
} finally {
  await postgres.remove();
  fs.rmSync(directory, { recursive: true });
}
