/** Key stores in PKCS #12, as `openssl` writes them, at ZooKeeper's ports for clients and for other servers. */

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { text } from "node:stream/consumers";
import { test, type TestContext } from "node:test";
import tls from "node:tls";

import { Authority } from "@quorate/testkit/authority";
import { inProperties } from "@quorate/testkit/platform";
import { run } from "@quorate/testkit/programs";

import { mutualTls } from "../../../runtime/host/dist/index.js";
import { Port } from "../../../runtime/net/dist/index.js";
import { readZooConfig, type ZooConfig } from "../../../services/zookeeper/dist/compat/zoo-config.js";

const HOST = "127.0.0.1";
/** Two certificate authorities. `own` goes into the server's key store, and `trusted` into its trust store. */
const [own, trusted] = [new Authority("own"), new Authority("trusted")];
const stranger = { ...own.issue({ names: [HOST] }), ca: own.pem };
const member = { ...trusted.issue({ names: [HOST] }), ca: own.pem };

/**
 * Writes a PKCS #12 key store and the configuration that uses it.
 *
 * @param flags - Extra flags for `openssl pkcs12 -export`.
 */
async function configure(t: TestContext, flags: readonly string[] = [], password = "sécret"): Promise<ZooConfig> {
  const directory = mkdtempSync(path.join(tmpdir(), "quorate-key-stores-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const { key, cert } = own.issue({ names: [HOST] });
  writeFileSync(path.join(directory, "keys.pem"), key + cert + own.pem);
  writeFileSync(path.join(directory, "trust.pem"), trusted.pem);
  writeFileSync(path.join(directory, "password"), password);
  const files = ["-in", `${directory}/keys.pem`, "-out", `${directory}/keys.p12`, "-passout", "pass:sécret"];
  const { status, stderr } = await run("openssl", ["pkcs12", "-export", ...files, ...flags]);
  assert.equal(status, 0, stderr);
  const stores = ["ssl", "ssl.quorum"].flatMap((prefix) => [
    `${prefix}.keyStore.location=${inProperties(directory)}/keys.p12`,
    `${prefix}.keyStore.passwordPath=${inProperties(directory)}/password`,
    `${prefix}.trustStore.location=${inProperties(directory)}/trust.pem`,
  ]);
  const lines = [`dataDir=${inProperties(directory)}`, "secureClientPort=2281", "sslQuorum=true", ...stores];
  writeFileSync(path.join(directory, "zoo.cfg"), lines.join("\n"));
  return readZooConfig(path.join(directory, "zoo.cfg"));
}

async function listen(t: TestContext, options: tls.TlsOptions): Promise<number> {
  const port = new Port({ tls: options, onConnection: ({ socket }) => socket.end("accepted") });
  t.after(() => port.close());
  return (await port.listen({ host: HOST, port: 0 })).port;
}

async function connects(port: number, options: tls.ConnectionOptions): Promise<boolean> {
  return (await text(tls.connect({ ...options, host: HOST, port })).catch(() => "")) === "accepted";
}

test("the port for clients does not trust the CA in its key store", async (t) => {
  const port = await listen(t, (await configure(t)).clientTls!);
  assert.deepEqual([await connects(port, member), await connects(port, stranger)], [true, false]);
});

test("a port for servers does not trust the CA in its key store", async (t) => {
  const port = await listen(t, mutualTls((await configure(t)).quorumTls!));
  assert.deepEqual([await connects(port, member), await connects(port, stranger)], [true, false]);
});

test("a server that connects does not trust the CA in its key store", async (t) => {
  const quorum = (await configure(t)).quorumTls!;
  assert.equal(await connects(await listen(t, member), quorum), true);
  assert.equal(await connects(await listen(t, stranger), quorum), false);
});

test("the chain is read with each cipher, and without encryption", async (t) => {
  for (const cipher of ["AES-128-CBC", "AES-192-CBC", "AES-256-CBC", "PBE-SHA1-3DES", "NONE"]) {
    const { cert } = (await configure(t, ["-certpbe", cipher, "-keypbe", cipher])).clientTls!;
    assert.ok(typeof cert === "string" && cert !== own.pem && cert.endsWith(own.pem), cipher);
  }
});

test("the chain is read from a store of OpenSSL 1, which has RC2", async (t) => {
  assert.ok(String((await configure(t, ["-legacy"])).clientTls!.cert).endsWith(own.pem));
});

test("a wrong password is rejected with the remedy", async (t) => {
  for (const flags of [[], ["-legacy"]]) {
    await assert.rejects(configure(t, flags, "wrong"), {
      name: "ZooConfigError",
      message: /the right ssl\.quorum\.keyStore\.password/,
    });
  }
});
