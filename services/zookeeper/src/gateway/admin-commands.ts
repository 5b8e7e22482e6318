/**
 * The commands of ZooKeeper's AdminServer: `GET /commands/NAME` answers with JSON. Names, aliases and
 * keys are the original's.
 */

import { type Address, formatAddress } from "@quorate/net";

import { type ConfiguredServer, serversIn } from "../ensemble/configured-servers.ts";
import { serverId } from "../ensemble/member-names.ts";
import type { Range } from "../distribution.ts";
import type { Connection } from "./connection.ts";
import { stats } from "./stats.ts";
import { nodeCount, outstanding, round, type ServerView, VERSION } from "./view.ts";
import { byPath, bySession, environment, lastOperation, NOT_SERVING } from "./words.ts";

interface AdminReply {
  readonly [key: string]: unknown;
  readonly command: string;
  readonly error: unknown;
}

export interface AdminCommand {
  /** The usual name first. */
  readonly names: readonly string[];
  /** @param parameters - The query of the request. */
  readonly answer: (view: ServerView, parameters?: URLSearchParams) => AdminReply;
}

/** The fields of the reply; `error` if the command has failed. */
type Run = (view: ServerView, parameters: URLSearchParams) => Readonly<Record<string, unknown>>;

const TWO_32 = 2 ** 32;

const COMMANDS: readonly (readonly [names: readonly string[], run: Run])[] = [
  [["configuration", "conf", "config"], ({ configuration }) => inSnakeCase(configuration)],
  [
    ["connections", "cons"],
    (view) => connections(view, (client) => connectionDetails(client, view)),
  ],
  [
    ["connection_stat_reset", "crst"],
    ({ clients }) => {
      for (const { traffic } of clients) traffic.reset();
      return {};
    },
  ],
  [
    ["dirs"],
    ({ configuration: { dataDirSize, dataLogSize } }) => {
      return { datadir_size: dataDirSize, logdir_size: dataLogSize };
    },
  ],
  [["dump"], dump],
  [["environment", "env", "envi"], () => environment()],
  [["get_trace_mask", "gtmk"], ({ trace }) => ({ tracemask: trace.mask })],
  [["hash"], ({ store }) => ({ digests: store.digests.all })],
  [
    ["initial_configuration", "icfg"],
    ({ configuration }) => {
      const lines = Object.entries(configuration).map((pair) => `${pair.join("=")}\n`);
      return { initial_configuration: lines.join("") };
    },
  ],
  [["is_read_only", "isro"], (view) => ({ read_only: view.role.mode === "read-only" })],
  [
    ["last_snapshot", "lsnp"],
    ({ store: { lastImage } }) => {
      if (lastImage === undefined) return { zxid: "-1", timestamp: -1 };
      // In seconds.
      const timestamp = Math.floor(lastImage.timeMs / 1000);
      return { zxid: lastImage.zxid.toString(16), timestamp };
    },
  ],
  [["leader", "lead"], leader],
  [["monitor", "mntr"], (view) => Object.fromEntries(stats(view))],
  [
    ["observer_connection_stat_reset", "orst"],
    ({ observers }) => {
      observers.reset();
      return {};
    },
  ],
  [
    ["observers", "obsr"],
    ({ role, observers }) => {
      const found = role.observers.map((name) => observers.of(name));
      return { synced_observers: found.length, observers: found };
    },
  ],
  [["ruok"], () => ({})],
  [["server_stats", "srvr"], serverStats],
  [["set_trace_mask", "stmk"], setTraceMask],
  [["stats", "stat"], (view) => ({ ...serverStats(view), ...connections(view, connectionOf) })],
  [
    ["stat_reset", "srst"],
    ({ traffic }) => {
      traffic.reset();
      return {};
    },
  ],
  [["system_properties", "sysp"], () => environment()],
  [["voting_view"], ({ store }) => ({ current_config: votingView(store.configuration) })],
  [
    ["watches", "wchc"],
    ({ watches }) => ({ session_id_to_watched_paths: Object.fromEntries(bySession(watches)) }),
  ],
  [
    ["watches_by_path", "wchp"],
    ({ watches }) => ({ path_to_session_ids: Object.fromEntries(byPath(watches)) }),
  ],
  [
    ["watch_summary", "wchs"],
    ({ watches }) => {
      const sessions = bySession(watches);
      const total = [...sessions.values()].reduce((sum, paths) => sum + paths.length, 0);
      const paths = byPath(watches).size;
      return { num_connections: sessions.size, num_paths: paths, num_total_watches: total };
    },
  ],
  [["zabstate"], zabState],
];

/** Commands with an answer also while the server serves no clients. */
const ALWAYS: ReadonlySet<string> = new Set([
  "environment",
  "get_trace_mask",
  "monitor",
  "set_trace_mask",
  "system_properties",
  "zabstate",
]);

export const adminCommands: readonly AdminCommand[] = COMMANDS.map(([names, run]) => ({
  names,
  answer: (view, parameters = new URLSearchParams()) => {
    const command = names[0]!;
    if (!view.isServing && !ALWAYS.has(command)) return { command, error: NOT_SERVING };
    const { error = null, ...fields } = run(view, parameters);
    return { ...fields, command, error };
  },
}));

