/**
 * Compares Quorate with etcd 3.5 on two large data sets: 250 MB of 10 kB values, and 400,000 values of 100 bytes.
 *
 * In each round, a new member is filled by requests of 10 kB. Then random keys are overwritten, twice as often as there
 * are keys, with eight compactions. Finally the member is killed and restarted, and a second member joins. We report
 * anonymous memory, which excludes mapped files.
 *
 *     npm run bench -w bench -- large-state [--beside DIR]
 *
 * `QUORATE_BENCH_MB` is the total size of the large values, and `QUORATE_BENCH_KEYS` is the number of small values. 0
 * skips that data set. With `--beside`, we compare with Quorate in another built checkout instead of etcd.
 */

import { readFileSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";

import { MemoryPeak } from "@quorate/testkit/anonymous-memory";

import { OTHER_CHECKOUT } from "../beside.ts";
import { cpuSeconds } from "../clusters.ts";
import { counted, OURS, Samples, setting } from "../samples.ts";
import { etcdServer, quorateServer, type Server } from "./members.ts";
import { type Shape, Work } from "./work.ts";

/**
 * Both sizes take more than 10,000 requests. With fewer, etcd would take no snapshot, and would replay its whole log.
 */
const SHAPES: readonly Shape[] = [
  { keys: setting("MB", 250) * 100, valueBytes: 10_000 },
  { keys: setting("KEYS", 400_000), valueBytes: 100 },
];
const COMPACTIONS = 8;
const ROUNDS = setting("ROUNDS", 3);
/** Time for the member to finish the writes that follow the last compaction, so that they are counted. */
const SETTLE_MS = 2000;

const samples = new Samples();

async function measure(name: string, server: Server, shape: Shape): Promise<void> {
  const data = `${counted(shape.keys, "value")} of ${counted(shape.valueBytes, "byte")}`;
  const work = new Work(server.endpoints[0], shape);
  const first = server.launch();
  const peak = new MemoryPeak(() => [first.pid]);
  await work.served(server.endpoints[0]);
  await work.fill();
  const filled = cpuSeconds([first.pid]);
  for (let i = 0; i < COMPACTIONS; i++) await work.overwrite((2 * shape.keys) / COMPACTIONS);
  await pause(SETTLE_MS);
  peak.stop();
  samples.add(name, `peak memory, ${data}`, peak.megabytes, "MB");
  samples.add(name, `bytes written per put, ${data}`, writtenBytes(first.pid) / (3 * shape.keys), "bytes");
  samples.addDetail(name, `CPU time of the overwrites, ${data}`, cpuSeconds([first.pid]) - filled, "s");
  await first.killed();
  const again = server.launch();
  await work.served(server.endpoints[0]);
  const restart = cpuSeconds([again.pid]);
  const added = await server.join();
  await work.served(server.endpoints[1]);
  samples.add(name, `CPU time of a restart, ${data}`, restart, "s");
  samples.add(
    name,
    `CPU time for a new member to catch up, ${data}`,
    cpuSeconds([again.pid, added.pid]) - restart,
    "s",
  );
}

/** Returns the bytes that the process has passed to write calls, whether or not they reached the disk. */
function writtenBytes(pid: number): number {
  return Number(/^wchar: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, "utf8"))![1]);
}

const peer = OTHER_CHECKOUT === undefined ? { etcd: etcdServer } : { beside: () => quorateServer(OTHER_CHECKOUT) };
for (const shape of SHAPES.filter(({ keys }) => keys > 0)) {
  for (let round = 0; round < ROUNDS; round++) {
    for (const [name, start] of Object.entries({ [OURS]: quorateServer, ...peer })) {
      const server = start();
      try {
        await measure(name, server, shape);
      } finally {
        await server.stop();
      }
    }
  }
}
samples.print("One member with a lot of data");
