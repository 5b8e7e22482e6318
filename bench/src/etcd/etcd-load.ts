/** Measures puts and linearizable gets of the etcd API at a cluster's leader, or at all of its members. */

import { type Cluster, cpuSeconds, HOST } from "../clusters.ts";
import { spread } from "../network/spread.ts";
import { percentile } from "../report.ts";
import { putRequest, rangeRequest } from "./etcd-requests.ts";
import { type LoadOptions, type LoadResult, runLoad } from "./h2-load.ts";

const VALUE_BYTES = 256;

export type Operation = "put" | "get";

export interface Measured {
  readonly perSecond: number;
  readonly perCpuSecond: number;
  readonly p50: number;
  readonly p99: number;
  /** Durable writes of all nodes' logs per call. */
  readonly syncsPerCall: number;
  readonly errors: number;
}

/** The measured operations: the method, and the request as protobuf bytes. */
const OPERATIONS: Readonly<Record<Operation, { readonly path: string; readonly request: Uint8Array }>> = {
  put: { path: "/etcdserverpb.KV/Put", request: putRequest("bench-key-000001", VALUE_BYTES) },
  get: { path: "/etcdserverpb.KV/Range", request: rangeRequest("bench-key-000001") },
};

/** Runs a load for some time, on the leader or spread over all members. */
export async function measure(
  cluster: Cluster,
  operation: Operation,
  clients: number,
  durationMs: number,
  where: "leader" | "spread" = "leader",
): Promise<Measured> {
  const port = cluster.ports[await cluster.leader()];
  const before = cpuSeconds(cluster.pids());
  const syncsBefore = await cluster.syncs();
  const { path, request } = OPERATIONS[operation];
  const load = { host: HOST, port: port!, path, request, clients, durationMs };
  const result = where === "leader" ? await runLoad(load) : await runSpread(cluster.ports, load);
  const syncs = (await cluster.syncs()) - syncsBefore;
  const cpu = cpuSeconds(cluster.pids()) - before;
  // Count only successful calls, because a store that has reached its quota rejects puts much faster than it executes
  // them.
  const succeeded = result.calls - result.errors;
  return {
    perSecond: succeeded / result.seconds,
    perCpuSecond: succeeded / cpu,
    p50: percentile(result.latencies, 0.5),
    p99: percentile(result.latencies, 0.99),
    syncsPerCall: syncs / result.calls,
    errors: result.errors,
  };
}

async function runSpread(ports: readonly number[], load: LoadOptions): Promise<LoadResult> {
  const isInTurns = load.clients === 1;
  const durationMs = isInTurns ? load.durationMs / ports.length : load.durationMs;
  const results = await spread(ports.length, load.clients, ({ member, clients }) =>
    runLoad({ ...load, port: ports[member]!, clients, durationMs }),
  );
  const sum = (key: "calls" | "errors" | "seconds"): number => results.reduce((total, each) => total + each[key], 0);
  return {
    calls: sum("calls"),
    errors: sum("errors"),
    seconds: isInTurns ? sum("seconds") : sum("seconds") / results.length,
    latencies: Float64Array.from(results.flatMap(({ latencies }) => Array.from(latencies))),
  };
}

/**
 * Returns the round with the median throughput. With an even number of rounds, it picks the faster of the middle two.
 */
export function typical(rounds: readonly Measured[]): Measured {
  return rounds.toSorted((a, b) => a.perSecond - b.perSecond)[rounds.length >> 1]!;
}
