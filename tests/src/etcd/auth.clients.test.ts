/** Clients with a user's password, and tokens that a real etcd accepts. */

import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { type Cluster, NAMES, withCluster } from "@quorate/testkit/cluster";
import { COMMAND, quorate } from "@quorate/testkit/node-process";
import { withRealEtcd } from "@quorate/testkit/peers/etcd";
import { addUsers, Etcdctl } from "@quorate/testkit/peers/etcdctl";
import { Program, type Ran } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";
import { Etcd3 } from "etcd3";

function clientOf(cluster: Cluster, username: string, password: string): Etcd3 {
  const hosts = cluster.endpoints().map((endpoint) => `http://${endpoint}`);
  return new Etcd3({ hosts, auth: { username, password } });
}

test("npm etcd3 with a password works on, and watches, while each node is killed", () =>
  withCluster({}, async (cluster) => {
    await addUsers(new Etcdctl(cluster.etcd("n1")));
    const client = clientOf(cluster, "ann", "pw");
    const seen: string[] = [];
    try {
      const watcher = await client.watch().prefix("ann/").create();
      watcher.on("put", ({ key }) => seen.push(key.toString()));
      for (const name of NAMES) {
        await cluster.process(name).killed();
        await until(`a put without ${name}`, async () => {
          await client.put(`ann/${name}`).value("1");
          return true;
        });
        await cluster.start(name);
      }
      await until("all puts are seen", () => NAMES.every((n) => seen.includes(`ann/${n}`)));
      await assert.rejects(client.get("other").string(), /permission denied/);
      await assert.rejects(client.watch().key("other").create(), /permission denied/);
      await watcher.cancel();
    } finally {
      client.close();
    }
    const stranger = clientOf(cluster, "ann", "wrong");
    await assert.rejects(stranger.get("ann/n1").string(), /authentication failed/);
    stranger.close();
  }));

test("npm etcd3 lists roles and users while authentication is off", () =>
  withCluster({ names: ["n1"], services: "etcd" }, async (cluster) => {
    const client = new Etcd3({ hosts: `http://${cluster.etcd("n1")}` });
    try {
      assert.deepEqual([await client.getRoles(), await client.getUsers()], [[], []]);
      await client.role("team").create();
      const names = (await client.getRoles()).map(({ name }) => name);
      assert.deepEqual(names, ["team"]);
    } finally {
      client.close();
    }
  }));

test("quorate kv uses the password of a user", () =>
  withCluster({}, async (cluster) => {
    const kv = (...args: readonly string[]): Promise<Ran> => {
      return quorate("kv", ...args, ...cluster.endpointsFor("kv"));
    };
    assert.equal((await kv("put", "ann/1", "a", "--user", "ann:pw")).status, 0, "without users");
    await addUsers(new Etcdctl(cluster.etcd("n1")));
    assert.match((await kv("get", "ann/1")).stderr, /user name is empty: give --user/);
    const file = path.join(cluster.directory, "password");
    fs.writeFileSync(file, "pw\n");
    const asAnn = ["--user", "ann", "--password-file", file];
    const watching = ["watch", "ann/", "--prefix", "--rev", "1", ...asAnn];
    const watcher = new Program(process.execPath, [COMMAND, "kv", ...watching, ...cluster.endpointsFor("kv")]);
    assert.match((await kv("put", "ann/2", "b", ...asAnn)).stdout, /^OK/);
    await watcher.prints(/^put\tann\/2\tb$/m);
    await watcher.interrupt();
    assert.match((await kv("get", "other", ...asAnn)).stderr, /permission denied/);
    assert.match((await kv("get", "ann/1", "--user", "ann:no")).stderr, /authentication failed/);
    const { status, stderr } = await kv("get", "ann/1", "--user", "ann");
    assert.deepEqual([status, /needs a password/.test(stderr)], [2, true]);
  }));

test("a JSON web token is valid for an etcd with the same key, and the other way round", async () => {
  const { privateKey } = generateKeyPairSync("rsa", {
    modulusLength: 2048,
    publicKeyEncoding: { type: "spki", format: "pem" },
    privateKeyEncoding: { type: "pkcs8", format: "pem" },
  });
  const directory = fs.mkdtempSync("/tmp/quorate-jwt-");
  const file = path.join(directory, "key.pem");
  fs.writeFileSync(file, privateKey);
  const option = ["--auth-token", `jwt,sign-method=PS256,priv-key=${file}`];
  const post = async (endpoint: string, what: string, body: object, token = "") => {
    const headers = token === "" ? {} : { authorization: token };
    const init = { method: "POST", body: JSON.stringify(body), headers };
    const response = await fetch(`http://${endpoint}/v3/${what}`, init);
    return (await response.json()) as { readonly token?: string; readonly count?: string };
  };
  const key = Buffer.from("ann/1").toString("base64");
  try {
    await withCluster({ flags: option }, async (cluster) => {
      const ours = cluster.etcd("n2");
      await withRealEtcd(
        async (theirs) => {
          const tokens: string[] = [];
          for (const endpoint of [ours, theirs]) {
            await addUsers(new Etcdctl(endpoint));
            const login = { name: "ann", password: "pw" };
            const { token } = await post(endpoint, "auth/authenticate", login);
            tokens.push(token!);
            await post(endpoint, "kv/put", { key }, token);
          }
          for (const token of tokens) {
            for (const endpoint of [ours, theirs]) {
              assert.equal((await post(endpoint, "kv/range", { key }, token)).count, "1");
            }
          }
          const client = clientOf(cluster, "ann", "pw");
          assert.equal(await client.get("ann/1").string(), "");
          await new Etcdctl(ours).do(["role", "add", "other", "--user", "root:secret"]);
          // The exact wording matters, because clients recognize the error by it.
          await assert.rejects(client.get("ann/1").string(), /revision of auth store is old/);
          client.close();
        },
        { flags: option },
      );
    });
  } finally {
    fs.rmSync(directory, { recursive: true });
  }
});
