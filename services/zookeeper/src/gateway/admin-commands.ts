/**
 * The commands of ZooKeeper's AdminServer: `GET /commands/NAME` answers with JSON. Names, aliases and keys are the same
 * as in Apache ZooKeeper.
 */

import { type Address, formatAddress } from "@quorate/net";

import { type ConfiguredServer, serversIn } from "../ensemble/configured-servers.ts";
import { serverId } from "../ensemble/member-names.ts";
import type { AvgMinMax } from "../distribution.ts";
import type { SessionId } from "../state/session-id.ts";
import { EPOCH } from "../state/store.ts";
import type { Connection } from "./connection.ts";
import { resetStats, stats } from "./stats.ts";
import { nodeCount, outstanding, round, type ServerView, VERSION } from "./view.ts";
import { byPath, bySession, environment, lastOperation, NOT_SERVING } from "./words.ts";

interface AdminReply {
  readonly [key: string]: unknown;
  readonly command: string;
  readonly error: unknown;
}

export interface AdminCommand {
  /** The command's main name, followed by its aliases. */
  readonly names: readonly string[];
  /**
   * Runs the command.
   * @param parameters - The request's query string.
   */
  readonly answer: (view: ServerView, parameters?: URLSearchParams) => AdminReply;
}

/** Computes the fields of a command's reply. They include `error` if the command has failed. */
type Run = (view: ServerView, parameters: URLSearchParams) => Readonly<Record<string, unknown>>;

/** The settings that the `configuration` command shows. The four-letter word `conf` shows more. */
const SETTINGS = [
  "client_port",
  "data_dir",
  "data_log_dir",
  "tick_time",
  "max_client_cnxns",
  "min_session_timeout",
  "max_session_timeout",
  "server_id",
  "client_port_listen_backlog",
];

const COMMANDS: readonly (readonly [names: readonly string[], run: Run])[] = [
  [["configuration", "conf", "config"], settings],
  [["connections", "cons"], (view) => connections(view, connectionDetails)],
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
    ({ store: { lastSnapshot } }) => {
      if (lastSnapshot === undefined) return { zxid: "-1", timestamp: -1 };
      // The reply's timestamp is in seconds.
      const timestamp = Math.floor(lastSnapshot.timeMs / 1000);
      return { zxid: lastSnapshot.zxid.toString(16), timestamp };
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
    (view) => {
      resetStats(view);
      return {};
    },
  ],
  [["system_properties", "sysp"], () => environment()],
  [["voting_view"], (view) => ({ current_config: votingView(view) })],
  [
    ["watches", "wchc"],
    ({ watches }) => {
      const entries = Array.from(bySession(watches), ([id, paths]) => [sessionKey(id), paths] as const);
      return { session_id_to_watched_paths: Object.fromEntries(entries) };
    },
  ],
  [["watches_by_path", "wchp"], ({ watches }) => ({ path_to_session_ids: Object.fromEntries(byPath(watches)) })],
  [
    ["watch_summary", "wchs"],
    ({ watches }) => {
      const { connections: watching, paths, total } = watches.summary();
      return { num_connections: watching, num_paths: paths, num_total_watches: total };
    },
  ],
  [["zabstate"], zabState],
];

/** The commands that answer even while the server is not serving clients. */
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

/** Formats a reply as JSON. An imported session's id is a bigint, which is written as a number with all its digits. */
export function formatReply(reply: AdminReply): string {
  // `JSON.stringify` cannot write a bigint. So it writes a marked string, whose quotes are then removed.
  const marked = JSON.stringify(reply, (_, value: unknown) => {
    return typeof value === "bigint" ? `\0${sessionKey(value)}` : value;
  });
  return `${marked.replaceAll(/(?<=[:[,])"\\u0000(-?\d+)"(?!:)/g, "$1")}\n`;
}

/** Formats a session id as Java formats a `long`: in decimal, and negative if its highest bit is set. */
function sessionKey(id: SessionId): string {
  return `${BigInt.asIntN(64, BigInt(id))}`;
}

