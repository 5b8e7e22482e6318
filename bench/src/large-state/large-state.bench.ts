/**
 * Compares Quorate with etcd 3.5 on two large data sets: a gigabyte of 10 kB values, and a million 100-byte values.
 *
 * A single member is filled by requests of 10 kB. Then random keys are overwritten, twice as often as there are keys,
 * with eight compactions. Finally the member is killed and restarted, and a second member joins. We report anonymous
 * memory, which excludes mapped files.
 *
 *     npm run bench -w bench -- large-state [--beside DIR] [--peer none]
 *
 * `QUORATE_BENCH_MB` is the total size of the large values, and `QUORATE_BENCH_KEYS` is the number of small values. 0
 * skips that data set. With `--beside`, we compare with Quorate in another built checkout instead of etcd.
 */

import { readFileSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";

import { anonymousMegabytes, MemoryPeak } from "@quorate/testkit/anonymous-memory";

import { OTHER_CHECKOUT } from "../beside.ts";
import { cpuSeconds } from "../clusters.ts";
import { report } from "../report.ts";
import { etcdServer, quorateServer, type Server } from "./members.ts";
import { type Shape, Work } from "./work.ts";

const SHAPES: readonly Shape[] = [
  { keys: Number(process.env["QUORATE_BENCH_MB"] ?? 1000) * 100, valueBytes: 10_000 },
  { keys: Number(process.env["QUORATE_BENCH_KEYS"] ?? 1_000_000), valueBytes: 100 },
];
const COMPACTIONS = 8;
const SETTLE_MS = 30_000;

type Figures = Readonly<Record<string, number>>;

async function measure(server: Server, shape: Shape): Promise<Figures> {
  const work = new Work(server.endpoints[0], shape);
  const first = server.launch();
  const peak = new MemoryPeak(() => [first.pid]);
  await work.served(server.endpoints[0]);
  await work.fill();
  const filled = cpuSeconds([first.pid]);
  for (let i = 0; i < COMPACTIONS; i++) await work.overwrite((2 * shape.keys) / COMPACTIONS);
  await pause(SETTLE_MS);
  peak.stop();
  const figures = {
    "memory, peak MB": peak.megabytes,
    "memory, settled MB": anonymousMegabytes(first.pid),
    "bytes written per byte put": writtenBytes(first.pid) / (3 * shape.keys * shape.valueBytes),
    "overwrites, CPU s": cpuSeconds([first.pid]) - filled,
  };
  await first.killed();
  const again = server.launch();
  await work.served(server.endpoints[0]);
  const restart = cpuSeconds([again.pid]);
  const added = await server.join();
  await work.served(server.endpoints[1]);
  const join = cpuSeconds([again.pid, added.pid]) - restart;
  return { ...figures, "restart, CPU s": restart, "new member, CPU s of both": join };
}

/** Returns the bytes that the process has passed to write calls, whether or not they reached the disk. */
function writtenBytes(pid: number): number {
  return Number(/^wchar: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, "utf8"))![1]);
}

async function figuresOf(server: Server, shape: Shape): Promise<Figures> {
  try {
    return await measure(server, shape);
  } finally {
    await server.stop();
  }
}

const isAlone = process.argv.join(" ").includes("--peer none");
const startPeer = OTHER_CHECKOUT === undefined ? etcdServer : () => quorateServer(OTHER_CHECKOUT);
for (const shape of SHAPES.filter(({ keys }) => keys > 0)) {
  const ours = await figuresOf(quorateServer(), shape);
  const theirs = isAlone ? undefined : await figuresOf(startPeer(), shape);
  const rows = Object.entries(ours).map(([measurement, value]) => {
    const other = theirs?.[measurement];
    const row = { measurement, quorate: Number(value.toPrecision(3)) };
    if (other === undefined) return row;
    return Object.assign(row, { peer: Number(other.toPrecision(3)), ratio: (value / other).toFixed(2) });
  });
  report(`${shape.keys} keys with values of ${shape.valueBytes} bytes`, rows);
}
