/** Prometheus metrics of a node. */

import type { PeerWarnings } from "@quorate/net";
import { Buckets, type Report, SampledMetrics } from "@quorate/net/metrics";
import type { Wal, WalStatistics } from "@quorate/storage";
import { collectDefaultMetrics, Counter, Registry } from "@prometheus-io/client";

import type { ClusterClock } from "./cluster-clock.ts";
import type { GroupStatus } from "../core/group/group.ts";
import type { Probes } from "./health/probes.ts";
import type { ScrubStatus } from "./health/scrub.ts";
import type { NodeGroup } from "../core/group/node-group.ts";
import type { Transport } from "./transport/transport.ts";

const LOG_COUNTERS = [
  ["records", "quorate_log_records_total", "Records made durable."],
  ["bytes", "quorate_log_bytes_total", "Bytes of records made durable."],
  ["syncs", "quorate_log_syncs_total", "Durable writes of the log."],
  ["checkpoints", "quorate_log_checkpoints_total", "Checkpoints completed."],
  ["checkpointBytes", "quorate_log_checkpoint_bytes_total", "Bytes written to checkpoints."],
] as const;

const PEER_COUNTERS = [
  ["sentBytes", "quorate_peer_sent_bytes_total", "Bytes sent to a peer."],
  ["sentMessages", "quorate_peer_sent_messages_total", "Messages sent to a peer."],
  [
    "droppedMessages",
    "quorate_peer_dropped_messages_total",
    "Messages dropped because a peer was unreachable or slow.",
  ],
] as const;

const GROUP_GAUGES: readonly (readonly [string, string, (status: GroupStatus) => number])[] = [
  ["quorate_group_is_leader", "Whether this node leads the group.", ({ role }) => (role === "leader" ? 1 : 0)],
  [
    "quorate_group_has_leader",
    "Whether this node knows the group's leader.",
    ({ leader }) => (leader === undefined ? 0 : 1),
  ],
  ["quorate_group_term", "The group's term.", ({ term }) => term],
  ["quorate_group_commit_index", "Index of the last committed entry.", ({ commitIndex }) => commitIndex],
  ["quorate_group_applied_index", "Index of the last applied entry.", ({ appliedIndex }) => appliedIndex],
  [
    "quorate_group_generation",
    "Number of consensus engines that the group has used, including the current one.",
    ({ generation }) => generation,
  ],
  ["quorate_group_version", "The cluster version in the group's log.", ({ version }) => version],
  [
    "quorate_group_supported_version",
    "The latest cluster version that this node supports.",
    ({ supportedVersion }) => supportedVersion,
  ],
  [
    "quorate_group_differs",
    "Whether this node refuses clients because its state differs or is being replaced.",
    ({ fault }) => (fault === "" ? 0 : 1),
  ],
  [
    "quorate_group_snapshot_received_bytes",
    "Bytes received so far of an incoming snapshot; 0 if there is none.",
    ({ receivedBytes }) => receivedBytes ?? 0,
  ],
  [
    "quorate_values_memory_bytes",
    "Large values in the write buffer and the cache.",
    ({ values }) => values?.memoryBytes ?? 0,
  ],
  ["quorate_values_disk_bytes", "Size of the file with the large values.", ({ values }) => values?.diskBytes ?? 0],
  [
    "quorate_values_unavailable",
    "Damaged values of which no reachable member has a good copy.",
    ({ damage }) => damage?.unavailable ?? 0,
  ],
  [
    "quorate_values_used_bytes",
    "Size of the file with the large values, without its free pages.",
    ({ values }) => values?.usedBytes ?? 0,
  ],
];

const SYNC_BOUNDS = [0.0001, 0.0002, 0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.5, 1, 5];

/**
 * How often the event loop's delay is sampled. The library's default of 10 ms would wake an idle node a hundred times a
 * second.
 */
const SAMPLE_MS = 100;

/** Adds the metrics of this process: its memory, processor time and event loop. */
export function addProcessMetrics(registry: Registry): void {
  // The library samples the event loop's utilization with a timer that cannot be stopped, and that would wake an idle
  // node ten times a second. So that timer gets the longest delay that Node allows, and its metrics are left out.
  const intervals = { eventLoopMonitoringPrecision: SAMPLE_MS, eventLoopUtilizationTimeout: 2 ** 31 - 1 };
  collectDefaultMetrics({ register: registry, ...intervals });
  for (const kind of ["summary", "histogram"]) registry.removeSingleMetric(`nodejs_eventloop_utilization_${kind}`);
}

