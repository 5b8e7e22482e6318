/** A ZooKeeper ensemble with `quorum.auth.enableSasl=true`, and the users of its servers in JAAS files. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { text } from "node:stream/consumers";
import { test, type TestContext } from "node:test";
import tls from "node:tls";

import { RawClient } from "../../../services/zookeeper/dist/gateway/server.fixture.js";
import { readZooConfig } from "../../../services/zookeeper/dist/compat/zoo-config.js";
import { create } from "../../../services/zookeeper/dist/state/requests.fixture.js";
import { Authority } from "@quorate/testkit/authority";
import { until } from "@quorate/testkit/wait";
import { Ensemble } from "@quorate/testkit/zookeeper-ensemble";

const SERVERS = [1, 2, 3];
const MODULE = "org.apache.zookeeper.server.auth.DigestLoginModule required";
const authority = new Authority("authority");

function prepare(t: TestContext): Ensemble {
  const ensemble = new Ensemble();
  t.after(() => ensemble.stop());
  return ensemble;
}

function launch(ensemble: Ensemble, id: number, password: string = "secret", more: readonly string[] = []): void {
  const jaas = path.join(ensemble.directory, `${id}.jaas`);
  writeFileSync(
    jaas,
    `QuorumServer { ${MODULE} user_zk="${password}"; };
    QuorumLearner { ${MODULE} username="zk" password="${password}"; };`,
  );
  ensemble.configure(id, SERVERS, ["quorum.auth.enableSasl=true", `java.security.auth.login.config=${jaas}`, ...more]);
  ensemble.launch(id);
}

/** Waits until a server has committed a write. */
async function writes(t: TestContext, ensemble: Ensemble, id: number): Promise<void> {
  let attempts = 0;
  await until(`server ${id} writes`, async () => {
    const client = await RawClient.connect(t, ensemble.port(id), { host: ensemble.host });
    const { op, record } = create(`/${id}-${attempts++}`);
    return (await client.request(op, record)).code === 0;
  });
}

async function logs(ensemble: Ensemble, id: number, line: RegExp): Promise<void> {
  await until(`server ${id} logs ${line.source}`, () => line.test(ensemble.log(id)));
}

test("servers with a login serve, survive the loss of the leader, and answer only each other", async (t) => {
  const ensemble = prepare(t);
  const { host } = ensemble;
  for (const id of SERVERS) launch(ensemble, id);
  await ensemble.serves();
  const leader = await ensemble.leader();
  await ensemble.kill(leader);
  const survivor = (leader % 3) + 1;
  await writes(t, ensemble, survivor);
  await logs(ensemble, survivor, /servers without a login are rejected/);

  const valid = readZooConfig(path.join(ensemble.directory, "1.cfg")).quorumTls!;
  const election = 3880 + survivor;
  const member = tls.connect({ ...valid, host, port: election });
  member.write("GET /status HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
  assert.match(await text(member), /founders/);
  await assert.rejects(fetch(`http://${host}:${election}/status`));

  const certified = { ...authority.issue({ names: [host] }), rejectUnauthorized: false };
  const strangers: readonly tls.ConnectionOptions[] = [
    certified,
    { ...certified, maxVersion: "TLSv1.2", ciphers: "ALL:@SECLEVEL=0" },
    { ...valid, pskCallback: () => ({ identity: "zk", psk: Buffer.alloc(32) }) },
    { ...valid, pskCallback: () => ({ ...valid.pskCallback!(null)!, identity: "other" }) },
  ];
  for (const port of [election, 2880 + survivor]) {
    for (const stranger of strangers) {
      const socket = tls.connect({ ...stranger, host, port });
      t.after(() => socket.destroy());
      await assert.rejects(once(socket, "secureConnect"), { code: /^ERR_SSL_.*ALERT/ });
    }
  }
});

test("a server with a wrong password is rejected in both directions", async (t) => {
  const ensemble = prepare(t);
  for (const id of SERVERS) launch(ensemble, id, id === 3 ? "wrong" : "secret");
  await writes(t, ensemble, 1);
  for (const id of [1, 3]) {
    await logs(ensemble, id, /cannot communicate .* does not accept this end's password/);
    await logs(ensemble, id, /its password is wrong/);
  }
  assert.match(await ensemble.word(3, "srvr"), /not currently serving/);
});

test("a server that uses a password completes no handshake with a port that only has a certificate", async (t) => {
  const ensemble = prepare(t);
  const { host } = ensemble;
  const failed = new Map<number, unknown>();
  let handshakes = 0;
  for (const port of [2882, 3882]) {
    const options = { ...authority.issue({ names: [host] }), ciphers: "ALL:@SECLEVEL=0" };
    const impostor = tls.createServer(options, () => handshakes++);
    impostor.on("tlsClientError", (error: NodeJS.ErrnoException) => failed.set(port, error.code));
    t.after(() => impostor.close());
    await once(impostor.listen(port, host), "listening");
  }
  launch(ensemble, 1);
  await until("server 1 dials both ports", () => failed.size === 2);
  // The handshake fails for lack of a shared cipher, so it does not matter which authorities the server trusts.
  assert.deepEqual(new Set(failed.values()), new Set(["ERR_SSL_NO_SHARED_CIPHER"]));
  assert.equal(handshakes, 0);
});

test("with sslQuorum as well, a server needs both a trusted certificate and the password", async (t) => {
  const ensemble = prepare(t);
  const { host, directory } = ensemble;
  const certified = (name: string, issuer: Authority): readonly string[] => {
    const { key, cert } = issuer.issue({ names: [host] });
    writeFileSync(path.join(directory, `${name}.pem`), key + cert);
    writeFileSync(path.join(directory, "ca.pem"), authority.pem);
    return [
      "sslQuorum=true",
      `ssl.quorum.keyStore.location=${directory}/${name}.pem`,
      `ssl.quorum.trustStore.location=${directory}/ca.pem`,
    ];
  };
  const [trusted, untrusted] = [certified("own", authority), certified("other", new Authority("other"))];
  for (const id of SERVERS) launch(ensemble, id, id === 3 ? "wrong" : "secret", trusted);
  await writes(t, ensemble, 1);
  for (const id of [1, 3]) await logs(ensemble, id, /it has no valid login/);
  assert.match(await ensemble.word(3, "srvr"), /not currently serving/);
  const socket = tls.connect({ ...readZooConfig(ensemble.file(3)).quorumTls, host, port: 3881 });
  const query = "name=4&line=server.4%3Dhost:1:2";
  socket.write(`POST /zookeeper/announce?${query} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n`);
  assert.match(await text(socket), /403.*must be signed/s);

  await ensemble.kill(3);
  launch(ensemble, 3, "secret", untrusted);
  await logs(ensemble, 1, /not signed by a CA that is trusted/);
  await ensemble.kill(3);
  launch(ensemble, 3, "secret", trusted);
  await writes(t, ensemble, 3);
});
