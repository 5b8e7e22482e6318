/**
 * Sends the same requests to Quorate and to ZooKeeper 3.9, and then compares the output of their four-letter words and
 * AdminServers. Times, sizes on disk and ids only need to have the same type. All other fields must be equal. A
 * mismatch is either a bug or needs a new entry in `tests/differences.yaml`.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { withServers } from "@quorate/testkit/servers";
import { until } from "@quorate/testkit/wait";
import { Ensemble, type EnsembleOptions } from "@quorate/testkit/zookeeper-ensemble";
import * as zk from "@quorate/zookeeper/client";

import { knownMismatches } from "./differences.ts";
import { mismatches } from "./driver.ts";

/**
 * The four-letter words in the order in which they are sent. The order matters because each one changes the packet
 * counters.
 */
const WORDS = "mntr srvr stat cons conf dirs dump envi gtmk isro ruok wchc wchp wchs crst cons srst srvr";
const COMMANDS =
  "mntr srvr stat cons conf dirs dump envi gtmk hash icfg isro lsnp lead obsr ruok voting_view wchc wchp wchs zabstate none";
/** Fields with values that differ from run to run. */
const VARYING = new RegExp(
  [
    "^(avg|min|max|sum|p\\d+)_.*(latency|time)$|^(zk_)?version$|^Zookeeper version|\\.version$",
    "latency|Latency|lat$|uptime$|_time$|timestamp|^est|^lresp|_descriptor_count$|dir_size$|Size$",
    "zxid|Zxid|^zab_counter|^sid$|^session_id$|^os\\.|^initial_configuration$|^leader_id$",
    "^Sent$|^host.name$|^user\\.|proposal_size$|^Proposal sizes|^commit_count$|_fsynctime$",
  ].join("|"),
);

/**
 * The `mntr` metrics that Quorate must report wherever ZooKeeper does. ZooKeeper's other metrics describe its own
 * queues and its JVM.
 */
const FIGURES = new RegExp(
  [
    "^(version|server_state|peer_state|uptime|(avg|min|max)_latency|packets_\\w+|\\w+_descriptor_count)$",
    "^(num_alive_connections|outstanding_requests|(znode|watch|ephemerals)_count|approximate_data_size)$",
    "^((global|local)_sessions|stale_sessions_expired|sessionless_\\w+|auth_failed_count|\\w+_response_size)$",
    "^(bytes_received_count|(response|watch)_bytes|connection_(request_count|revalidate_count|rejected))$",
    "^(quorum_size|learners|synced_\\w+|pending_syncs|leader_uptime|\\w+_proposal_size|(commit|looking|snap)_count)$",
    "_(readlatency|updatelatency|election_time|node_\\w+_watch_count)$|^(avg|cnt|sum)_(fsync|snapshot)time$",
  ].join("|"),
);

/**
 * The session timeout is so long that the session sends no pings during the test, because pings would change the
 * counters.
 */
const SESSION_MS = 600_000;

type Fields = Readonly<Record<string, unknown>>;

/** Opens a session and creates znodes and watches of all kinds. Some of the watches are triggered. */
async function work(endpoint: string): Promise<zk.ClientConnection> {
  const times = { sessionMs: SESSION_MS, timeoutMs: SESSION_MS, lastZxid: 0 };
  const options = { ...times, onEvent: () => {}, onClose: () => {} };
  const { connection } = await zk.ClientConnection.open(endpoint, options);
  const watches = [
    zk.read("getData", "/a", true),
    zk.read("getChildren2", "/a", true),
    zk.read("exists", "/a/b", true),
  ];
  for (const operation of [
    zk.create("/a", { data: "x" }),
    ...watches,
    zk.multi(zk.create("/a/b"), zk.setData("/a", "yy"), zk.remove("/a/b")),
    zk.create("/a/e", { flags: zk.EPHEMERAL }),
    zk.remove("/missing"),
    zk.watchTree("/tree"),
    zk.read("getChildren2", "/", true),
    zk.sync("/"),
    ...watches,
  ]) {
    await connection.request(operation);
  }
  await connection.ping();
  return connection;
}

