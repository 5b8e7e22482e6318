/**
 * Measures how a huge deletion affects lease renewals, compared with a real etcd. One request deletes 600,000 keys that
 * a client is watching.
 *
 *     npm run bench -w bench -- etcd-deletion
 *
 * `QUORATE_BENCH_KEYS` is the number of keys.
 */

import { setTimeout as pause } from "node:timers/promises";

import { METHODS, watchCreateRequest, type WatchResponse } from "@quorate/etcd/wire";

import { type Cluster, hasEtcd, startEtcd, startQuorate } from "../clusters.ts";
import { report, type Row } from "../report.ts";
import { connect, fill } from "./etcd-fill.ts";

const KEYS = Number(process.env["QUORATE_BENCH_KEYS"] ?? 600_000);
const ALL = { key: Buffer.from("/registry/"), rangeEnd: Buffer.from("/registry0") };
const OPTIONS = { timeoutMs: 120_000 };
const RENEW_EVERY_MS = 10;
/** The watch method without response decoding. Decoding the events in this process would delay the lease renewals. */
const UNDECODED_WATCH = {
  ...METHODS.watch,
  response: { ...METHODS.watch.response, decode: () => ({}) as WatchResponse },
};

async function measure(cluster: Cluster): Promise<Row> {
  const leader = await cluster.leader();
  const [client, watcher] = [await connect(cluster, leader), await connect(cluster, leader)];
  const events = watcher.stream(UNDECODED_WATCH);
  events.send({ requestUnion: { type: "createRequest", value: watchCreateRequest.create(ALL) } });
  await events.responses.next();
  const { id, header } = (await client.unary(METHODS.leaseGrant, { id: "", ttl: 600 }, OPTIONS)).response!;
  let renewals = client.stream(METHODS.leaseKeepAlive);
  const began = performance.now();
  const over = new AbortController();
  const deletion = client.unary(METHODS.deleteRange, { ...ALL, prevKv: false }, OPTIONS);
  const seen = events.responses.next().then(() => over.abort());
  let [slowestMs, term] = [0, header!.raftTerm];
  while (!over.signal.aborted) {
    const sent = performance.now();
    renewals.send({ id });
    const answer = await renewals.responses.next();
    // Reopen the stream if the server has closed it, which we have seen etcd do.
    if (answer.done === true) renewals = client.stream(METHODS.leaseKeepAlive);
    else term = answer.value.header!.raftTerm;
    slowestMs = Math.max(slowestMs, performance.now() - sent);
    await pause(RENEW_EVERY_MS);
  }
  const seconds = (performance.now() - began) / 1000;
  await Promise.all([deletion, seen]);
  for (const connection of [client, watcher]) connection.close();
  return {
    server: cluster.name,
    "s until the watcher has all": seconds.toFixed(1),
    "slowest renewal, ms": Math.round(slowestMs),
    "new terms": term - header!.raftTerm,
  };
}

const rows: Row[] = [];
for (const start of [() => startQuorate({ services: "etcd" }), startEtcd]) {
  if (start === startEtcd && !hasEtcd()) continue;
  const cluster = start();
  try {
    await cluster.ready;
    await fill(cluster, KEYS, 10);
    rows.push(await measure(cluster));
  } finally {
    await cluster.stop();
  }
}
report(`The deletion of ${KEYS} watched keys`, rows);
