/**
 * Four-letter words: text commands of operators and monitoring tools on the client port. The
 * answers have ZooKeeper's format, since tools parse them.
 */

import os from "node:os";
import { getHeapStatistics } from "node:v8";

import { Op } from "../state/requests.ts";
import { hex, type SessionId } from "../state/session-id.ts";
import type { Connection } from "./connection.ts";
import { dump } from "./dump.ts";
import { resetStats, stats } from "./stats.ts";
import { OPEN, Read, RECONFIG } from "./opcodes.ts";
import type { Packet } from "./packets.ts";
import { decimal, nodeCount, outstanding, type ServerView, VERSION } from "./view.ts";
import type { Watches } from "./watches.ts";

type Word = (view: ServerView, mask: number) => string;

/** The words that are answered even while the server is not serving clients. */
const ALWAYS: ReadonlySet<string> = new Set(["envi", "gtmk", "ruok", "stmk"]);
export const NOT_SERVING = "This ZooKeeper instance is not currently serving requests";

export const WORDS: Readonly<Record<string, Word>> = {
  conf: ({ configuration, store }) => {
    const settings = Object.entries(configuration).map((pair) => pair.join("="));
    return lines(settings) + (store.isConfigured ? `membership: \n${store.configuration}` : "");
  },
  cons: ({ clients }) => `${lines([...clients].map(connectionDetails))}\n`,
  crst: ({ clients }) => {
    for (const { traffic } of clients) traffic.reset();
    return "Connection stats reset.\n";
  },
  dirs: ({ configuration: { dataDirSize, dataLogSize } }) =>
    lines([`datadir_size: ${dataDirSize}`, `logdir_size: ${dataLogSize}`]),
  dump: (view) => lines(dump(view)),
  envi: () => lines(["Environment:", ...Object.entries(environment()).map((pair) => pair.join("="))]),
  gtmk: ({ trace }) => `${trace.mask}`,
  hash: ({ store }) => lines(store.digests.all.map(({ zxid, digest }) => `${zxid.toString(16)}: ${digest}`)),
  isro: ({ role }) => (role.mode === "read-only" ? "ro" : "rw"),
  mntr: (view) =>
    lines(
      [...stats(view)].map(([key, value]) => `zk_${key}\t${key.startsWith("avg_") ? decimal(Number(value)) : value}`),
    ),
  ruok: () => "imok",
  srst: (view) => {
    resetStats(view);
    return "Server stats reset.\n";
  },
  srvr: (view) => `${heading(view)}${summary(view)}`,
  stat: (view) => {
    const clients = [...view.clients].map(connectionLine);
    return `${heading(view)}${lines(["Clients:", ...clients])}\n${summary(view)}`;
  },
  stmk: ({ trace }, mask) => {
    trace.mask = mask;
    return `${mask}`;
  },
  wchc: ({ watches }) => groups([...bySession(watches)].map(([session, paths]) => [hex(session), paths])),
  wchp: ({ watches }) => groups([...byPath(watches)].map(([path, sessions]) => [path, sessions.map(hex)])),
  wchs: ({ watches }) => {
    const { connections, paths, total } = watches.summary();
    return `${connections} connections watching ${paths} paths\nTotal watches:${total}\n`;
  },
};

/** ZooKeeper's names of requests, by type. */
const OPERATIONS: Readonly<Record<number, string>> = {
  [Op.create]: "CREA",
  [Op.delete]: "DELE",
  [Op.setData]: "SETD",
  [Op.setAcl]: "SETA",
  [Op.multi]: "MULT",
  [Op.create2]: "CREA",
  [Op.createContainer]: "CREA",
  [Op.createTtl]: "CREA",
  [OPEN]: "SESS",
  [Read.ping]: "PING",
  [RECONFIG]: "RECO",
  [Read.exists]: "EXIS",
  [Read.getData]: "GETD",
  [Read.getAcl]: "GETA",
  [Read.getChildren]: "GETC",
  [Read.getChildren2]: "GETC",
  [Read.sync]: "SYNC",
  [Read.checkWatches]: "CHKW",
  [Read.removeWatches]: "REMW",
  [Read.multiRead]: "MLTR",
  [Read.setWatches]: "SETW",
  [Read.setWatches2]: "STW2",
  [Read.addWatch]: "ADDW",
  [Read.getEphemerals]: "GETE",
  [Read.getAllChildrenNumber]: "GETACN",
  [Read.whoAmI]: "HOMI",
};

/** ZooKeeper's name of the latest request of a connection. */
export function lastOperation({ traffic }: Connection): string {
  return OPERATIONS[traffic.lastType] ?? "NA";
}

/**
 * Returns the answer to a four-letter word. An unknown word gets undefined, and its connection is closed without an
 * answer.
 */
