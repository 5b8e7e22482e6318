/** The metrics by which etcd's dashboards show that a member is slow: slow requests, applies, reads and heartbeats. */

import type { Group } from "@quorate/host";
import { Buckets, type SampledMetrics } from "@quorate/net/metrics";
import type { Clock } from "@quorate/service";

import type { EtcdStore } from "../../state/store.ts";
import type { Calls } from "../calls.ts";
import { type CallCounts, REQUEST_BOUNDS } from "./call-counts.ts";

export interface LatencySources {
  readonly group: Pick<Group<unknown>, "isLeader">;
  readonly store: Pick<EtcdStore, "applyTimer">;
  readonly counts: CallCounts;
  readonly calls: Pick<Calls, "slowReads" | "failedReads">;
  readonly clock: Clock;
  readonly heartbeatMs: number;
}

/** etcd's default of `--warning-apply-duration`. */
const SLOW_APPLY_MS = 100;
/** The lateness of heartbeats is sampled no more often than this, so that an idle member rarely wakes up. */
const MIN_SAMPLE_MS = 100;

/** The services whose unary calls are requests in the sense of `etcd_server_request_duration_seconds`. */
const REQUEST_SERVICES = /^etcdserverpb\.(?:KV|Lease|Auth)$/;

/** etcd's histograms of maintenance work, each with the method whose calls do that work. */
const MAINTENANCE = [
  ["etcd_disk_backend_defrag_duration_seconds", "Defragment"],
  ["etcd_disk_backend_snapshot_duration_seconds", "Snapshot"],
  ["etcd_mvcc_hash_duration_seconds", "Hash"],
  ["etcd_mvcc_hash_rev_duration_seconds", "HashKV"],
] as const;

/** Registers the metrics. Returns a function that stops the measurements. */
export function observeLatencies(metrics: SampledMetrics, sources: LatencySources): () => void {
  const { store, calls, clock } = sources;
  observeRequests(metrics, sources.counts);
  metrics.counter(
    "etcd_server_slow_read_indexes_total",
    "Linearizable reads that waited more than 500 ms for the cluster.",
    () => calls.slowReads,
  );
  metrics.counter(
    "etcd_server_read_indexes_failed_total",
    "Linearizable reads that the cluster did not confirm.",
    () => calls.failedReads,
  );
  let [slowApplies, beganMs] = [0, 0];
  store.applyTimer = {
    begin: () => void (beganMs = clock.now()),
    end: () => void (slowApplies += Number(clock.now() - beganMs > SLOW_APPLY_MS)),
  };
  metrics.counter(
    "etcd_server_slow_apply_total",
    `Commands that blocked the member for more than ${SLOW_APPLY_MS} ms while they were applied.`,
    () => slowApplies,
  );
  const stopSampling = observeHeartbeats(metrics, sources);
  return () => {
    store.applyTimer = undefined;
    stopSampling();
  };
}

function observeRequests(metrics: SampledMetrics, counts: CallCounts): void {
  metrics.histogram("etcd_server_request_duration_seconds", "Duration of requests.", () =>
    [...counts.methods]
      .filter(({ service, type }) => type === "unary" && REQUEST_SERVICES.test(service))
      .flatMap(({ method, succeeded, failed }) => {
        const type = method === "Compact" ? "Compaction" : method;
        return [
          { labels: { success: "true", type }, buckets: succeeded },
          { labels: { success: "false", type }, buckets: failed },
        ];
      }),
  );
  const none = new Buckets(REQUEST_BOUNDS);
  for (const [name, method] of MAINTENANCE) {
    metrics.histogram(name, `Duration of successful ${method} calls.`, () => [
      { labels: {}, buckets: counts.of(method)?.succeeded ?? none },
    ]);
  }
  metrics.gauge("etcd_disk_defrag_inflight", "Whether a defragmentation is running.", () => {
    const calls = counts.of("Defragment");
    return Number(calls !== undefined && calls.started > calls.durations.count);
  });
}

/**
 * Counts the times that a leader's heartbeats were late. They are sent from the event loop, so they are late exactly
 * when a timer with the same interval is. As in etcd, late means that two intervals have passed.
 */
function observeHeartbeats(metrics: SampledMetrics, { group, clock, heartbeatMs }: LatencySources): () => void {
  const intervalMs = Math.max(heartbeatMs, MIN_SAMPLE_MS);
  let [late, sampledMs] = [0, clock.now()];
  metrics.counter(
    "etcd_server_heartbeat_send_failures_total",
    "Times that this member, as the leader, was too busy to send heartbeats on time.",
    () => late,
  );
  return clock.every(intervalMs, () => {
    const nowMs = clock.now();
    if (group.isLeader && nowMs - sampledMs > 2 * intervalMs) late++;
    sampledMs = nowMs;
  });
}
