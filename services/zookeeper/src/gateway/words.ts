/**
 * Four-letter words: text commands of operators and monitoring tools on the client port. The
 * answers have ZooKeeper's format, since tools parse them.
 */

import os from "node:os";

import { Op } from "../state/operations.ts";
import type { ZooKeeperStore } from "../state/store.ts";
import type { Connection } from "./connection.ts";
import { stats } from "./stats.ts";
import { Read, RECONFIG } from "./opcodes.ts";
import type { Packet } from "./packets.ts";
import { hex, nodeCount, outstanding, round, type ServerView, VERSION } from "./view.ts";
import type { Watches } from "./watches.ts";

type Word = (view: ServerView, mask: number) => string;

/** Words with an answer also while the server serves no clients. */
const ALWAYS: ReadonlySet<string> = new Set(["envi", "gtmk", "ruok", "stmk"]);
export const NOT_SERVING = "This ZooKeeper instance is not currently serving requests";

export const WORDS: Readonly<Record<string, Word>> = {
  conf: ({ configuration, store }) => {
    const settings = Object.entries(configuration).map((pair) => pair.join("="));
    const members = store.isConfigured ? ["membership: ", store.configuration] : [];
    return lines([...settings, ...members]);
  },
  cons: ({ clients, store }) => {
    return `${lines([...clients].map((client) => connectionDetails(client, store)))}\n`;
  },
  crst: ({ clients }) => {
    for (const { traffic } of clients) traffic.reset();
    return "Connection stats reset.\n";
  },
  dirs: ({ configuration: { dataDirSize, dataLogSize } }) =>
    lines([`datadir_size: ${dataDirSize}`, `logdir_size: ${dataLogSize}`]),
  dump,
  envi: () =>
    lines(["Environment:", ...Object.entries(environment()).map((pair) => pair.join("="))]),
  gtmk: ({ trace }) => `${trace.mask}`,
  hash: ({ store }) =>
    lines(store.digests.all.map(({ zxid, digest }) => `${zxid.toString(16)}: ${digest}`)),
  isro: ({ role }) => (role.mode === "read-only" ? "ro" : "rw"),
  mntr: (view) => lines([...stats(view)].map(([key, value]) => `zk_${key}\t${value}`)),
  ruok: () => "imok",
  srst: ({ traffic }) => {
    traffic.reset();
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
  wchc: ({ watches }) =>
    groups([...bySession(watches)].map(([session, paths]) => [hex(session), paths])),
  wchp: ({ watches }) =>
    groups([...byPath(watches)].map(([path, sessions]) => [path, sessions.map(hex)])),
  wchs: ({ watches }) => {
    const sessions = bySession(watches);
    const total = [...sessions.values()].reduce((sum, paths) => sum + paths.length, 0);
    return `${sessions.size} connections watching ${byPath(watches).size} paths\nTotal watches:${total}\n`;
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
  [Read.getAllChildrenNumber]: "GACN",
  [Read.whoAmI]: "HOMI",
};

/** ZooKeeper's name of the latest request of a connection. */
export function lastOperation({ last }: Connection): string {
  return last === undefined ? "NA" : (OPERATIONS[last.type] ?? "NA");
}

/** The answer to a word; undefined if there is none, which closes the connection. */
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

export function environment(): Readonly<Record<string, string>> {
  return {
    "zookeeper.version": VERSION,
    "host.name": os.hostname(),
    "node.version": process.versions.node,
    "os.name": os.type(),
    "os.arch": os.arch(),
    "os.version": os.release(),
  };
}

function heading({ role }: ServerView): string {
  const mode = role.mode === "read-only" ? ["READ-ONLY mode; serving only read-only clients"] : [];
  return lines([`Zookeeper version: ${VERSION}`, ...mode]);
}

function summary(view: ServerView): string {
  const { traffic, clients, store, role } = view;
  const { last, min, max } = store.applied;
  const latency = [
    Math.round(traffic.latency.min),
    round(traffic.latency.average),
    Math.round(traffic.latency.max),
  ];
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

function connectionLine({ from, queued, traffic }: Connection): string {
  const { received, sent } = traffic;
  return ` /${from}[1](queued=${queued},recved=${received},sent=${sent})`;
}

function connectionDetails(client: Connection, store: ZooKeeperStore): string {
  const { traffic, session, timeoutMs, connectedAtMs, last } = client;
  const respondedAt = last === undefined ? 0 : performance.timeOrigin + last.at;
  const details = [
    `sid=${hex(session)}`,
    `lop=${lastOperation(client)}`,
    `est=${connectedAtMs}`,
    `to=${timeoutMs}`,
    `lcxid=0x${(last?.xid ?? 0).toString(16)}`,
    `lzxid=0x${store.zxid.toString(16)}`,
    `lresp=${Math.round(respondedAt)}`,
    `llat=${Math.round(traffic.latency.last)}`,
    `minlat=${Math.round(traffic.latency.min)}`,
    `avglat=${Math.round(traffic.latency.average)}`,
    `maxlat=${Math.round(traffic.latency.max)}`,
  ];
  return `${connectionLine(client).slice(0, -1)},${details.join(",")})`;
}

function dump({ store, clients }: ServerView): string {
  const sessions = store.sessions.all();
  const owners = sessions.filter(({ id }) => store.tree.ephemeralsOf(id).length > 0);
  return lines([
    "SessionTracker dump:",
    `Global Sessions(${sessions.length}):`,
    ...sessions.map(({ id, timeoutMs }) => `${hex(id)}\t${timeoutMs}ms`),
    "ephemeral nodes dump:",
    `Sessions with Ephemerals (${owners.length}):`,
    ...owners.map(({ id }) => [`${hex(id)}:`].concat(store.tree.ephemeralsOf(id)).join("\n\t")),
    "Connections dump:",
    `Connections Sets (1)/(${clients.size}):`,
    ...[...clients].map(({ from, session }) => `\tip: /${from} sessionId: ${hex(session)}`),
  ]);
}

/** Watched paths of each session. */
export function bySession(watches: Watches): ReadonlyMap<number, readonly string[]> {
  const found = new Map<number, string[]>();
  for (const { byWatcher } of Object.values(watches.lists)) {
    for (const [{ session }, paths] of byWatcher) {
      found.set(session, [...(found.get(session) ?? []), ...paths]);
    }
  }
  return found;
}

/** Sessions that watch each path. */
export function byPath(watches: Watches): ReadonlyMap<string, readonly number[]> {
  const found = new Map<string, number[]>();
  for (const list of Object.values(watches.lists)) {
    for (const [path, watchers] of list.byPath) {
      found.set(path, [...(found.get(path) ?? []), ...[...watchers].map(({ session }) => session)]);
    }
  }
  return found;
}

function groups(items: readonly (readonly [string, readonly string[]])[]): string {
  return lines(items.map(([key, values]) => [key].concat(values).join("\n\t")));
}

function lines(texts: readonly string[]): string {
  return texts.map((text) => `${text}\n`).join("");
}
