/**
 * Measures how long `quorate up` from the installed package takes from its start to its first write, beside three etcd
 * servers. Each round begins with empty data directories.
 *
 *     npm run bench -w bench -- up [--beside CHECKOUT]
 */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";

import { hasEtcd, nextPortBase, startEtcd } from "../clusters.ts";
import { firstWrite } from "../etcd/first-write.ts";
import { Samples, setting } from "../samples.ts";
import { CHECKOUTS, install } from "./installed.ts";

const ROUNDS = setting("ROUNDS", 5);
const scratch = mkdtempSync(path.join(tmpdir(), "quorate-bench-"));

async function timeUp(command: string): Promise<number> {
  const portBase = nextPortBase();
  const flags = ["--port-base", `${portBase}`, "--data-dir", path.join(scratch, `data-${portBase}`)];
  const beganMs = performance.now();
  const up = spawn(process.execPath, [command, "up", ...flags], { stdio: "ignore" });
  const ports = [2, 22, 42].map((offset) => portBase + offset);
  const ms = (await firstWrite(ports, undefined, "127.0.0.1")) - beganMs;
  up.kill();
  await once(up, "exit");
  return ms;
}

async function timeEtcd(): Promise<number> {
  const beganMs = performance.now();
  const cluster = startEtcd();
  const ms = (await firstWrite(cluster.ports)) - beganMs;
  await cluster.stop();
  return ms;
}

try {
  const subjects = CHECKOUTS.map(([name, checkout]) => {
    const command = install(checkout, path.join(scratch, name));
    return { name, time: () => timeUp(command) };
  });
  if (hasEtcd()) subjects.push({ name: "etcd", time: timeEtcd });
  const samples = new Samples();
  for (let round = 0; round < ROUNDS; round++) {
    for (const { name, time } of subjects) samples.add(name, "first write after a cold start", await time(), "ms");
  }
  samples.print("Three new servers");
} finally {
  rmSync(scratch, { recursive: true });
}