/** Collects a server's responses, keyed by four-letter word or AdminServer command. */
async function observe(servers: Ensemble, id: number): Promise<Fields> {
  const admin = async (command: string): Promise<string> =>
    (await fetch(`http://${servers.host}:${servers.adminPort(id)}/commands/${command}`)).text();
  await until("the AdminServer answers", () => admin("ruok"));
  await admin("srst");
  const connection = await work(`${servers.host}:${servers.port(id)}`);
  const { body } = await connection.request(zk.read("exists", "/zookeeper/config"));
  const configBytes = zk.readStat(body).dataLength;
  // Mask what legitimately differs: the two ensembles have different addresses, and may have different leaders.
  const plain = (text: string): string =>
    text
      .replaceAll(servers.host, "HOST")
      .replaceAll(servers.directory, "DIRECTORY")
      .replaceAll(/127\.0\.0\.1:\d+/g, "CLIENT")
      .replaceAll(/\b([23]88|218)\d\b/g, (_, port) => `${port}0`)
      .replaceAll(/(?<=DIRECTORY\/|server_?[iI]d\W+|myid\W+)\d/g, "0")
      .replaceAll(/"\d" ?:/g, (key) => (key.includes(`${id}`) ? '"own":' : '"other":'))
      .replace(/(?<=approximate_data_size\W+)\d+/, (bytes) => `${Number(bytes) - configBytes}`)
      .replace(/(?<=proposal_stats[^}]*)\{[^}]*/, (sizes) => sizes.replaceAll(/\d+/g, "0"));
  const answers: Record<string, unknown> = {};
  for (const command of COMMANDS.split(" ")) {
    answers[`/${command}`] = JSON.parse(plain(await admin(command)).replaceAll(/"\d{7,}"/g, '"ID"'), stable);
  }
  for (const [index, word] of WORDS.split(" ").entries()) {
    await until("only the session is connected", async () => JSON.parse(await admin("cons")).connections.length === 1);
    answers[`${index} ${word}`] = fieldsOf(plain(await servers.word(id, word)));
  }
  await connection.request(zk.multi(zk.remove("/a/e"), zk.remove("/a")));
  await connection.endSession();
  return answers;
}

function stable(name: string, value: unknown): unknown {
  if (Array.isArray(value)) return value.toSorted((a, b) => String(a).localeCompare(String(b)));
  if (typeof value === "object") return value;
  return VARYING.test(name) || Number(value) > 2 ** 32 ? typeof value : value;
}

/**
 * Parses lines of the form `NAME=VALUE`, `NAME: VALUE` or `NAME\tVALUE` into fields. All other lines go into the field
 * `text`.
 */
function fieldsOf(answer: string): Fields {
  const fields: Record<string, unknown> = {};
  const others: string[] = [];
  const masked = (name: string, value: string): string =>
    VARYING.test(name) ? value.replace(/^(?!-?\d|0x).*|.*built.*/, "TEXT").replaceAll(/-?\d[\w.]*/g, "N") : value;
  for (const line of answer.split("\n")) {
    const [, name, value] = /^(?:zk_)?([a-z][\w ./]*)(?:=|: |\t)(.*)/i.exec(line) ?? [];
    if (name !== undefined) fields[name] = masked(name, value!);
    else if (!/^\d+ expire at \w+ \w+ \d\d [\d:]+ \w+ \d+:$/.test(line)) {
      const details = line.replaceAll(/(\w+)=(\w+)/g, (_, key, each) => `${key}=${masked(key, each)}`);
      others.push(details.replace(/0x\w{9,}/, "ID").replace(/Sets \(\d+/, "Sets (N"));
    }
  }
  return { ...fields, text: others.toSorted() };
}

/** Starts an ensemble and collects the monitoring responses of a server in each role. */
async function answersOf(options: EnsembleOptions): Promise<Fields> {
  const servers = new Ensemble({ ...options, hasAdmin: true });
  await servers.start("4lw.commands.whitelist=*", `maxSessionTimeout=${SESSION_MS}`, "initLimit=30", "syncLimit=20");
  return withServers(servers, async () => {
    if (servers.ids.length === 1) return { standalone: await observe(servers, 1) };
    const leader = await servers.leader();
    return { leader: await observe(servers, leader), follower: await observe(servers, 3 - leader) };
  });
}

for (const size of [1, 2]) {
  test(`the words and commands of ${size === 1 ? "a single server" : "a leader and a follower"} have the answers of ZooKeeper 3.9`, async () => {
    const [ours, original] = await Promise.all([answersOf({ size }), answersOf({ size, apache: "3.9" })]);
    const known = knownMismatches("zookeeper");
    const unknown = mismatches("", ours, [original]).filter((text) => {
      const [, absent] = /mntr\.(\w+): Quorate undefined/.exec(text) ?? [];
      return absent === undefined ? !known.some((pattern) => pattern.test(text)) : FIGURES.test(absent);
    });
    assert.ok(unknown.length === 0, unknown.join("\n"));
  });
}
