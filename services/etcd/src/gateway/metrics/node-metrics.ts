/**
 * The node's disk and network metrics under etcd's names, for etcd's published alerts and dashboard. This store has no
 * separate backend database, so the WAL fsync and the backend commit histograms both report durable writes of the log.
 */

import { type Node } from "@quorate/host";
import { Buckets, type Report, type SampledMetrics } from "@quorate/net/metrics";

type Measured = Node["metrics"];

const DURATIONS = [
  ["etcd_disk_wal_fsync_duration_seconds", "Duration of durable writes of the log."],
  [
    "etcd_disk_backend_commit_duration_seconds",
    "Duration of backend commits. Equal to that of durable writes of the log, since there is no other backend.",
  ],
] as const;
/** etcd's histogram buckets for disk writes: from 1 ms, doubled 13 times. */
const BUCKETS = Array.from({ length: 14 }, (_, exponent) => 2 ** exponent / 1000);
const ROUND_TRIP = "etcd_network_peer_round_trip_time_seconds";
/** etcd's histogram buckets for round trips: from 0.1 ms, doubled 15 times. */
const ROUND_TRIP_BUCKETS = Array.from({ length: 16 }, (_, exponent) => 2 ** exponent / 10_000);

/** Registers the node's metrics. Returns a function that stops the measurements. */
export function observeNode(
  sampled: SampledMetrics,
  node: Pick<Measured, "syncListeners" | "traffic" | "roundTripListeners" | "log">,
): () => void {
  const syncs = new Buckets(BUCKETS);
  for (const [name, help] of DURATIONS) {
    sampled.histogram(name, help, () => [{ labels: {}, buckets: syncs }]);
  }
  const observe = (seconds: number): void => syncs.observe(seconds);
  node.syncListeners.add(observe);
  sampled.gauge("etcd_disk_wal_write_bytes_total", "Bytes written to the write-ahead log.", () => node.log?.bytes ?? 0);
  observePeers(sampled, node);
  const roundTrips = new Map<string, Buckets>();
  sampled.histogram(ROUND_TRIP, "Round-trip time of a probe to a peer.", () => {
    return Array.from(roundTrips, ([To, buckets]) => ({ labels: { To }, buckets }));
  });
  const observeRoundTrip = (peer: string, seconds: number): void => {
    roundTrips.getOrInsertComputed(peer, () => new Buckets(ROUND_TRIP_BUCKETS)).observe(seconds);
  };
  node.roundTripListeners.add(observeRoundTrip);
  return () => {
    node.roundTripListeners.delete(observeRoundTrip);
    node.syncListeners.delete(observe);
  };
}

function observePeers(sampled: SampledMetrics, node: Pick<Measured, "traffic">): void {
  const eachPeer = (valueOf: "sentBytes" | "droppedMessages") => {
    return (report: Report): void => {
      for (const [peer, link] of node.traffic?.links ?? []) report(link[valueOf], { To: peer });
    };
  };
  const to = ["To"];
  const sent = "Bytes sent to a peer.";
  sampled.counter("etcd_network_peer_sent_bytes_total", sent, eachPeer("sentBytes"), to);
  const lost = "Messages that could not be sent to a peer.";
  sampled.counter("etcd_network_peer_sent_failures_total", lost, eachPeer("droppedMessages"), to);
  sampled.counter("etcd_network_peer_received_bytes_total", "Bytes received from all peers.", () => {
    return node.traffic?.receivedBytes ?? 0;
  });
}