function settings({ configuration }: ServerView): Readonly<Record<string, unknown>> {
  return Object.fromEntries(SETTINGS.map((key) => [key, configuration[inCamelCase(key)]]));
}

function inCamelCase(name: string): string {
  return name.replaceAll(/_(.)/g, (_, letter: string) => letter.toUpperCase());
}

function dump(view: ServerView): Readonly<Record<string, unknown>> {
  const { sessions, tree } = view.store;
  const expiries: Record<number, SessionId[]> = {};
  const owners: Record<string, readonly string[]> = {};
  for (const { id, renewedMs, timeoutMs } of sessions.all()) {
    if (isLeader(view)) (expiries[renewedMs + timeoutMs] ??= []).push(id);
    const paths = tree.ephemeralsOf(id);
    if (paths.length > 0) owners[sessionKey(id)] = paths;
  }
  return { expiry_time_to_session_ids: expiries, session_id_to_ephemeral_paths: owners };
}

/**
 * Finds the named server in `/zookeeper/config`. The result may be undefined, because a cluster without a `zoo.cfg`
 * does not list its servers there.
 */
function configured(view: ServerView, name = ""): ConfiguredServer | undefined {
  return serversOf(view).find(({ id }) => id === serverId(name));
}

/**
 * Returns the servers in `/zookeeper/config`. As in ZooKeeper, this server's entry includes its client address even if
 * its line has none.
 */
function serversOf({ store, name, clientAddress }: ServerView): readonly ConfiguredServer[] {
  const complete = (server: ConfiguredServer): ConfiguredServer =>
    server.id === serverId(name) ? { ...server, client: server.client ?? clientAddress } : server;
  return serversIn(store.configuration).map(complete);
}

function leader(view: ServerView): Readonly<Record<string, unknown>> {
  const found = configured(view, view.role.leader);
  if (view.role.mode === "standalone") return { error: "server is not initialized" };
  const place = found && { leader_id: found.id, leader_ip: found.host };
  return { is_leader: isLeader(view), ...place };
}

function isLeader({ role }: ServerView): boolean {
  return role.mode === "leader" || role.mode === "standalone";
}

function setTraceMask({ trace }: ServerView, parameters: URLSearchParams): Readonly<Record<string, unknown>> {
  const text = parameters.get("traceMask") ?? "";
  const mask = Number(text);
  if (text === "" || !Number.isSafeInteger(mask)) {
    return { error: `setTraceMask requires long traceMask argument, got ${text || "none"}` };
  }
  trace.mask = mask;
  return { tracemask: mask };
}

function votingView(view: ServerView): Readonly<Record<number, unknown>> {
  const voters = serversOf(view).filter(({ isObserver }) => !isObserver);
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

/**
 * Formats an address in the form that ZooKeeper uses for a server's list of addresses. ZooKeeper allows several for
 * each server, but Quorate always has one.
 */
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
    zab_epoch: Math.floor(store.zxid / EPOCH),
    zab_counter: store.zxid % EPOCH,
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

function bufferSizes({ last, min, max }: AvgMinMax): Readonly<Record<string, number>> {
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

function connectionOf({ from, queued, traffic, isReading }: Connection): Readonly<Record<string, unknown>> {
  return {
    remote_socket_address: from,
    interest_ops: Number(isReading),
    outstanding_requests: queued,
    packets_received: traffic.received,
    packets_sent: traffic.sent,
  };
}

function connectionDetails(client: Connection): Readonly<Record<string, unknown>> {
  const { session, timeoutMs, connectedAtMs, traffic } = client;
  return {
    ...connectionOf(client),
    session_id: session,
    last_operation: lastOperation(client),
    established: connectedAtMs,
    session_timeout: timeoutMs,
    last_cxid: traffic.lastXid,
    last_zxid: traffic.lastZxid,
    last_response_time: Math.round(traffic.lastAt),
    last_latency: Math.round(traffic.latency.last),
    min_latency: Math.round(traffic.latency.min),
    avg_latency: Math.round(traffic.latency.average),
    max_latency: Math.round(traffic.latency.max),
  };
}
