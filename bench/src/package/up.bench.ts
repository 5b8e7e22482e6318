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

import { OTHER_CHECKOUT } from "../beside.ts";
import { hasEtcd, nextPortBase, startEtcd } from "../clusters.ts";
import { firstWrite } from "../etcd/first-write.ts";
import { percentile, report } from "../report.ts";
import { install, ROOT } from "./installed.ts";

const ROUNDS = Number(process.env["QUORATE_BENCH_ROUNDS"] ?? 11);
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

function subjectOf(name: string, time: () => Promise<number>) {
  return { name, time, samples: new Float64Array(ROUNDS) };
}

try {
  const checkouts = { quorate: ROOT, ...(OTHER_CHECKOUT && { "other checkout": OTHER_CHECKOUT }) };
  const subjects = Object.entries(checkouts).map(([name, checkout]) => {
    const command = install(checkout, path.join(scratch, name));
    return subjectOf(name, () => timeUp(command));
  });
  if (hasEtcd()) subjects.push(subjectOf("etcd", timeEtcd));
  for (let round = 0; round < ROUNDS; round++) {
    for (const { time, samples } of subjects) samples[round] = await time();
  }
  const ownMs = percentile(subjects[0]!.samples, 0.5);
  report(
    `From the start of three servers to the first write, in ${ROUNDS} rounds`,
    subjects.map(({ name, samples }) => ({
      server: name,
      "median ms": Math.round(percentile(samples, 0.5)),
      range: `${Math.round(Math.min(...samples))} to ${Math.round(Math.max(...samples))}`,
      "quorate takes": (ownMs / percentile(samples, 0.5)).toFixed(2),
    })),
  );
} finally {
  rmSync(scratch, { recursive: true });
}