export function answerWord(
  { word, mask }: Extract<Packet, { type: "word" }>,
  allowed: ReadonlySet<string>,
  view: ServerView,
): string | undefined {
  const answer = Object.hasOwn(WORDS, word) ? WORDS[word] : undefined;
  if (answer === undefined) return undefined;
  if (!allowed.has(word) && !allowed.has("*")) {
    return `${word} is not executed because it is not in the whitelist.\n`;
  }
  if (view.isServing || ALWAYS.has(word)) return answer(view, mask);
  return word === "isro" ? "null" : `${NOT_SERVING}\n`;
}

/** The values for `envi`. As in ZooKeeper, the `os.memory` values describe the heap. */
export function environment(): Readonly<Record<string, string>> {
  const heap = getHeapStatistics();
  const megabytes = (bytes: number): string => `${Math.floor(bytes / 2 ** 20)}MB`;
  return {
    "zookeeper.version": VERSION,
    "host.name": os.hostname(),
    "node.version": process.versions.node,
    "os.name": os.type(),
    "os.arch": os.arch(),
    "os.version": os.release(),
    "os.memory.free": megabytes(heap.total_heap_size - heap.used_heap_size),
    "os.memory.max": megabytes(heap.heap_size_limit),
    "os.memory.total": megabytes(heap.total_heap_size),
    "user.name": process.env["USER"] ?? "<NA>",
    "user.home": process.env["HOME"] ?? "<NA>",
    "user.dir": process.cwd(),
  };
}

function heading({ role }: ServerView): string {
  const mode = role.mode === "read-only" ? ["READ-ONLY mode; serving only read-only clients"] : [];
  return lines([`Zookeeper version: ${VERSION}`, ...mode]);
}

function summary(view: ServerView): string {
  const { traffic, clients, store, role } = view;
  const { last, min, max } = store.applied;
  const latency = [Math.round(traffic.latency.min), decimal(traffic.latency.average), Math.round(traffic.latency.max)];
  return lines([
    `Latency min/avg/max: ${latency.join("/")}`,
    `Received: ${traffic.received}`,
    `Sent: ${traffic.sent}`,
    `Connections: ${clients.size}`,
    `Outstanding: ${outstanding(view)}`,
    `Zxid: 0x${store.zxid.toString(16)}`,
    `Mode: ${role.mode}`,
    `Node count: ${nodeCount(view)}`,
    ...(role.mode === "leader" ? [`Proposal sizes last/min/max: ${last}/${min}/${max}`] : []),
  ]);
}

function connectionLine({ from, queued, traffic, isReading }: Connection): string {
  const { received, sent } = traffic;
  return ` /${from}[${Number(isReading)}](queued=${queued},recved=${received},sent=${sent})`;
}

function connectionDetails(client: Connection): string {
  const { traffic, session, timeoutMs, connectedAtMs } = client;
  if (session === 0) return connectionLine(client);
  const details = [
    `sid=${hex(session)}`,
    `lop=${lastOperation(client)}`,
    `est=${connectedAtMs}`,
    `to=${timeoutMs}`,
    ...(traffic.lastXid < 0 ? [] : [`lcxid=${hex(traffic.lastXid)}`]),
    `lzxid=0x${BigInt.asUintN(64, BigInt(traffic.lastZxid)).toString(16)}`,
    `lresp=${Math.round(traffic.lastAt)}`,
    `llat=${Math.round(traffic.latency.last)}`,
    `minlat=${Math.round(traffic.latency.min)}`,
    `avglat=${Math.round(traffic.latency.average)}`,
    `maxlat=${Math.round(traffic.latency.max)}`,
  ];
  return `${connectionLine(client).slice(0, -1)},${details.join(",")})`;
}

/** Lists the watched paths of each session. As in ZooKeeper, one-shot watches on children are left out. */
export function bySession(watches: Watches): ReadonlyMap<SessionId, readonly string[]> {
  return grouped(watches, (session, path) => [session, path]);
}

/** Lists the sessions that watch each path. As in ZooKeeper, one-shot watches on children are left out. */
export function byPath(watches: Watches): ReadonlyMap<string, readonly SessionId[]> {
  return grouped(watches, (session, path) => [path, session]);
}

function grouped<K, V>(
  { lists: { data, persistent, recursive } }: Watches,
  entryOf: (session: SessionId, path: string) => readonly [K, V],
): ReadonlyMap<K, readonly V[]> {
  const found = new Map<K, Set<V>>();
  for (const [{ session }, paths] of [...data.byWatcher, ...persistent.byWatcher, ...recursive.byWatcher]) {
    for (const path of paths) {
      const [key, value] = entryOf(session, path);
      found.getOrInsertComputed(key, () => new Set()).add(value);
    }
  }
  return new Map(Array.from(found, ([key, values]) => [key, [...values]]));
}

function groups(items: readonly (readonly [string, readonly string[]])[]): string {
  return lines([...items.map(([key, values]) => [key].concat(values).join("\n\t")), ""]);
}

function lines(texts: readonly string[]): string {
  return texts.map((text) => `${text}\n`).join("");
}
