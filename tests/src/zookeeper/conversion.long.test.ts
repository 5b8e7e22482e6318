/** Servers whose ZooKeeper files end at different transactions agree on one tree, from any majority of them. */

import assert from "node:assert/strict";
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { text } from "node:stream/consumers";
import { test, type TestContext } from "node:test";
import tls from "node:tls";

import { Authority } from "@quorate/testkit/authority";
import { until } from "@quorate/testkit/wait";
import { Ensemble } from "@quorate/testkit/zookeeper-ensemble";

import { read, sync } from "../../../services/zookeeper/dist/client/requests.js";
import {
  convert,
  fetchLaterTree,
  placeOf,
  queryInitialStates,
  readZooConfig,
} from "../../../services/zookeeper/dist/index.js";
import { RawClient } from "../../../services/zookeeper/dist/gateway/server.fixture.js";
import { filesUpTo, REAL_SERVERS, writeFiles } from "../../../services/zookeeper/dist/migration/files.fixture.js";

const SERVER = REAL_SERVERS["3.4"]!;
/** In these files, the data of `/app` becomes `version N` at this zxid plus 2 N. */
const FIRST_VERSION = 19;
const LOGIN = "org.apache.zookeeper.server.auth.DigestLoginModule required";

/** @param versions - For each server, the last version of `/app` that it has logged. */
function prepare(t: TestContext, versions: readonly number[], settings: (ensemble: Ensemble) => string[] = () => []) {
  const ensemble = new Ensemble({ size: versions.length });
  t.after(() => ensemble.stop());
  const files = versions.map((version) => filesUpTo(SERVER, FIRST_VERSION + 2 * version));
  const lines = settings(ensemble);
  for (const id of ensemble.ids) {
    ensemble.configure(id, ensemble.ids, lines);
    writeFiles(ensemble.dataDir(id), files[id - 1]!);
  }
  return {
    ensemble,
    logs: (id: number, line: RegExp) => until(`server ${id} logs ${line.source}`, () => line.test(ensemble.log(id))),
    /** Waits until the servers serve, and checks their trees and that their original files are as they were. */
    assertVersion: async (version: number, ...ids: readonly number[]): Promise<void> => {
      for (const id of ids) {
        const found = await until(`server ${id} serves`, () => contentAt(t, ensemble, id));
        assert.deepEqual(found, [`version ${version}`, "large ".repeat(12_000), 0], `server ${id}`);
        for (const [name, content] of Object.entries(files[id - 1]!)) {
          assert.equal(readFileSync(path.join(ensemble.dataDir(id), name), "latin1"), content);
        }
      }
    },
  };
}

/** The data of `/app` and of a node that is kept on disk, and the error code for an ephemeral node. */
async function contentAt(t: TestContext, ensemble: Ensemble, id: number): Promise<readonly unknown[]> {
  const client = await RawClient.connect(t, ensemble.port(id), { host: ensemble.host });
  const replies = [];
  for (const { op, record } of [sync("/"), read("getData", "/app"), read("getData", "/large"), read("exists", "/e")]) {
    replies.push(await client.request(op, record));
  }
  return [replies[1]!.body.binary(), replies[2]!.body.binary(), replies[3]!.code];
}

test("two of three servers found the ensemble on the newer of their trees, and a third that is ahead of both adopts it", async (t) => {
  const { ensemble, assertVersion } = prepare(t, [1, 2, 3]);
  for (const id of [1, 2]) ensemble.launch(id);
  await assertVersion(2, 1, 2);
  assert.ok(!readdirSync(ensemble.dataDir(1)).some((name) => name.startsWith("quorate.old")));
  ensemble.launch(3);
  await assertVersion(2, 3);
});

