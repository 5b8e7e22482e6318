/**
 * Prometheus metrics of the gateway, under the names that etcd's dashboards and alerts use. Values
 * are read when they are scraped.
 */

import { type Group, type Node } from "@quorate/host";
import { type Report, SampledMetrics } from "@quorate/net/metrics";
import { type Registry } from "@prometheus-io/client";

import { type EtcdResult } from "../../state/results.ts";
import { type EtcdStore } from "../../state/store.ts";
import { type CallCounts, CODE_NAMES, type MethodCounts } from "./call-counts.ts";
import { type LatencySources, observeLatencies } from "./latency-metrics.ts";
import { type MemberSources, observeMember } from "./member-metrics.ts";
import { observeNode } from "./node-metrics.ts";

export interface MetricSources extends MemberSources, LatencySources {
  readonly node: Pick<Node["metrics"], "syncListeners" | "traffic" | "roundTripListeners" | "log">;
  readonly group: Group<EtcdResult>;
  readonly store: EtcdStore;
  readonly counts: CallCounts;
  readonly quotaBytes: () => number;
  /** Number of calls that wait for the replicated group to answer. */
  readonly pending: () => number;
  /** Number of commands that the group rejected, or whose outcome is unknown. */
  readonly failed: () => number;
  /** Numbers of all watchers, of lagging watchers, of watch streams, and of the events that were sent to watchers. */
  readonly watching: () => Readonly<Record<"watchers" | "slow" | "streams" | "events", number>>;
  /** Bytes received from and sent to clients. */
  readonly traffic: () => { readonly received: number; readonly sent: number };
}

/**
 * Methods that are left out of the duration histogram. Their calls wait for other clients, so their long durations
 * would trigger etcd's alert about slow requests.
 */
const WAITING_METHODS: ReadonlySet<string> = new Set(["Lock", "Campaign"]);

export class GatewayMetrics {
  private readonly metrics: SampledMetrics;
  private readonly stopListening: () => void;
  private readonly forgetNode: () => void;
  private readonly stopTiming: () => void;
  private leaderChanges = 0;
  private leader: string | undefined;

  constructor(registry: Registry, sources: MetricSources) {
    this.metrics = new SampledMetrics(registry);
    this.stopListening = sources.group.listen((output) => {
      if (output.type !== "role") return;
      if (output.leader !== undefined && output.leader !== this.leader) this.leaderChanges++;
      this.leader = output.leader;
    });
    this.forgetNode = observeNode(this.metrics, sources.node);
    observeMember(this.metrics, sources);
    this.stopTiming = observeLatencies(this.metrics, sources);
    this.observeGroup(sources);
    this.observeOperations(sources);
    this.observeStore(sources);
    this.observeClients(sources);
    this.observeCalls(sources.counts);
  }

  /** Removes the metrics from the registry. */
  close(): void {
    this.stopListening();
    this.forgetNode();
    this.stopTiming();
    this.metrics.close();
  }

  private observeGroup({ group, pending, failed }: MetricSources): void {
    this.metrics.counter(
      "etcd_server_proposals_failed_total",
      "Commands that were rejected by the group, or have an unknown outcome.",
      failed,
    );
    this.metrics.gauge("etcd_server_has_leader", "Whether this member has a leader.", () =>
      group.log.leader === undefined ? 0 : 1,
    );
    this.metrics.gauge("etcd_server_is_leader", "Whether this member is the leader.", () => (group.isLeader ? 1 : 0));
    this.metrics.counter(
      "etcd_server_leader_changes_seen_total",
      "Number of leader changes seen.",
      () => this.leaderChanges,
    );
    this.metrics.gauge(
      "etcd_server_proposals_committed_total",
      "Index of the last committed entry.",
      () => group.log.commitIndex,
    );
    this.metrics.gauge(
      "etcd_server_proposals_applied_total",
      "Index of the last applied entry.",
      () => group.appliedIndex,
    );
    this.metrics.gauge(
      "etcd_server_snapshot_apply_in_progress_total",
      "Whether this member is receiving a snapshot from another.",
      () => Number(group.status().receivedBytes !== undefined),
    );
    this.metrics.gauge("etcd_server_proposals_pending", "Calls that wait for the group.", pending);
  }

