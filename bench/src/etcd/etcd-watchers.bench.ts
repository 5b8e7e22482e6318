/**
 * Measures what 10,000 watchers cost the leader, compared with a real etcd. In one case the puts go to keys that nobody
 * watches. In the other, a put goes to a key that all of them watch.
 *
 *     npm run bench -w bench -- etcd-watchers
 *
 * `QUORATE_BENCH_CONNECTIONS` is the number of connections that the watchers share in the second case. By default each
 * watcher has its own.
 */

import { METHODS, watchCreateRequest, type WatchCreateRequest } from "@quorate/etcd/wire";
import type { GrpcConnection } from "@quorate/grpc/client";

import { type Cluster, cpuSeconds, hasEtcd, HOST, startEtcd, startQuorate } from "../clusters.ts";
import { report, type Row } from "../report.ts";
import { connect } from "./etcd-fill.ts";
import { putRequest } from "./etcd-requests.ts";
import { runLoad } from "./h2-load.ts";

const WATCHERS = 10_000;
const CONNECTIONS = Number(process.env["QUORATE_BENCH_CONNECTIONS"] ?? WATCHERS);
const CONNECTING_AT_ONCE = 50;
const LOAD_ROUNDS = 3;
const LOAD_MS = 2000;
const EVENT_ROUNDS = 15;
const CALL_MS = 30_000;
const KEY = Buffer.from("watched");

/** A set of watchers on the leader, with one shared count of received events. */
class Watchers {
  private readonly connections: GrpcConnection[] = [];
  private left = 0;
  private onLast = (): void => {};

  /** Opens the watchers, and resolves when the server has created all of them. */
  async open(
    cluster: Cluster,
    connections: number,
    targetOf: (i: number) => Partial<WatchCreateRequest>,
  ): Promise<this> {
    const leader = await cluster.leader();
    const each = WATCHERS / connections;
    let next = 0;
    const work = async (): Promise<void> => {
      while (next < connections) {
        const first = each * next++;
        await this.watch(
          await connect(cluster, leader),
          Array.from({ length: each }, (_, i) => targetOf(first + i)),
        );
      }
    };
    await Promise.all(Array.from({ length: CONNECTING_AT_ONCE }, work));
    return this;
  }

  /** Resolves when every watcher has received an event. */
  expect(): Promise<void> {
    this.left = WATCHERS;
    return new Promise((resolve) => (this.onLast = resolve));
  }

  close(): void {
    for (const connection of this.connections) connection.close();
  }

  private watch(connection: GrpcConnection, targets: readonly Partial<WatchCreateRequest>[]): Promise<void> {
    this.connections.push(connection);
    const { send, responses } = connection.stream(METHODS.watch);
    for (const target of targets)
      send({ requestUnion: { type: "createRequest", value: watchCreateRequest.create(target) } });
    let created = 0;
    return new Promise<void>((resolve) => {
      void (async () => {
        for await (const response of responses) {
          if (response.created && ++created === targets.length) resolve();
          this.left -= response.events.length;
          if (this.left === 0) this.onLast();
        }
      })();
    });
  }
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1]!;
}

/** Measures the leader's CPU time per put, in microseconds, under a load of 64 clients. */
async function putCost(cluster: Cluster): Promise<number> {
  const leader = await cluster.leader();
  const pids = [cluster.pids()[leader]!];
  const call = { path: METHODS.put.path, request: putRequest("/nodes/5000-other", 100) };
  const before = cpuSeconds(pids);
  const { calls, errors } = await runLoad({
    host: HOST,
    port: cluster.ports[leader]!,
    ...call,
    clients: 64,
    durationMs: LOAD_MS,
  });
  return (1e6 * (cpuSeconds(pids) - before)) / (calls - errors);
}

async function besideOthers(cluster: Cluster): Promise<Row> {
  const prefixOf = (i: number) => ({ key: Buffer.from(`/nodes/${i}/`), rangeEnd: Buffer.from(`/nodes/${i}0`) });
  const [alone, beside]: [number[], number[]] = [[], []];
  await putCost(cluster);
  for (let round = 0; round < LOAD_ROUNDS; round++) {
    alone.push(await putCost(cluster));
    const watchers = await new Watchers().open(cluster, 10, prefixOf);
    beside.push(await putCost(cluster));
    watchers.close();
    // Run an unmeasured load to give the server time to remove the closed watchers.
    await putCost(cluster);
  }
  return {
    server: cluster.name,
    "µs without": median(alone).toFixed(1),
    "µs with": median(beside).toFixed(1),
    ratio: (median(beside) / median(alone)).toFixed(2),
  };
}

async function seenByAll(cluster: Cluster): Promise<Row> {
  const leader = await cluster.leader();
  const pids = [cluster.pids()[leader]!];
  const watchers = await new Watchers().open(cluster, CONNECTIONS, () => ({ key: KEY }));
  const writer = await connect(cluster, leader);
  const times: number[] = [];
  const before = cpuSeconds(pids);
  for (let round = 0; round < EVENT_ROUNDS; round++) {
    const last = watchers.expect();
    const began = performance.now();
    await writer.unary(METHODS.put, METHODS.put.request.create({ key: KEY, value: Buffer.alloc(1000, round) }), {
      timeoutMs: CALL_MS,
    });
    await last;
    times.push(performance.now() - began);
  }
  const seconds = cpuSeconds(pids) - before;
  for (const each of [writer, watchers]) each.close();
  return {
    server: cluster.name,
    "median ms until the last": Math.round(median(times)),
    "processor ms of the leader": Math.round((1000 * seconds) / EVENT_ROUNDS),
  };
}

const [others, all]: [Row[], Row[]] = [[], []];
for (const start of [() => startQuorate({ services: "etcd" }), startEtcd]) {
  if (start === startEtcd && !hasEtcd()) continue;
  const cluster = start();
  try {
    await cluster.ready;
    others.push(await besideOthers(cluster));
    all.push(await seenByAll(cluster));
  } finally {
    await cluster.stop();
  }
}
report(`Processor time of the leader for a put, beside ${WATCHERS} watchers of other prefixes`, others);
report(`A put seen by ${WATCHERS} watchers of its key, on ${CONNECTIONS} connections`, all);
