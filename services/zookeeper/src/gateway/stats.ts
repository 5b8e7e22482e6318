/**
 * The stats of a server under ZooKeeper's names. `mntr` prints them with the prefix `zk_`, the AdminServer
 * and Prometheus report the same values.
 */

import { readdirSync } from "node:fs";

import type { AvgMinMax, Distribution } from "../distribution.ts";
import { EventType } from "../state/data-tree.ts";
import { nodeCount, outstanding, round, type ServerView, VERSION } from "./view.ts";

type Read<T> = (view: ServerView) => T | undefined;

/**
 * One statistic. Its `read` returns the current value, or undefined if it does not apply, such as a leader's statistic
 * on a follower.
 */
export type Stat =
  | { readonly type: "text"; readonly name: string; readonly read: Read<string> }
  | { readonly type: "gauge" | "counter"; readonly name: string; readonly help: string; readonly read: Read<number> }
  | { readonly type: "summary"; readonly name: string; readonly help: string; readonly read: Read<Summary> };

/** A summary of observations. */
type Summary = Pick<AvgMinMax, "count" | "sum" | "average"> & Partial<Pick<Distribution, "min" | "max" | "quantiles">>;

const gauge = (name: string, help: string, read: Read<number>): Stat => {
  return { type: "gauge", name, help, read };
};
const counter = (name: string, help: string, read: Read<number>): Stat => {
  return { type: "counter", name, help, read };
};
const summary = (name: string, help: string, read: Read<Summary>): Stat => {
  return { type: "summary", name, help, read };
};
/** A stat that only a leader has. */
const ofLeader = (read: (view: ServerView) => number): Read<number> => {
  return (view) => (view.role.mode === "leader" ? read(view) : undefined);
};

const PEER_STATES: Readonly<Record<string, string>> = {
  leader: "leading - broadcast",
  follower: "following - broadcast",
  observer: "observing - broadcast",
  "read-only": "looking",
};

const SERVER: readonly Stat[] = [
  { type: "text", name: "version", read: () => VERSION },
  { type: "text", name: "server_state", read: ({ role }) => role.mode },
  { type: "text", name: "peer_state", read: ({ role }) => PEER_STATES[role.mode] },
  gauge("uptime", "Milliseconds since the server started.", ({ uptimeMs }) => Math.round(uptimeMs)),
  gauge("open_file_descriptor_count", "Open files and sockets.", () => openFiles()),
  gauge("max_file_descriptor_count", "The limit of open files and sockets.", ({ openFilesLimit }) => {
    return openFilesLimit;
  }),
];

const CLIENTS: readonly Stat[] = [
  gauge("avg_latency", "Average milliseconds from a request to its reply.", ({ traffic }) => {
    return round(traffic.latency.average);
  }),
  gauge("max_latency", "The longest time from a request to its reply.", ({ traffic }) => {
    return Math.round(traffic.latency.max);
  }),
  gauge("min_latency", "The shortest time from a request to its reply.", ({ traffic }) => {
    return Math.round(traffic.latency.min);
  }),
  gauge("packets_received", "Packets from clients.", ({ traffic }) => traffic.received),
  gauge("packets_sent", "Packets to clients.", ({ traffic }) => traffic.sent),
  counter("bytes_received_count", "Bytes from clients.", ({ traffic }) => traffic.receivedBytes),
  counter("response_bytes", "Bytes of replies.", ({ traffic }) => traffic.replyBytes),
  counter("watch_bytes", "Bytes of events.", ({ traffic }) => traffic.eventBytes),
  gauge("last_client_response_size", "Bytes of the latest reply.", ({ traffic }) => {
    return traffic.replySizes.last;
  }),
  gauge("min_client_response_size", "Bytes of the smallest reply.", ({ traffic }) => {
    return traffic.replySizes.min;
  }),
  gauge("max_client_response_size", "Bytes of the largest reply.", ({ traffic }) => {
    return traffic.replySizes.max;
  }),
  gauge("num_alive_connections", "Connections of clients.", ({ clients }) => clients.size),
  gauge("outstanding_requests", "Requests without a reply yet.", outstanding),
  counter("connection_request_count", "Handshakes of clients.", ({ traffic }) => traffic.handshakes),
  counter("connection_revalidate_count", "Handshakes that requested an existing session.", (view) => {
    return view.traffic.resumptions;
  }),
  counter("connection_rejected", "Connections refused because of a limit.", (view) => view.refused),
  counter("sessionless_connections_expired", "Connections without a handshake in time.", (view) => view.expired),
  gauge("auth_failed_count", "Connections that failed to authenticate.", ({ traffic }) => {
    return traffic.authenticationFailures;
  }),
  summary("readlatency", "Milliseconds to answer a read.", ({ traffic }) => traffic.reads),
  summary("updatelatency", "Milliseconds to answer a write.", ({ traffic }) => traffic.updates),
];

