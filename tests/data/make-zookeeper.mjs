// Makes zookeeper-files.json.gz for the quick tests of the conversion: the files that real ZooKeeper servers have
// written with each setting that changes their format, and what each server said about its tree before it was killed.
// Needs a build, and `npm run peers -- debian zookeeper zookeeper-3.4`.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { gzipSync } from "node:zlib";

import { until } from "@quorate/testkit/wait";
import { Ensemble } from "@quorate/testkit/zookeeper-ensemble";

import { operation, read } from "../../services/zookeeper/dist/client/requests.js";
import { RawClient } from "../../services/zookeeper/dist/gateway/server.fixture.js";
import { readAcl } from "../../services/zookeeper/dist/migration/snapshot-file.js";
import * as requests from "../../services/zookeeper/dist/state/requests.fixture.js";
import { hex, readSessionId } from "../../services/zookeeper/dist/state/session-id.js";

const { check, multi, remove, setAcl, setData } = requests;
/** ZooKeeper 3.4 knows only the first of the opcodes that create a node. */
const create = (name, options) => ({ ...requests.create(name, options), op: 1 });
const CLOSE = operation(-11, () => {});
const ACL = [
  { permissions: 17, scheme: "world", id: "anyone" },
  { permissions: 31, scheme: "ip", id: "10.0.0.1" },
];
const JVM = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"];

const SERVERS = {
  3.4: ["3.4"],
  "3.4 without a snapshot": ["3.4", "snapCount=100000"],
  "3.8 with gz": ["3.8", "snapshot.compression.method=gz"],
  "3.8 without digests": ["3.8", "digest.enabled=false"],
  3.9: ["3.9"],
  "3.9 with Snappy and dataLogDir": ["3.9", "snapshot.compression.method=snappy", "dataLogDir=DATA/logs"],
  "3.9 without closeSessionTxn": ["3.9", "closeSessionTxn.enabled=false"],
  "3.9 without digests": ["3.9", "digest.enabled=false"],
  "3.9 in the format of 3.5": [
    "3.9",
    "digest.enabled=false",
    "closeSessionTxn.enabled=false",
    "serializeLastProcessedZxid.enabled=false",
  ],
  "3.9 with local sessions": [
    "3.9",
    "standaloneEnabled=false",
    "localSessionsEnabled=true",
    "localSessionsUpgradingEnabled=true",
    "txnLogSizeLimitInKb=1",
  ],
};

async function run(client, ...operations) {
  for (const { op, record } of operations) assert.equal((await client.request(op, record)).code, 0);
}

async function write(connect, isOld) {
  const [main, early, late, reader] = [await connect(), await connect(), await connect(), await connect()];
  await run(main, create("/app", { data: "first" }), create("/app/null", { data: null }), create("/grüße"));
  await run(main, create("/large", { data: "large ".repeat(12_000) }), create("/locks"), create("/workers"));
  const quota = "/zookeeper/quota/app";
  await run(main, create(quota), create(`${quota}/zookeeper_limits`, { data: "count=50,bytes=-1" }));
  await run(main, create(`${quota}/zookeeper_stats`, { data: "count=0,bytes=0" }));
  await run(early, create("/locks/lock-", { flags: 3 }), create("/e", { flags: 1 }));
  await run(late, create("/workers/late", { flags: 1 }));
  await run(main, create("/locks/lock-", { flags: 3 }));
  if (!isOld) {
    await run(main, requests.create("/container", { flags: 4 }), requests.create("/ttl", { flags: 5, ttlMs: 2 ** 33 }));
  }
  for (let i = 0; i < 12; i++) await run(main, create("/app/s-", { flags: 2 }), setData("/app", `version ${i}`));
  await run(main, remove("/app/s-0000000001"), setAcl("/app/s-0000000002", ACL));
  await run(main, multi(check("/app"), create("/app/both"), remove("/app/s-0000000003"), setData("/grüße", "\xff")));
  for (const { op, record } of [create("/app"), multi(create("/never"), check("/app", 0))])
    await main.request(op, record);
  // Without a digest, the record that lists only this node is as long as a digest.
  await run(reader, create("/abc", { flags: 1 }), CLOSE);
  await run(early, CLOSE);
  await run(late, CLOSE);
  await run(await connect(), read("exists", "/"), CLOSE);
  return main;
}

async function describe(client, name, nodes = {}) {
  const ask = async ({ op, record }) => (await client.request(op, record)).body;
  const body = await ask(read("getData", name));
  const data = body.binary() ?? null;
  const [czxid, mzxid, ctime, mtime] = [body.long(), body.long(), body.long(), body.long()];
  const [version, cversion, aversion, owner] = [body.int(), body.int(), body.int(), hex(readSessionId(body))];
  const [, numChildren, pzxid] = [body.int(), body.int(), body.long()];
  const acl = readAcl(await ask(operation(6, (out) => out.text(name))));
  nodes[name] = { data, acl, czxid, mzxid, pzxid, ctime, mtime, version, cversion, aversion, owner, numChildren };
  for (const child of (await ask(read("getChildren2", name))).vector((item) => item.text())) {
    await describe(client, path.posix.join(name, child), nodes);
  }
  return nodes;
}

async function record([apache, ...settings]) {
  const ensemble = new Ensemble({ apache, size: 1 });
  const dataDir = ensemble.dataDir(1);
  const lines = [
    "snapCount=20",
    "preAllocSize=4",
    "maxSessionTimeout=120000",
    "extendedTypesEnabled=true",
    ...settings,
  ];
  const members = settings.includes("standaloneEnabled=false") ? [1] : [];
  ensemble.configure(
    1,
    members,
    lines.map((line) => line.replace("DATA", dataDir)),
  );
  ensemble.launch(1, JVM);
  const options = { host: ensemble.host, timeoutMs: 120_000 };
  const connect = () => RawClient.connect({ after() {} }, ensemble.port(1), options);
  try {
    await until("the server serves", async () => (await ensemble.word(1, "srvr")).includes("Mode"));
    const main = await write(connect, apache === "3.4");
    const nodes = await describe(main, "/");
    const zxid = Number(/Zxid: (\w+)/.exec(await ensemble.word(1, "srvr"))[1]);
    await ensemble.kill(1);
    const names = fs.readdirSync(dataDir, { recursive: true }).filter((name) => name.includes("version-2/"));
    const files = Object.fromEntries(names.map((name) => [name, fs.readFileSync(path.join(dataDir, name), "latin1")]));
    return { files, nodes, zxid, sessions: { [hex(main.session)]: main.password } };
  } finally {
    await ensemble.stop();
  }
}

const servers = {};
for (const [name, server] of Object.entries(SERVERS)) servers[name] = await record(server);
fs.writeFileSync(new URL("zookeeper-files.json.gz", import.meta.url), gzipSync(JSON.stringify(servers), { level: 9 }));
