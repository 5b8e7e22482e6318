/** The rights of clients at the ports of running nodes, and certificates that are renewed without a restart. */

import assert from "node:assert/strict";
import fs from "node:fs";
import http from "node:http";
import os from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { operatorHeaders } from "@quorate/http";
import type { Identity } from "@quorate/testkit/authority";
import { type Cluster, withCluster } from "@quorate/testkit/cluster";
import { NodeProcess, quorate } from "@quorate/testkit/node-process";
import { CLUSTER_NAME, type Security } from "@quorate/testkit/security";
import { until } from "@quorate/testkit/wait";
import type { Etcd3 } from "etcd3";

import { connectSecurely } from "../etcd/client.ts";

function securityOf({ security }: Cluster): Security {
  assert.ok(security, "the cluster has certificates");
  return security;
}

function clientOf(cluster: Cluster, { cert, key }: Identity): Etcd3 {
  const { rootCertificate } = securityOf(cluster).credentials;
  const identity = { certChain: Buffer.from(cert), privateKey: Buffer.from(key) };
  return connectSecurely(cluster.etcd("n1"), { rootCertificate, ...identity });
}

test("clients read and write, and only operators change the members, on every port", () =>
  withCluster({ tls: true }, async (cluster) => {
    const security = securityOf(cluster);
    const app = security.authority.issue({ names: ["app"] });
    const client = clientOf(cluster, app);
    const operator = connectSecurely(cluster.etcd("n1"), security.credentials);
    const add = (by: Etcd3): Promise<unknown> => {
      return by.cluster.memberAdd({ peerURLs: [`http://${cluster.host}:9999`] });
    };
    try {
      await client.put("key").value("value");
      assert.equal(await client.get("key").string(), "value");
      await assert.rejects(add(client), /permission denied: only with a certificate for DNS:operator/);
      await assert.rejects(client.maintenance.moveLeader({ targetID: "1" }), /permission denied/);
      const flags = ["--cacert", security.write(security.authority.pem)];
      const shown = ["--cert", security.write(app.cert), "--key", security.write(app.key)];
      const endpoints = cluster.endpointsFor("members");
      const refused = await quorate("members", "remove", "n3", ...endpoints, ...flags, ...shown);
      assert.equal(refused.status, 1);
      assert.match(refused.stderr, /only with a certificate for DNS:operator/);
      await until("an operator adds a member", async () => {
        await add(operator);
        return true;
      });
    } finally {
      client.close();
      operator.close();
    }
  }));

test("a client on the node's machine, such as a proxy, is an operator only with the token, on any port", () =>
  withCluster({}, async (cluster) => {
    const ask = async (url: string, body: object, token: object = {}): Promise<string> => {
      const headers = { "content-type": "application/json", ...token };
      return (await fetch(url, { method: "POST", body: JSON.stringify(body), headers })).text();
    };
    const http = `http://${cluster.http("n1")}/members/remove`;
    const etcd = `http://${cluster.etcd("n1")}/v3/cluster/member/remove`;
    for (const [url, body, answer] of [
      [http, { name: "n9" }, /n9 is not a member/],
      [etcd, { ID: "5" }, /member not found/],
    ] as const) {
      const token = operatorHeaders(cluster.http("n1"));
      await until("an operator gets an answer", async () => answer.test(await ask(url, body, token)));
      assert.match(await ask(url, body), /only with the operator token/);
    }
  }));

test("a node takes the place of a member that was added for its address, with its own certificate", () =>
  withCluster({ tls: true }, async (cluster) => {
    const operator = connectSecurely(cluster.etcd("n1"), securityOf(cluster).credentials);
    const peerURLs = [`https://${cluster.peer("n4")}`];
    await until("an operator adds a member", async () => {
      // Check the member list first, because an earlier attempt may have succeeded although its response was lost.
      const { members } = await operator.cluster.memberList({});
      if (members.length > 3) return true;
      await operator.cluster.memberAdd({ peerURLs });
      return true;
    });
    operator.close();
    cluster.launchAdded("n4", cluster.peer("n2"));
    await cluster.takesPart("n4", "voters");
  }));