const TREE: readonly Stat[] = [
  gauge("znode_count", "Nodes of the tree.", nodeCount),
  gauge("ephemerals_count", "Ephemeral nodes.", ({ store }) => store.tree.ephemerals),
  gauge("approximate_data_size", "Bytes of paths and data.", ({ store }) => store.tree.bytes),
  gauge("global_sessions", "Sessions of the ensemble.", ({ store }) => store.sessions.size),
  gauge("local_sessions", "Local sessions of this server.", (view) => view.localSessions),
  counter("stale_sessions_expired", "Sessions that have expired.", ({ store }) => store.expired),
  // A persistent watch counts twice: once as a data watch, and once as a child watch.
  gauge("watch_count", "Watches of clients.", ({ watches: { lists } }) => {
    const { data, children, persistent, recursive } = lists;
    return data.size + children.size + 2 * persistent.size + recursive.size;
  }),
  summary("node_created_watch_count", "Watches fired by a creation.", ({ watches }) => {
    return watches.fired[EventType.created];
  }),
  summary("node_deleted_watch_count", "Watches fired by a deletion.", ({ watches }) => {
    return watches.fired[EventType.deleted];
  }),
  summary("node_changed_watch_count", "Watches fired by new data.", ({ watches }) => {
    return watches.fired[EventType.dataChanged];
  }),
  summary("node_children_watch_count", "Watches fired by a change of children.", ({ watches }) => {
    return watches.fired[EventType.childrenChanged];
  }),
];

const ENSEMBLE: readonly Stat[] = [
  counter("commit_count", "Changes applied.", ({ store }) => store.applied.count),
  counter("looking_count", "Elections begun.", ({ elections }) => elections.begun),
  summary("election_time", "Milliseconds without a leader.", ({ elections }) => elections.durations),
  summary("fsynctime", "Milliseconds of each sync of the log.", ({ log }) => {
    return log === undefined ? undefined : summed(log.syncs, log.syncMs);
  }),
  summary("snapshottime", "Milliseconds of each snapshot.", ({ log }) => {
    return log === undefined ? undefined : summed(log.checkpoints, log.checkpointMs);
  }),
  counter("snap_count", "Snapshots sent to other servers.", (view) => view.sentSnapshots),
  gauge(
    "leader_uptime",
    "Milliseconds since this server became the leader.",
    ofLeader(({ elections }) => Math.round(elections.leadingMs ?? 0)),
  ),
  gauge(
    "learners",
    "Servers that follow this one.",
    ofLeader(({ role }) => {
      return role.followers + role.joining + role.observers.length;
    }),
  ),
  gauge(
    "synced_followers",
    "Followers.",
    ofLeader(({ role }) => role.followers),
  ),
  gauge(
    "synced_observers",
    "Observers.",
    ofLeader(({ role }) => role.observers.length),
  ),
  gauge(
    "synced_non_voting_followers",
    "Followers that vote once they have caught up.",
    ofLeader(({ role }) => role.joining),
  ),
  gauge(
    "pending_syncs",
    "Requests for a sync without a reply yet.",
    ofLeader(({ traffic }) => traffic.pendingSyncs),
  ),
  gauge("quorum_size", "Servers with a vote.", ({ role }) => {
    return role.mode === "standalone" || role.mode === "read-only" ? undefined : role.voters;
  }),
  gauge("observer_master_id", "The server that this observer follows.", ({ role }) => {
    const id = Number.parseInt(role.leader ?? "", 10);
    return role.mode === "observer" && !Number.isNaN(id) ? id : undefined;
  }),
  gauge(
    "last_proposal_size",
    "Bytes of the latest change.",
    ofLeader(({ store }) => {
      return store.applied.last;
    }),
  ),
  gauge(
    "min_proposal_size",
    "Bytes of the smallest change.",
    ofLeader(({ store }) => {
      return store.applied.min;
    }),
  ),
  gauge(
    "max_proposal_size",
    "Bytes of the largest change.",
    ofLeader(({ store }) => {
      return store.applied.max;
    }),
  ),
];

export const STATS: readonly Stat[] = [...SERVER, ...CLIENTS, ...TREE, ...ENSEMBLE];

/** Returns all statistics as `mntr` lists them. A summary expands to several keys, such as `avg_` and `max_`. */
export function stats(view: ServerView): ReadonlyMap<string, string | number> {
  const found = new Map<string, string | number>();
  for (const stat of STATS) {
    const { name } = stat;
    if (stat.type !== "summary") {
      const value = stat.read(view);
      if (value !== undefined) found.set(name, value);
      continue;
    }
    const observed = stat.read(view);
    if (observed === undefined) continue;
    const { average, min, max, count, sum, quantiles = [] } = observed;
    found.set(`avg_${name}`, round(average));
    if (min !== undefined) found.set(`min_${name}`, Math.round(min));
    if (max !== undefined) found.set(`max_${name}`, Math.round(max));
    found.set(`cnt_${name}`, count);
    found.set(`sum_${name}`, Math.round(sum));
    for (const [share, value] of quantiles) {
      found.set(`p${`${share}`.slice(2).padEnd(2, "0")}_${name}`, Math.round(value));
    }
  }
  return found;
}

/** Resets the counters and summaries, except those of the node's log. */
export function resetStats({ traffic, watches, elections, store }: ServerView): void {
  for (const each of [traffic, elections.durations, store.applied, ...Object.values(watches.fired)]) each.reset();
  elections.begun = 0;
  store.expired = 0;
}

function summed(count: number, sum: number): Summary {
  return { count, sum, average: count === 0 ? 0 : sum / count };
}

/** Number of files that this process has open, or undefined on systems without `/proc`. */
function openFiles(): number | undefined {
  try {
    return readdirSync("/proc/self/fd").length;
  } catch {
    return undefined;
  }
}
