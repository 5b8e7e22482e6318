/**
 * Measures the leader's CPU time for listing 100,000 keys, compared with a real etcd. The keys are listed in two ways:
 * in one response, and as Kubernetes does, in pages of 500 at an earlier revision.
 *
 *     npm run bench -w bench -- etcd-pages
 *
 * `QUORATE_BENCH_KEYS` is the number of keys.
 */

import { METHODS, type RangeRequestMessage } from "@quorate/etcd/wire";

import { type Cluster, cpuSeconds, hasEtcd, startEtcd, startQuorate } from "../clusters.ts";
import { report, type Row } from "../report.ts";
import { connect, fill, keyOf } from "./etcd-fill.ts";

const KEYS = Number(process.env["QUORATE_BENCH_KEYS"] ?? 100_000);
const VALUE_BYTES = 500;
const LATER_PUTS = 1000;
const ROUNDS = 3;
const OPTIONS = { timeoutMs: 60_000 };

async function measure(cluster: Cluster): Promise<Row> {
  const leader = await cluster.leader();
  const pids = [cluster.pids()[leader]!];
  const connection = await connect(cluster, leader);
  const read = async (fields: Partial<RangeRequestMessage>) => {
    const request = METHODS.range.request.create({ rangeEnd: Buffer.from("/registry/items0"), ...fields });
    const { response, message } = await connection.unary(METHODS.range, request, OPTIONS);
    if (response === undefined) throw new Error(`${cluster.name}: ${message}`);
    return response;
  };
  const { revision } = (await read({ key: keyOf(0), limit: 1 })).header!;
  const put = (i: number) =>
    connection.unary(METHODS.put, METHODS.put.request.create({ key: keyOf(KEYS + i) }), OPTIONS);
  await Promise.all(Array.from({ length: LATER_PUTS }, (_, i) => put(i)));
  const listMs = async (limit: number): Promise<number> => {
    const before = cpuSeconds(pids);
    let keys = 0;
    for (let key: Buffer | undefined = keyOf(0); key !== undefined;) {
      const { kvs, more } = await read({ key, limit, revision });
      keys += kvs.length;
      key = more ? Buffer.concat([kvs.at(-1)!.key, Buffer.of(0)]) : undefined;
    }
    if (keys !== KEYS) throw new Error(`${cluster.name} has listed ${keys} keys`);
    return Math.round(1000 * (cpuSeconds(pids) - before));
  };
  const medianMs = async (limit: number): Promise<number> => {
    const times: number[] = [];
    for (let round = 0; round < ROUNDS; round++) times.push(await listMs(limit));
    return times.toSorted((a, b) => a - b)[ROUNDS >> 1]!;
  };
  const row = { server: cluster.name, "ms in pages": await medianMs(500), "ms in one response": await medianMs(0) };
  connection.close();
  return row;
}

const rows: Row[] = [];
for (const start of [() => startQuorate({ services: "etcd" }), startEtcd]) {
  if (start === startEtcd && !hasEtcd()) continue;
  const cluster = start();
  try {
    await cluster.ready;
    await fill(cluster, KEYS, VALUE_BYTES);
    rows.push(await measure(cluster));
  } finally {
    await cluster.stop();
  }
}
report(`Processor time for a list of ${KEYS} keys with values of ${VALUE_BYTES} bytes, at an earlier revision`, rows);
