/**
 * Follows the migration guide: a ZooKeeper 3.9 ensemble with TLS and users moves to Quorate and back, with the same
 * files.
 */

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { COMMAND } from "@quorate/testkit/node-process";
import { run } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";
import { Ensemble, zookeeperClassPath } from "@quorate/testkit/zookeeper-ensemble";

import {
  create,
  EPHEMERAL,
  type Operation,
  operation,
  read,
  SEQUENTIAL,
  sync,
} from "../../../services/zookeeper/dist/client/requests.js";
import { RawClient, type Reply } from "../../../services/zookeeper/dist/gateway/server.fixture.js";

const SERVERS = [1, 2, 3];
const NO_AUTH = -102;
const PROTECTED = ["/x509", "/sasl", "/digest"];
/** Znode data that is large enough for Quorate to keep it on disk. */
const LARGE = "data".repeat(1000);
const STAT_INTS = 17;
const LOGIN = "org.apache.zookeeper.server.auth.DigestLoginModule required";
const QUICK_START = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"];

/**
 * Creates the key stores and trust stores. As in ZooKeeper's manual, the certificates are self-signed. The quorum uses
 * the second certificate, which names no host.
 */
async function createStores({ directory, host }: Ensemble): Promise<void> {
  const keytool = async (store: string, ...flags: string[]): Promise<void> => {
    const file = ["-keystore", path.join(directory, store), "-storepass", "password"];
    const { status, stdout } = await run("keytool", [...QUICK_START.map((flag) => `-J${flag}`), ...flags, ...file]);
    assert.equal(status, 0, stdout);
  };
  for (const [store, type, subject] of [
    ["server.jks", "JKS", "CN=zookeeper"],
    ["client.p12", "PKCS12", String.raw`EMAILADDRESS=ann@example.org,CN=Ann,OU=a,OU=b,O=Example\, Inc.`],
  ] as const) {
    const certificate = ["-alias", store, "-file", path.join(directory, "certificate")];
    await keytool(
      store,
      "-genkeypair",
      "-alias",
      store,
      "-keyalg",
      "EC",
      "-keypass",
      "password",
      "-storetype",
      type,
      ...(type === "JKS" ? ["-ext", `san=ip:${host}`] : []),
      "-dname",
      subject,
    );
    await keytool(store, "-exportcert", ...certificate);
    // Write this trust store in the legacy format with RC2, as Java 8 does.
    await keytool("trust.p12", "-J-Dkeystore.pkcs12.legacy", "-importcert", "-noprompt", ...certificate);
    await keytool("trust.jks", "-importcert", "-noprompt", "-storetype", "JKS", ...certificate);
  }
}

function stores(prefix: string, directory: string, key: string, trust: string): string[] {
  return Object.entries({ keyStore: key, trustStore: trust }).flatMap(([store, file]) => [
    `${prefix}.${store}.location=${directory}/${file}`,
    `${prefix}.${store}.password=password`,
  ]);
}

async function prepare(t: TestContext): Promise<Ensemble> {
  const ensemble = new Ensemble({ apache: "3.9" });
  t.after(() => ensemble.stop());
  const { directory, host } = ensemble;
  await createStores(ensemble);
  writeFileSync(
    path.join(directory, "jaas"),
    `Server { ${LOGIN} user_bob="secret"; }; Client { ${LOGIN} username="bob" password="secret"; };`,
  );
  for (const id of SERVERS) {
    ensemble.configure(id, SERVERS, [
      `dataLogDir=${directory}/${id}-log`,
      "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
      "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
      `secureClientPort=${2280 + id}`,
      `secureClientPortAddress=${host}`,
      "sslQuorum=true",
      "ssl.quorum.hostnameVerification=false",
      // ZooKeeper 3.9.6 has no passwords over SASL in its default FIPS mode.
      "fips-mode=false",
      "ssl.ciphersuites=TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_AES_128_GCM_SHA256",
      // Give each server a different `snapCount`, so that they write their snapshots at different times.
      `snapCount=${4 * id}`,
      ...stores("ssl", directory, "server.jks", "trust.p12"),
      ...stores("ssl.quorum", directory, "client.p12", "trust.jks"),
    ]);
  }
  return ensemble;
}

async function startAll(ensemble: Ensemble): Promise<void> {
  const flags = [
    ...QUICK_START,
    `-Djava.security.auth.login.config=${ensemble.directory}/jaas`,
    "-Dzookeeper.DigestAuthenticationProvider.digestAlg=SHA-256",
  ];
  await ensemble.launchAll(flags);
}