test("SIGHUP renews certificates and ends the connections of revoked ones, without a restart", () =>
  withCluster({ tls: true }, async (cluster) => {
    const security = securityOf(cluster);
    const { authority } = security;
    const [first, second] = [1, 2].map(() => authority.issue({ names: ["n1", cluster.host, CLUSTER_NAME] }));
    const files = {
      "--cert-file": security.write(first!.cert),
      "--key-file": security.write(first!.key),
      "--client-crl-file": security.write(authority.revocationList()),
    };
    await cluster.process("n1").killed();
    const node = cluster.launch("n1", files);
    await cluster.serving("n1");
    const app = authority.issue({ names: ["app"] });
    const [client, operator] = [app, authority.issue({ names: ["operator"] })].map((identity) => {
      return clientOf(cluster, identity);
    });
    const read = (by: Etcd3 | undefined): Promise<unknown> => by!.get("key").string();
    try {
      await read(client);
      // Reloading a damaged revocation list must not change who has access.
      fs.writeFileSync(files["--client-crl-file"], "nothing");
      node.signal("SIGHUP");
      await until("the node complains", () => /were not renewed/.test(node.errorLines.join()));
      await read(client);

      fs.writeFileSync(files["--client-crl-file"], authority.revocationList(app.cert));
      fs.writeFileSync(files["--cert-file"], second!.cert);
      fs.writeFileSync(files["--key-file"], second!.key);
      node.signal("SIGHUP");
      await until("the revoked client is refused", () =>
        read(client).then(
          () => false,
          () => true,
        ),
      );
      await until("others are served", async () => {
        await read(operator);
        return true;
      });
      assert.ok(!node.isEnded);
      const log = fs.readFileSync(path.join(cluster.directory, "n1.log"), "utf8");
      assert.match(log, /its certificate was revoked/);
    } finally {
      client?.close();
      operator?.close();
    }
  }));

/** An address of this machine that other machines can reach. */
function openAddress(): string | undefined {
  const all = Object.values(os.networkInterfaces()).flatMap((each) => each ?? []);
  return all.find(({ internal, family }) => !internal && family === "IPv4")?.address;
}

/**
 * Sends a POST request for a membership change as a browser would from a page at `host`, and returns the HTTP status.
 */
function changeFrom(address: string, host: string): Promise<number | undefined> {
  const headers = { host, origin: `http://${host}`, "content-type": "application/json", ...operatorHeaders(address) };
  return new Promise((resolve, reject) => {
    const url = `http://${address}/members/remove`;
    const request = http.request(url, { method: "POST", headers, agent: false }, (response) => {
      resolve(response.resume().statusCode);
    });
    request.on("error", reject).end('{"name":"n9"}');
  });
}

test("a node without access control warns at its start, and rejects web pages of other origins", async (t: TestContext) => {
  const host = openAddress();
  if (host === undefined) return t.skip("this machine has only loopback addresses");
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-open-"));
  t.after(() => fs.rmSync(directory, { recursive: true }));
  const log = path.join(directory, "log");
  const flags = ["--name", "n1", "--data-dir", path.join(directory, "n1"), "--host", host];
  const ports = ["--port-base", "0", "--services", "etcd"];
  const open = ["--insecure", "--host-names", "node.example"];
  const node = new NodeProcess({ arguments: [...flags, ...ports, ...open], log });
  try {
    const address = await node.serves("http");
    const text = fs.readFileSync(log, "utf8");
    assert.match(text, new RegExp(`every host that reaches ${host} can read and write all data`));
    assert.match(text, /the operator token are readable in the network/);
    assert.equal(await changeFrom(address, "evil.example"), 403);
    assert.notEqual(await changeFrom(address, "node.example:80"), 403);
    assert.notEqual(await changeFrom(address, address), 403);
  } finally {
    await node.killed();
  }
});