test("a fetched tree survives a restart and the loss of its source, and serves once a majority of five servers runs", async (t) => {
  const { ensemble, logs, assertVersion } = prepare(t, [1, 4, 2, 3, 0]);
  for (const id of [1, 2]) ensemble.launch(id);
  await logs(1, /this server has copied it/);
  assert.match(await until("server 2 answers", () => ensemble.word(2, "srvr")), /not currently serving/);
  await ensemble.killAll();
  for (const id of [1, 3, 4]) ensemble.launch(id);
  await assertVersion(4, 1, 3, 4);
  for (const id of [2, 5]) ensemble.launch(id);
  await assertVersion(4, 2, 5);
});

test("if the server with the latest files dies before it is asked, the others choose among themselves", async (t) => {
  const { ensemble, logs, assertVersion } = prepare(t, [3, 2, 1]);
  ensemble.launch(1);
  await logs(1, /1 serves/);
  await ensemble.kill(1);
  for (const id of [2, 3]) ensemble.launch(id);
  await assertVersion(2, 2, 3);
  ensemble.launch(1);
  await assertVersion(2, 1);
});

test("a server that may have voted keeps its tree, although another one has later files", async (t) => {
  const { ensemble, logs, assertVersion } = prepare(t, [1, 1, 2]);
  for (const id of [1, 2]) ensemble.launch(id);
  await assertVersion(1, 1, 2);
  await ensemble.killAll();
  // Put server 1 back to the moment when it had acknowledged the leader's first entry, but not yet saved its placement.
  for (const name of ["quorate/cluster.json", "quorate.replaced"]) rmSync(path.join(ensemble.dataDir(1), name));
  ensemble.launch(3);
  await logs(3, /3 serves/);
  const config = readZooConfig(ensemble.file(1));
  const place = placeOf(config, "quorate");
  await convert(config, place, assert.fail);
  await until("server 3 reports its state", async () =>
    (await queryInitialStates(config, place)).some(({ id, state }) => id === 3 && state),
  );
  assert.equal(await fetchLaterTree(config, place, t.signal), undefined);
  for (const id of [1, 2]) ensemble.launch(id);
  await assertVersion(1, 1, 2, 3);
});

test("with certificates and passwords, only a server with both gets the converted tree", async (t) => {
  const { ensemble, logs, assertVersion } = prepare(t, [2, 1, 0], ({ directory, host }) => {
    const authority = new Authority("authority");
    const { key, cert } = authority.issue({ names: [host] });
    const jaas = `QuorumServer { ${LOGIN} user_zk="a"; }; QuorumLearner { ${LOGIN} username="zk" password="a"; };`;
    const files = { "own.pem": key + cert, "ca.pem": authority.pem, jaas };
    for (const [name, content] of Object.entries(files)) writeFileSync(path.join(directory, name), content);
    return [
      "sslQuorum=true",
      `ssl.quorum.keyStore.location=${directory}/own.pem`,
      `ssl.quorum.trustStore.location=${directory}/ca.pem`,
      "quorum.auth.enableSasl=true",
      `java.security.auth.login.config=${directory}/jaas`,
    ];
  });
  ensemble.launch(1);
  await logs(1, /1 serves/);
  const socket = tls.connect({ ...readZooConfig(ensemble.file(3)).quorumTls, host: ensemble.host, port: 3881 });
  socket.write("POST /zookeeper/converted HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
  assert.match(await text(socket), /403.*password/s);
  ensemble.launch(2);
  await assertVersion(2, 1, 2);
});

test("an ensemble that begins without a server's ZooKeeper data never discards that data silently", async (t) => {
  const { ensemble, logs } = prepare(t, [1, 1, 1]);
  for (const id of [2, 3]) rmSync(path.join(ensemble.dataDir(id), "version-2"), { recursive: true });
  ensemble.launch(1);
  await logs(1, /1 serves/);
  for (const id of [2, 3]) ensemble.launch(id);
  for (const id of [2, 3]) await logs(id, /only one of the two was restored[^]*belongs to no cluster yet/);
  assert.doesNotMatch(ensemble.log(2) + ensemble.log(3), /has founded/);
  await ensemble.kill(1);
  await until("the others serve", async () => /Mode: /.test(await ensemble.word(2, "srvr")));
  ensemble.launch(1);
  await logs(1, /the other servers began without it/);
});