function inSnakeCase(fields: Readonly<Record<string, unknown>>): Readonly<Record<string, unknown>> {
  const renamed = Object.entries(fields).map(([key, value]) => {
    return [key.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`), value];
  });
  return Object.fromEntries(renamed) as Readonly<Record<string, unknown>>;
}

function dump({ store: { sessions, tree } }: ServerView): Readonly<Record<string, unknown>> {
  const expiries: Record<number, number[]> = {};
  const owners: Record<number, readonly string[]> = {};
  for (const { id, renewedMs, timeoutMs } of sessions.all()) {
    (expiries[renewedMs + timeoutMs] ??= []).push(id);
    const paths = tree.ephemeralsOf(id);
    if (paths.length > 0) owners[id] = paths;
  }
  return { expiry_time_to_session_ids: expiries, session_id_to_ephemeral_paths: owners };
}

/** The server with this name in `/zookeeper/config`, which a cluster without a `zoo.cfg` does not have. */
function configured({ store }: ServerView, name = ""): ConfiguredServer | undefined {
  const id = serverId(name);
  return serversIn(store.configuration).find((server) => server.id === id);
}

function leader(view: ServerView): Readonly<Record<string, unknown>> {
  const found = configured(view, view.role.leader);
  const place = found && { leader_id: found.id, leader_ip: found.host };
  return { is_leader: isLeader(view), ...place };
}

function isLeader({ role }: ServerView): boolean {
  return role.mode === "leader" || role.mode === "standalone";
}

function setTraceMask(
  { trace }: ServerView,
  parameters: URLSearchParams,
): Readonly<Record<string, unknown>> {
  const text = parameters.get("traceMask") ?? "";
  const mask = Number(text);
  if (text === "" || !Number.isSafeInteger(mask)) {
    return { error: `setTraceMask requires long traceMask argument, got ${text || "none"}` };
  }
  trace.mask = mask;
  return { tracemask: mask };
}

function votingView(configuration: string): Readonly<Record<number, unknown>> {
  const voters = serversIn(configuration).filter(({ isObserver }) => !isObserver);
  return Object.fromEntries(
    voters.map(({ id, host, peerPort, electionPort, client }) => [
      id,
      {
        server_addresses: [formatAddress({ host, port: peerPort })],
        election_addresses: [formatAddress({ host, port: electionPort })],
        client_address: client === undefined ? "" : formatAddress(client),
        learner_type: "participant",
      },
    ]),
  );
}

/** A server of ZooKeeper can have several addresses; here it has one. */
function addressesOf(address: Address): Readonly<Record<string, unknown>> {
  const one = formatAddress(address);
  const { host, port } = address;
  return { one, all_addresses: [one], all_ports: [port], all_host_strings: [host] };
}

function zabState(view: ServerView): Readonly<Record<string, unknown>> {
  const { role, store, name } = view;
  const own = configured(view, name);
  if (own === undefined) return { voting: false, zabstate: "" };
  const { id, host, peerPort, electionPort, client, isObserver } = own;
  return {
    myid: id,
    is_leader: isLeader(view),
    quorum_address: addressesOf({ host, port: peerPort }),
    election_address: addressesOf({ host, port: electionPort }),
    client_address: client === undefined ? null : formatAddress(client),
    voting: !isObserver,
    last_zxid: `0x${store.zxid.toString(16)}`,
    zab_epoch: Math.floor(store.zxid / TWO_32),
    zab_counter: store.zxid % TWO_32,
    zabstate: role.leader === undefined ? "election" : "broadcast",
  };
}

function serverStats(view: ServerView): Readonly<Record<string, unknown>> {
  const { traffic, role, store, uptimeMs, clients, configuration } = view;
  const replies = bufferSizes(traffic.replySizes);
  return {
    version: VERSION,
    read_only: role.mode === "read-only",
    server_stats: {
      packets_sent: traffic.sent,
      packets_received: traffic.received,
      max_latency: Math.round(traffic.latency.max),
      min_latency: Math.round(traffic.latency.min),
      avg_latency: round(traffic.latency.average),
      server_state: role.mode,
      outstanding_requests: outstanding(view),
      num_alive_client_connections: clients.size,
      last_processed_zxid: store.zxid,
      data_dir_size: configuration["dataDirSize"],
      log_dir_size: configuration["dataLogSize"],
      uptime: Math.round(uptimeMs),
      auth_failed_count: traffic.authenticationFailures,
      client_response_stats: replies,
      provider_null: false,
    },
    client_response: replies,
    ...(role.mode === "leader" && { proposal_stats: bufferSizes(store.applied) }),
    node_count: nodeCount(view),
  };
}

function bufferSizes({ last, min, max }: Range): Readonly<Record<string, number>> {
  return { last_buffer_size: last, min_buffer_size: min, max_buffer_size: max };
}

function connections(
  { clients }: ServerView,
  describe: (client: Connection) => unknown,
): Readonly<Record<string, unknown>> {
  return {
    connections: [...clients].filter(({ isSecure }) => !isSecure).map(describe),
    secure_connections: [...clients].filter(({ isSecure }) => isSecure).map(describe),
  };
}

function connectionOf({ from, queued, traffic }: Connection): Readonly<Record<string, unknown>> {
  return {
    remote_socket_address: from,
    // In Java's numbers: the server reads from the connection.
    interest_ops: 1,
    outstanding_requests: queued,
    packets_received: traffic.received,
    packets_sent: traffic.sent,
  };
}

function connectionDetails(
  client: Connection,
  { store }: ServerView,
): Readonly<Record<string, unknown>> {
  const { session, timeoutMs, connectedAtMs, last, traffic } = client;
  return {
    ...connectionOf(client),
    session_id: session,
    last_operation: lastOperation(client),
    established: connectedAtMs,
    session_timeout: timeoutMs,
    last_cxid: last?.xid ?? 0,
    last_zxid: store.zxid,
    last_response_time: last === undefined ? 0 : Math.round(performance.timeOrigin + last.at),
    last_latency: Math.round(traffic.latency.last),
    min_latency: Math.round(traffic.latency.min),
    avg_latency: round(traffic.latency.average),
    max_latency: Math.round(traffic.latency.max),
  };
}