/** Runs commands of `zkCli.sh` over TLS. Resolves to its output. */
async function shell({ directory, host }: Ensemble, usesSasl: boolean, ...commands: string[]): Promise<string> {
  const properties = [
    "clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty",
    "client.secure=true",
    "fips-mode=false",
    ...stores("ssl", directory, "client.p12", "trust.jks"),
  ].map((property) => `-Dzookeeper.${property}`);
  if (usesSasl) properties.push(`-Djava.security.auth.login.config=${directory}/jaas`);
  const main = ["-cp", zookeeperClassPath(), "org.apache.zookeeper.ZooKeeperMain"];
  const server = ["-server", `${host}:2281`];
  const { stdout, stderr } = await run(
    "java",
    [...QUICK_START, ...properties, ...main, ...server],
    // Send two throwaway commands first. On a busy machine the first handshake can time out, which fails the first
    // command.
    `ls /\nls /\n${commands.join("\n")}\nquit\n`,
  );
  return stdout + stderr;
}

function connect(t: TestContext, ensemble: Ensemble, id: number): Promise<RawClient> {
  return until(`server ${id} accepts a client`, () => RawClient.connect(t, ensemble.port(id), { host: ensemble.host }));
}

function ask(client: RawClient, { op, record }: Operation): Promise<Reply> {
  return client.request(op, record);
}

/** The children and the Stat of `/queue`. */
async function queueAt(client: RawClient): Promise<unknown> {
  const { body } = await ask(client, read("getChildren2", "/queue"));
  const names = body.vector((item) => item.text()).toSorted();
  for (const name of names) {
    assert.equal((await ask(client, read("getData", `/queue/${name}`))).body.binary(), LARGE);
  }
  return [names, Array.from({ length: STAT_INTS }, () => body.int())];
}

/** Checks that only their owners read the protected nodes. Resolves to the queue at each server. */
async function inspect(t: TestContext, ensemble: Ensemble): Promise<readonly unknown[]> {
  const output = await shell(ensemble, true, "addauth digest carol:secret", ...PROTECTED.map((node) => `get ${node}`));
  assert.deepEqual(output.match(/^for-\w+/gm), ["for-ann", "for-bob", "for-carol"], output);
  const found: unknown[] = [];
  for (const id of SERVERS) {
    const client = await connect(t, ensemble, id);
    await ask(client, sync("/"));
    for (const node of PROTECTED) assert.equal((await ask(client, read("getData", node))).code, NO_AUTH);
    found.push(await queueAt(client));
  }
  return found;
}

/** Appends three entries to the queue. The last one is ephemeral. */
async function append(t: TestContext, ensemble: Ensemble, id: number): Promise<void> {
  const client = await connect(t, ensemble, id);
  for (const flags of [SEQUENTIAL, SEQUENTIAL, SEQUENTIAL | EPHEMERAL]) {
    assert.equal((await ask(client, create("/queue/entry-", { flags, data: LARGE }))).code, 0);
  }
  await ask(
    client,
    operation(-11, () => {}),
  );
}

test("an ensemble with TLS and users moves from ZooKeeper 3.9 to Quorate and back", async (t) => {
  const ensemble = await prepare(t);
  const files = SERVERS.map((id) => readFileSync(ensemble.file(id), "utf8"));
  await startAll(ensemble);
  const created = await shell(
    ensemble,
    false,
    "create /x509 for-ann auth::cdrwa",
    "create /sasl for-bob sasl:bob:cdrwa",
    "create /queue",
  );
  assert.match(created, /Created \/queue/);
  const carol = await connect(t, ensemble, 1);
  await ask(
    carol,
    operation(100, (out) => {
      out.int(0);
      for (const part of ["digest", "carol:secret"]) out.text(part);
    }),
  );
  await ask(carol, create("/digest", { data: "for-carol", acl: [{ permissions: 31, scheme: "auth", id: "" }] }));
  await append(t, ensemble, 2);
  // The server that stops first lacks the last writes.
  await ensemble.process(3).terminate();
  await until("the others continue", () => append(t, ensemble, 1).then(() => true));
  const before = await queueAt(await connect(t, ensemble, 1));
  for (const id of [1, 2]) await ensemble.process(id).terminate();

  ensemble.apache = undefined;
  await startAll(ensemble);
  assert.deepEqual(await inspect(t, ensemble), [before, before, before]);
  await append(t, ensemble, 3);
  const changed = await queueAt(await connect(t, ensemble, 3));
  assert.notDeepEqual(changed, before);
  await Promise.all(SERVERS.map((id) => ensemble.process(id).terminate()));

  for (const id of SERVERS) {
    const { status, stderr } = await run(process.execPath, [COMMAND, "zookeeper", "convert-back", ensemble.file(id)]);
    assert.equal(status, 0, stderr);
  }
  ensemble.apache = "3.9";
  await startAll(ensemble);
  assert.deepEqual(await inspect(t, ensemble), [changed, changed, changed]);
  await append(t, ensemble, 2);
  assert.deepEqual(
    SERVERS.map((id) => readFileSync(ensemble.file(id), "utf8")),
    files,
  );
});