  private observeStore({ store, quotaBytes }: MetricSources): void {
    this.metrics.gauge(
      "etcd_server_quota_backend_bytes",
      "Size of the store at which writes are rejected.",
      quotaBytes,
    );
    // This size leaves out the free space in our files, which does not count against the quota and needs no
    // defragmentation. Including it would set off etcd's alerts, which compare this size with the quota and with the
    // size in use.
    this.metrics.gauge(
      "etcd_mvcc_db_total_size_in_bytes",
      "Size of the store that counts against the quota. quorate_values_disk_bytes includes the free space on disk.",
      () => store.sizes().total,
    );
    this.metrics.gauge(
      "etcd_mvcc_db_total_size_in_use_in_bytes",
      "Size of all versions of all keys in memory and on disk, without the free space. The quota limits this.",
      () => store.sizes().total,
    );
    this.metrics.gauge("etcd_debugging_mvcc_keys_total", "Number of existing keys.", () => store.sizes().keys);
    this.metrics.gauge("etcd_debugging_mvcc_current_revision", "The current revision.", () => store.revision);
    this.metrics.gauge(
      "etcd_debugging_mvcc_compact_revision",
      "The last compacted revision.",
      () => store.compactRevision,
    );
    this.metrics.gauge("quorate_etcd_leases", "Number of leases.", () => store.sizes().leases);
    this.metrics.gauge(
      "etcd_debugging_auth_revision",
      "The revision of users and roles.",
      () => store.accounts.revision,
    );
  }

  private observeOperations({ store }: MetricSources): void {
    for (const kind of ["put", "delete", "txn", "range"] as const) {
      const help = `Number of ${kind} operations executed by this member.`;
      this.metrics.counter(`etcd_mvcc_${kind}_total`, help, () => store.operations[kind]);
    }
    this.metrics.gauge(
      "etcd_debugging_mvcc_total_put_size_in_bytes",
      "Total size of the keys and values that this member has put.",
      () => store.operations.putBytes,
    );
    for (const kind of ["granted", "renewed", "revoked", "expired"] as const) {
      const name = `etcd_debugging_${kind === "expired" ? "server_" : ""}lease_${kind}_total`;
      this.metrics.counter(name, `Number of ${kind} leases.`, () => store.operations.leases[kind]);
    }
  }

  private observeClients({ watching, traffic }: MetricSources): void {
    this.metrics.gauge("etcd_debugging_mvcc_watcher_total", "Watchers.", () => watching().watchers);
    this.metrics.gauge("etcd_debugging_mvcc_slow_watcher_total", "Number of lagging watchers.", () => watching().slow);
    this.metrics.counter("etcd_debugging_mvcc_events_total", "Events sent to watchers.", () => watching().events);
    this.metrics.gauge("etcd_debugging_mvcc_watch_stream_total", "Number of watch streams.", () => watching().streams);
    this.metrics.counter(
      "etcd_network_client_grpc_received_bytes_total",
      "Bytes received from clients.",
      () => traffic().received,
    );
    this.metrics.counter("etcd_network_client_grpc_sent_bytes_total", "Bytes sent to clients.", () => traffic().sent);
  }

  private observeCalls(counts: CallCounts): void {
    const readStarted = (report: Report): void => {
      for (const call of counts.methods) report(call.started, labelsOf(call));
    };
    const readHandled = (report: Report): void => {
      for (const call of counts.methods) {
        for (const [code, count] of call.handled.entries()) {
          if (count > 0) report(count, { grpc_code: CODE_NAMES[code]!, ...labelsOf(call) });
        }
      }
    };
    const readVersions = (report: Report): void => {
      for (const [version, byType] of counts.byVersion) {
        for (const [type, count] of Object.entries(byType)) report(count, { client_api_version: version, type });
      }
    };
    const versionHelp = "Calls begun, by the version of their client.";
    this.metrics.counter("etcd_server_client_requests_total", versionHelp, readVersions, [
      "client_api_version",
      "type",
    ]);
    const labels = ["grpc_type", "grpc_service", "grpc_method"];
    this.metrics.counter("grpc_server_started_total", "Calls begun.", readStarted, labels);
    this.metrics.counter("grpc_server_handled_total", "Ended calls by status.", readHandled, [...labels, "grpc_code"]);
    const help = "Duration of unary calls.";
    this.metrics.histogram("grpc_server_handling_seconds", help, () => {
      return [...counts.methods]
        .filter(({ type, method }) => type === "unary" && !WAITING_METHODS.has(method))
        .map((call) => ({ labels: labelsOf(call), buckets: call.durations }));
    });
  }
}

/**
 * Returns a method's labels in alphabetical order, as etcd prints them, because scripts search the text of the metrics.
 */
function labelsOf({ type, service, method }: MethodCounts): Readonly<Record<string, string>> {
  return { grpc_method: method, grpc_service: service, grpc_type: type };
}
