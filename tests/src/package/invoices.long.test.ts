/**
 * Fifty callers in three processes issue invoice numbers under the README's lock, from the packed package, while
 * servers and instances are killed and frozen. No number may come twice. `QUORATE_TEST_INVOICES` is the number of
 * invoices (2,000).
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { type Cluster, NAMES, withCluster } from "@quorate/testkit/cluster";
import { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";
import { connect } from "quorate";

import { InstalledPackage } from "./installed-package.ts";

const INVOICES = Number(process.env["QUORATE_TEST_INVOICES"] ?? 2000);
/** The number of invoices between two faults. Even a short run meets each kind of fault twice. */
const STRETCH = Math.min(1000, Math.ceil(INVOICES / 12));
const CALLERS = [17, 17, 16];
/** A freeze outlasts the locks' TTL, so that a frozen holder wakes up after its successor has begun. */
const FREEZE_MS = 5000;

/** The read is not part of a transaction, so only the lock and its fencing protect the counter. */
const INSTANCE = `import { appendFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "quorate";

const [address, callers, file] = process.argv.slice(2);
const q = connect(address);
async function issue(lock) {
  const number = Number((await q.get("last-invoice")) ?? 0) + 1;
  await lock.put("last-invoice", String(number));
  appendFileSync(file, number + " " + lock.token + " " + Date.now() + "\\n");
}
function tolerate(error) {
  if (error.code !== "lost" && error.code !== "unavailable") throw error;
  return sleep(50);
}
let isStopping = false;
process.on("SIGTERM", () => (isStopping = true));
console.log("started");
await Promise.all(Array.from({ length: callers }, async () => {
  while (!isStopping) await q.lock("invoices", issue, { ttlMs: 4000 }).catch(tolerate);
}));
await q.close();`;

const installed = new InstalledPackage();
before(() => installed.install());
after(() => installed.remove());

async function freeze(...programs: readonly Program[]): Promise<void> {
  for (const program of programs) program.pause();
  await pause(FREEZE_MS);
  for (const program of programs) program.resume();
}

async function issueInvoices(cluster: Cluster, address: string): Promise<string> {
  const file = path.join(cluster.directory, "invoices");
  fs.writeFileSync(file, "");
  const issued = (): readonly string[] => fs.readFileSync(file, "utf8").split("\n").slice(0, -1);
  const script = installed.write("instance.mjs", INSTANCE);
  const launch = (index: number) => new Program(process.execPath, [script, address, String(CALLERS[index]), file]);
  const instances = CALLERS.map((_, index) => launch(index));
  const faults = [
    async (index: number) => {
      await instances[index]!.killed();
      instances[index] = launch(index);
    },
    async () => {
      const leader = await cluster.leader();
      await cluster.kill(leader);
      await cluster.start(leader);
    },
    (index: number) => freeze(instances[index]!),
    async () => freeze(cluster.process(await cluster.leader())),
    () => freeze(...NAMES.map((name) => cluster.process(name))),
  ];
  let count = 0;
  try {
    for (; issued().length < INVOICES; count++) {
      await faults[count % faults.length]!(count % instances.length);
      const goal = Math.min(INVOICES, issued().length + STRETCH);
      const hasFailed = () => instances.find(({ isEnded }) => isEnded)?.stderr;
      await until("more invoices are issued", () => pause(200).then(() => issued().length >= goal), 300_000, hasFailed);
    }
    for (const instance of instances) await instance.prints(/started/);
    const ends = instances.map(async (instance) => [await instance.terminate(), instance.stderr]);
    for (const end of await Promise.all(ends)) assert.deepEqual(end, [0, ""]);
  } finally {
    for (const instance of instances) instance.kill();
  }
  const invoices = issued().map((line) => line.split(" ").map(Number) as [number: number, token: number, atMs: number]);
  invoices.sort(([, a], [, b]) => a - b);
  for (const [index, [number, token]] of invoices.slice(1).entries()) {
    const [lastNumber, lastToken] = invoices[index]!;
    assert.ok(
      number > lastNumber && token > lastToken,
      `${number} (token ${token}) follows ${lastNumber} (${lastToken})`,
    );
  }
  await using q = connect(address);
  await until("no entry is left", async () => (await q.locks("invoices")).length === 0);
  const pauseMs = invoices.reduce(
    (most, [, , atMs], index) => Math.max(most, atMs - (invoices[index - 1]?.[2] ?? atMs)),
    0,
  );
  return `${invoices.length} invoices up to number ${invoices.at(-1)![0]}, through ${count} faults; the longest pause was ${pauseMs} ms`;
}

for (const [service, port] of [
  ["etcd", 2],
  ["zookeeper", 3],
] as const) {
  test(`Quorate's ${service} service: fifty callers issue no invoice number twice while servers and instances are killed and frozen`, (t) =>
    withCluster({ services: service }, async (cluster) => {
      const nodes = NAMES.map((name) => `${cluster.host}:${cluster.base(name) + port}`);
      t.diagnostic(await issueInvoices(cluster, `${service}://${nodes.join(",")}`));
    }));
}
