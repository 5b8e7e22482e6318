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
import { Samples, setting } from "../samples.ts";
import { connect } from "./etcd-fill.ts";
import { putRequest } from "./etcd-requests.ts";
import { runLoad } from "./h2-load.ts";

const WATCHERS = 10_000;
const CONNECTIONS = setting("CONNECTIONS", WATCHERS);
const CONNECTING_AT_ONCE = 50;
const ROUNDS = setting("ROUNDS", 3);
const LOAD_MS = setting("MS", 1000);
const EVENTS_PER_ROUND = 3;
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

const samples = new Samples();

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

async function besideOthers(cluster: Cluster): Promise<void> {
  const prefixOf = (i: number) => ({ key: Buffer.from(`/nodes/${i}/`), rangeEnd: Buffer.from(`/nodes/${i}0`) });
  // These loads warm the servers up.
  for (let i = 0; i < 12; i++) await putCost(cluster);
  for (let round = 0; round < ROUNDS; round++) {
    samples.addDetail(cluster.name, "leader's CPU time per write, without watchers", await putCost(cluster), "µs");
    const watchers = await new Watchers().open(cluster, 10, prefixOf);
    samples.add(cluster.name, "leader's CPU time per write, beside 10,000 idle watchers", await putCost(cluster), "µs");
    watchers.close();
    // Run an unmeasured load to give the server time to remove the closed watchers.
    await putCost(cluster);
  }
}

async function seenByAll(cluster: Cluster): Promise<void> {
  const leader = await cluster.leader();
  const pids = [cluster.pids()[leader]!];
  const watchers = await new Watchers().open(cluster, CONNECTIONS, () => ({ key: KEY }));
  const writer = await connect(cluster, leader);
  const request = METHODS.put.request.create({ key: KEY, value: Buffer.alloc(1000) });
  for (let round = 0; round < ROUNDS; round++) {
    const [began, before] = [performance.now(), cpuSeconds(pids)];
    for (let event = 0; event < EVENTS_PER_ROUND; event++) {
      await Promise.all([watchers.expect(), writer.unary(METHODS.put, request, { timeoutMs: CALL_MS })]);
    }
    const [ms, cpuMs] = [performance.now() - began, 1000 * (cpuSeconds(pids) - before)];
    samples.add(cluster.name, "time until 10,000 watchers have seen a write", ms / EVENTS_PER_ROUND, "ms");
    samples.add(cluster.name, "leader's CPU time to notify 10,000 watchers", cpuMs / EVENTS_PER_ROUND, "ms");
  }
  for (const each of [writer, watchers]) each.close();
}

for (const start of [() => startQuorate({ services: "etcd" }), startEtcd]) {
  if (start === startEtcd && !hasEtcd()) continue;
  const cluster = start();
  try {
    await cluster.ready;
    await besideOthers(cluster);
    await seenByAll(cluster);
  } finally {
    await cluster.stop();
  }
}
samples.print("Watchers at the leader of three servers");