export class NodeMetrics {
  readonly registry: Registry = new Registry();
  /** Durations of the durable writes of the log. */
  readonly syncSeconds: Buckets = new Buckets(SYNC_BOUNDS);
  /** Listeners that get the duration of each durable write in seconds. Services use this for their own metrics. */
  readonly syncListeners: Set<(seconds: number) => void> = new Set();
  /** Listeners that get each round-trip time to a peer in seconds. Services use this for their own metrics. */
  readonly roundTripListeners: Set<(peer: string, seconds: number) => void> = new Set();
  /** The write-ahead log's statistics. Undefined until the node starts. */
  log: Readonly<WalStatistics> | undefined;
  private transport: Transport | undefined;
  private readonly notes: Counter<"group" | "type">;
  private readonly sampled = new SampledMetrics(this.registry);
  /** How many snapshots this node has sent to other members, across all groups. */
  sentSnapshots = 0;

  constructor() {
    const { registry } = this;
    addProcessMetrics(registry);
    this.sampled.histogram(
      "quorate_log_sync_duration_seconds",
      "Duration of one durable write of the write-ahead log.",
      () => [{ labels: {}, buckets: this.syncSeconds }],
    );
    this.notes = new Counter({
      name: "quorate_events_total",
      help: "Notable events of the protocols: elections, snapshots, truncations.",
      labelNames: ["group", "type"],
      registers: [registry],
    });
  }

  /** Bytes and messages between this node and its peers; undefined before the node starts. */
  get traffic(): Pick<Transport, "links" | "receivedBytes"> | undefined {
    return this.transport;
  }

  /** Records the duration of a durable write to the write-ahead log. */
  synced(seconds: number): void {
    this.syncSeconds.observe(seconds);
    for (const listener of this.syncListeners) listener(seconds);
  }

  /** Counts an event that a group's protocol has reported, such as an election. */
  noted(group: string, type: string): void {
    this.notes.inc({ group, type });
    if (type === "snapshotSent") this.sentSnapshots++;
  }

  observeLog({ statistics }: Wal): void {
    this.log = statistics;
    for (const [field, name, help] of LOG_COUNTERS) {
      this.sampled.counter(name, help, () => statistics[field]);
    }
  }

  observeTransport(transport: Transport): void {
    this.transport = transport;
    const { sampled } = this;
    const labels = ["peer"];
    const help = "Whether this node can send to a peer.";
    const readUp = (report: Report): void => {
      for (const [peer, link] of transport.links) report(link.isUp ? 1 : 0, { peer });
    };
    sampled.gauge("quorate_peer_up", help, readUp, labels);
    for (const [field, name, description] of PEER_COUNTERS) {
      const read = (report: Report): void => {
        for (const [peer, link] of transport.links) report(link[field], { peer });
      };
      sampled.counter(name, description, read, labels);
    }
    sampled.gauge("quorate_setting_differences", "Number of settings in which peers differ from this node.", () => {
      return transport.differences.length;
    });
    sampled.counter("quorate_peers_received_messages_total", "Messages received from all peers.", () => {
      return transport.receivedMessages;
    });
    sampled.counter("quorate_peers_received_bytes_total", "Bytes received from all peers.", () => {
      return transport.receivedBytes;
    });
  }

  observeProbes(probes: Probes, clock: ClusterClock): void {
    this.sampled.gauge(
      "quorate_clock_offset_seconds",
      "Time by which the clock of a member is ahead of the median of all members; negative if behind.",
      (report) => clock.offsets().forEach((ms, member) => report(ms / 1000, { member })),
      ["member"],
    );
    this.sampled.gauge(
      "quorate_peer_round_trip_seconds",
      "Median of the last round trips to a peer.",
      (report) => probes.roundTripsMs.forEach((ms, peer) => report(ms / 1000, { peer })),
      ["peer"],
    );
  }

  observeScrub(scrub: ScrubStatus): void {
    const { sampled } = this;
    sampled.gauge(
      "quorate_scrub_finished_timestamp_seconds",
      "When the scrub last finished reading all data; 0 before its first pass.",
      () => (scrub.finishedMs ?? 0) / 1000,
    );
    sampled.counter("quorate_scrub_read_bytes_total", "Bytes that the scrub has read.", () => scrub.bytes);
    sampled.counter(
      "quorate_scrub_found_files_total",
      "Checkpoints and segments of the log that the scrub has found damaged.",
      () => scrub.foundFiles,
    );
    sampled.gauge(
      "quorate_scrub_damaged_files",
      "Damaged checkpoints and segments that are not replaced yet.",
      () => scrub.damagedFiles.length,
    );
  }

  observeGroups(groups: () => readonly NodeGroup[]): void {
    for (const [name, help, valueOf] of GROUP_GAUGES) {
      const read = (report: Report): void => {
        for (const group of groups()) report(valueOf(group.status()), { group: group.name });
      };
      this.sampled.gauge(name, help, read, ["group"]);
    }
  }

  observeWarnings(warnings: PeerWarnings): void {
    const help = "Faults of clients and peers: connections refused or closed, failed handshakes.";
    this.sampled.counter("quorate_peer_warnings_total", help, () => warnings.count);
  }
}
