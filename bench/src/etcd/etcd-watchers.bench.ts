/**
 * Time from a put to the event at the last of 10,000 watchers of its key, on 100 connections to the leader, beside a real
 * etcd.
 *
 *     npm run bench -w bench -- etcd-watchers
 */

import { METHODS, watchCreateRequest } from "@quorate/etcd/wire";
import { GrpcConnection } from "@quorate/grpc/client";

import { type Cluster, hasEtcd, startEtcd, startQuorate, HOST } from "../clusters.ts";
import { report, type Row } from "../report.ts";

const CONNECTIONS = 100;
const WATCHERS_EACH = 100;
const ROUNDS = 15;
const CALL_MS = 30_000;
const KEY = Buffer.from("watched");

/** Counts the events of all watchers. */
class Events {
  private left = 0;
  private onLast = (): void => {};

  expect(count: number): Promise<void> {
    this.left = count;
    return new Promise((resolve) => (this.onLast = resolve));
  }

  add(count: number): void {
    this.left -= count;
    if (this.left === 0) this.onLast();
  }
}

/** Starts the watchers of one connection; resolves when all have been created. */
async function watch(connection: GrpcConnection, events: Events): Promise<void> {
  const { send, responses } = connection.stream(METHODS.watch);
  for (let i = 0; i < WATCHERS_EACH; i++) {
    send({ requestUnion: { type: "createRequest", value: watchCreateRequest.create({ key: KEY }) } });
  }
  let created = 0;
  await new Promise<void>((resolve) => {
    void (async () => {
      for await (const response of responses) {
        if (response.created && ++created === WATCHERS_EACH) resolve();
        events.add(response.events.length);
      }
    })();
  });
}

async function measure(cluster: Cluster): Promise<Row> {
  await cluster.ready;
  const endpoint = `${HOST}:${cluster.ports[await cluster.leader()]!}`;
  const open = () => GrpcConnection.open(endpoint, { timeoutMs: CALL_MS });
  const events = new Events();
  const connections: GrpcConnection[] = [];
  for (let i = 0; i < CONNECTIONS; i++) {
    const connection = await open();
    connections.push(connection);
    await watch(connection, events);
  }
  const writer = await open();
  const times: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const last = events.expect(CONNECTIONS * WATCHERS_EACH);
    const began = performance.now();
    const request = METHODS.put.request.create({ key: KEY, value: Buffer.from(String(round)) });
    await writer.unary(METHODS.put, request, { timeoutMs: CALL_MS });
    await last;
    times.push(performance.now() - began);
  }
  for (const connection of [writer, ...connections]) connection.close();
  times.sort((a, b) => a - b);
  return {
    server: cluster.name,
    watchers: CONNECTIONS * WATCHERS_EACH,
    "least ms": Math.round(times[0]!),
    "median ms": Math.round(times[ROUNDS >> 1]!),
    "most ms": Math.round(times.at(-1)!),
  };
}

const rows: Row[] = [];
for (const start of [startQuorate, startEtcd]) {
  if (start === startEtcd && !hasEtcd()) continue;
  const cluster = start();
  try {
    rows.push(await measure(cluster));
  } finally {
    await cluster.stop();
  }
}
report("A put seen by all watchers of its key", rows);
