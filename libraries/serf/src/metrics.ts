/** Prometheus metrics of an agent. */

import { SampledMetrics } from "@quorate/net/metrics";
import type { Registry } from "@prometheus-io/client";

import type { Agent } from "./agent/agent.ts";

/** Counters from the agent's RPC port and event handlers. */
interface ServiceCounters {
  readonly clients: number;
  readonly droppedEvents: number;
}

/** Registers an agent's metrics. Returns a function that removes them from the registry. */
export function registerMetrics(registry: Registry, agent: Agent, serviceCounters: () => ServiceCounters): () => void {
  const metrics = new SampledMetrics(registry);
  const { counters } = agent;
  const counted = [
    ["packetsReceived", "packets_received_total", "Datagrams received."],
    ["packetBytesReceived", "packet_bytes_received_total", "Bytes of datagrams received."],
    ["packetsSent", "packets_sent_total", "Datagrams sent."],
    ["packetBytesSent", "packet_bytes_sent_total", "Bytes of datagrams sent."],
    ["packetsDropped", "packets_dropped_total", "Datagrams that the system refused to send."],
    ["streamsAccepted", "streams_accepted_total", "Streams accepted."],
    ["streamsOpened", "streams_opened_total", "Streams opened."],
    ["streamBytesReceived", "stream_bytes_received_total", "Bytes received over streams."],
    ["streamBytesSent", "stream_bytes_sent_total", "Bytes sent over streams."],
  ] as const;
  for (const [field, name, help] of counted) {
    metrics.counter(`quorate_gossip_${name}`, help, () => counters[field]);
  }
  const grouped = [
    ["packet_faults_total", "Damaged datagrams, by fault.", "fault", counters.packetFaults],
    ["stream_faults_total", "Failed streams, by fault.", "fault", counters.streamFaults],
  ] as const;
  for (const [name, help, label, counts] of grouped) {
    metrics.counter(
      `quorate_gossip_${name}`,
      help,
      (report) => {
        for (const [fault, count] of Object.entries(counts)) report(count, { [label]: fault });
      },
      [label],
    );
  }
  metrics.counter(
    "quorate_gossip_events_total",
    "Notable events of the protocol.",
    (report) => {
      for (const [type, count] of agent.noteCounts) report(count, { type });
    },
    ["type"],
  );
  metrics.counter(
    "quorate_gossip_handler_events_dropped_total",
    "Events that were dropped because handlers were too slow.",
    () => serviceCounters().droppedEvents,
  );
  metrics.gauge("quorate_gossip_rpc_clients", "Clients of the RPC port.", () => serviceCounters().clients);
  metrics.gauge(
    "quorate_gossip_agent_stats",
    "Stats of the agent, as serf info shows them.",
    (report) => {
      for (const [name, value] of Object.entries(agent.stats())) report(value, { name });
    },
    ["name"],
  );
  return () => metrics.close();
}
