/** A ZooKeeper ensemble with `sslQuorum=true`, and certificates for the hosts of its servers. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { text } from "node:stream/consumers";
import { test, type TestContext } from "node:test";
import tls from "node:tls";

import { RawClient } from "../../../services/zookeeper/dist/gateway/server.fixture.js";
import { create } from "../../../services/zookeeper/dist/state/requests.fixture.js";
import { Authority, type Identity } from "@quorate/testkit/authority";
import { until } from "@quorate/testkit/wait";
import { Ensemble } from "@quorate/testkit/zookeeper-ensemble";

const RECONFIG = 16;
const FOUNDERS = [1, 2, 3];
const ANY_HOST = "ssl.quorum.hostnameVerification=false";
const authority = new Authority("authority");

/** Starts a server with this certificate, in an ensemble of the founders and itself. */
function launch(ensemble: Ensemble, id: number, { key, cert }: Identity, ...more: string[]): void {
  const keyStore = path.join(ensemble.directory, `${id}.pem`);
  const trustStore = path.join(ensemble.directory, `${id}-trust.pem`);
  writeFileSync(keyStore, key + cert);
  writeFileSync(trustStore, authority.pem);
  ensemble.configure(
    id,
    [...new Set([...FOUNDERS, id])],
    [
      "sslQuorum=true",
      "fips-mode=false",
      `ssl.quorum.keyStore.location=${keyStore}`,
      `ssl.quorum.trustStore.location=${trustStore}`,
      ...more,
    ],
  );
  ensemble.launch(id);
}

function prepare(t: TestContext): { readonly ensemble: Ensemble; readonly valid: Identity } {
  const ensemble = new Ensemble();
  t.after(() => ensemble.stop());
  return { ensemble, valid: authority.issue({ names: [ensemble.host] }) };
}

/** Waits until a server has committed a write. */
async function writes(t: TestContext, ensemble: Ensemble, id: number): Promise<void> {
  let attempts = 0;
  await until(`server ${id} writes`, async () => {
    const client = await RawClient.connect(t, ensemble.port(id), { host: ensemble.host });
    const { op, record } = create(`/${id}-${Date.now()}-${attempts++}`);
    return (await client.request(op, record)).code === 0;
  });
}

async function logs(ensemble: Ensemble, id: number, line: RegExp): Promise<void> {
  await until(`server ${id} logs ${line.source}`, () => line.test(ensemble.log(id)));
}

test("servers with sslQuorum serve, survive the loss of the leader, and add a server", async (t) => {
  const { ensemble, valid } = prepare(t);
  const { host } = ensemble;
  const settings = ["reconfigEnabled=true", "skipACL=yes"];
  for (const id of FOUNDERS) launch(ensemble, id, valid, ...settings);
  await ensemble.serves();
  const leader = await ensemble.leader();
  await ensemble.kill(leader);
  const survivor = (leader % 3) + 1;
  await writes(t, ensemble, survivor);

  launch(ensemble, 4, valid, ...settings);
  await logs(ensemble, 4, /waits until a reconfiguration adds it/);
  // Three of the four servers must answer at their election ports, so this succeeds only if the new server answers too.
  await until("the ensemble adds server 4", async () => {
    const client = await RawClient.connect(t, ensemble.port(survivor), { host });
    const { code } = await client.request(RECONFIG, (out) => {
      for (const list of [`server.4=${ensemble.member(4)}`, "", ""]) out.text(list);
      out.long(-1);
    });
    return code === 0;
  });
  await writes(t, ensemble, 4);

  const ask = (identity?: Identity): Promise<string> => {
    const socket = tls.connect({ host, port: 3884, ca: authority.pem, ...identity });
    socket.write("GET /status HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
    return text(socket).catch(() => "");
  };
  assert.match(await ask(valid), /founders/);
  assert.equal(await ask(), "");
  await assert.rejects(fetch(`http://${host}:3884/status`));
});

test("a certificate of another authority is rejected, also without hostnameVerification", async (t) => {
  const { ensemble, valid } = prepare(t);
  launch(ensemble, 1, valid, ANY_HOST);
  launch(ensemble, 2, authority.issue({ names: ["elsewhere.example"] }), ANY_HOST);
  launch(ensemble, 3, new Authority("other").issue({ names: [ensemble.host] }), ANY_HOST);
  await writes(t, ensemble, 2);
  await logs(ensemble, 1, /cannot communicate .* not signed by a CA that is trusted here/);
  await logs(ensemble, 3, /cannot communicate .* this end's certificate/);
  assert.match(await ensemble.word(3, "srvr"), /not currently serving/);
});

test("a certificate for another host is rejected in both directions", async (t) => {
  const { ensemble, valid } = prepare(t);
  launch(ensemble, 1, valid);
  // The certificate must name the server's host. Naming its member id ("3") is not enough.
  launch(ensemble, 3, authority.issue({ names: ["elsewhere.example", "3"] }));
  const reason = `its certificate is for DNS:elsewhere.example, DNS:3, not for ${ensemble.host}`;
  await logs(ensemble, 1, new RegExp(`cannot communicate .*: ${reason}`));
  for (const id of [1, 3]) await logs(ensemble, id, new RegExp(`3 is rejected: ${reason}`));
  // Server 3 stops once both others have rejected it, possibly before server 1 has connected to it.
  launch(ensemble, 2, valid);
  await writes(t, ensemble, 1);
  assert.doesNotMatch(await ensemble.word(3, "srvr").catch(() => ""), /Mode:/);
});

test("changed key stores take effect without a restart, at all ports", async (t) => {
  const { ensemble, valid } = prepare(t);
  const { host, directory } = ensemble;
  const store = path.join(directory, "1.pem");
  const forClients = ["client.portUnification=true", "ssl.clientAuth=none", `ssl.keyStore.location=${store}`];
  const reloading = ["sslQuorumReloadCertFiles=true", "client.certReload=true"];
  for (const id of [1, 2]) launch(ensemble, id, valid, ...forClients, ...reloading);
  await writes(t, ensemble, 1);
  const { key, cert } = authority.issue({ names: [host], commonName: "renewed" });
  writeFileSync(store, key + cert);
  for (const port of [2181, 2881, 3881]) {
    await until(`port ${port} has the new certificate`, async () => {
      const socket = tls.connect({ host, port, ca: authority.pem, ...valid });
      await once(socket, "secureConnect");
      const { subject } = socket.getPeerCertificate();
      socket.destroy();
      return subject.CN === "renewed";
    });
  }
  await writes(t, ensemble, 2);
});

test("the AdminServer has the certificates of the quorum, and can have commands disabled", async (t) => {
  const { ensemble, valid } = prepare(t);
  const admin = ["enableServer=true", "forceHttps=true", "needClientAuth=true", "snapshot.enabled=false"];
  launch(ensemble, 1, valid, ...admin.map((line) => `admin.${line}`));
  const ask = (command: string, identity?: Identity): Promise<string> => {
    const socket = tls.connect({ host: ensemble.host, port: 8080, ca: authority.pem, ...identity });
    socket.write(`GET /commands/${command} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n`);
    return text(socket).catch(() => "");
  };
  await until("the AdminServer answers", async () => (await ask("ruok", valid)).includes(" 200 "));
  assert.equal(await ask("ruok"), "");
  assert.match(await ask("snap", valid), /admin\.snapshot\.enabled is false/);
});
