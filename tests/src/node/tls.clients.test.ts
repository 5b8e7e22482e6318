/**
 * Runs etcdctl and `quorate` against a cluster whose certificates were made with the commands in
 * docs/operating/certificates.md.
 */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { type Cluster, NAMES, type NodeName, withCluster } from "@quorate/testkit/cluster";
import { quorate } from "@quorate/testkit/node-process";
import { Etcdctl } from "@quorate/testkit/peers/etcdctl";
import { until } from "@quorate/testkit/wait";

/**
 * Runs the certificate commands from the documentation, adapted to nodes on this machine. Returns the directory with
 * the files.
 */
function createDocumentedCertificates(cluster: Cluster): string {
  const page = fs.readFileSync(
    new URL("../../../docs/operating/certificates.md", import.meta.url),
    "utf8",
  );
  const [, commands = ""] = /## Make them.*?```sh\n(.*?)```/s.exec(page) ?? [];
  const directory = path.join(cluster.directory, "as-the-page-says");
  fs.mkdirSync(directory);
  const [host = ""] = cluster.etcd("n1").split(":");
  const script = commands.replaceAll(/10\.0\.0\.\d/g, host);
  const made = spawnSync("bash", ["-euc", script], { cwd: directory, encoding: "utf8" });
  assert.equal(made.status, 0, made.stderr);
  return directory;
}

test("etcdctl works with the certificates of docs/operating/certificates.md while a node is killed and restarted", () =>
  withCluster({ tls: true }, async (cluster) => {
    const { security } = cluster;
    assert.ok(security, "the cluster has certificates");
    const directory = createDocumentedCertificates(cluster);
    const file = (name: string): string => path.join(directory, name);
    const launch = (name: NodeName): void => {
      cluster.launch(name, {
        "--cert-file": file(`${name}.pem`),
        "--key-file": file(`${name}-key.pem`),
        "--trusted-ca-file": file("ca.pem"),
        "--peer-cert-file": file(`${name}.pem`),
        "--peer-key-file": file(`${name}-key.pem`),
        "--peer-trusted-ca-file": file("ca.pem"),
      });
    };
    const operator = ["--cacert", file("ca.pem"), "--cert", file("operator.pem")];
    const flags = [...operator, "--key", file("operator-key.pem")];
    const etcdctl = (...names: readonly NodeName[]): Etcdctl => {
      return new Etcdctl(...names.map((name) => `https://${cluster.etcd(name)}`)).with(flags);
    };
    await Promise.all(NAMES.map((name) => cluster.process(name).terminate()));
    for (const name of NAMES) launch(name);
    const all = etcdctl(...NAMES);
    await until("a write is acknowledged", async () => {
      return (await all.try(["put", "greeting", "hello"])).status === 0;
    });
    await cluster.process("n1").killed();
    await etcdctl("n2", "n3").do(["put", "greeting", "hello again"]);
    launch("n1");
    const back = etcdctl("n1");
    await until("the killed node serves again", async () => {
      return (await back.try(["get", "greeting"])).stdout === "greeting\nhello again\n";
    });
    const members = await back.do(["member", "list"]);
    for (const name of NAMES) assert.ok(members.includes(`https://${cluster.etcd(name)}`), members);
    const status = await quorate("status", ...cluster.endpointsFor("status"), ...flags);
    assert.match(status.stdout, /3 of 3 voters available/, status.stderr);

    const other = new Etcdctl(`https://${cluster.etcd("n1")}`).with(security.flags);
    assert.notEqual((await other.try(["get", "greeting"])).status, 0, "trusts another authority");
    const none = new Etcdctl(`https://${cluster.etcd("n1")}`).with(["--cacert", file("ca.pem")]);
    assert.notEqual((await none.try(["get", "greeting"])).status, 0, "shows no certificate");
    const plain = new Etcdctl(cluster.etcd("n1"));
    assert.notEqual((await plain.try(["get", "greeting"])).status, 0, "sends plain text");
    const log = fs.readFileSync(path.join(cluster.directory, "n1.log"), "utf8");
    assert.match(log, /"msg":"it does not accept this end's certificate"/);
    assert.match(log, /"msg":"it must present a certificate, but has none"/);
    assert.match(log, /"msg":"it does not use TLS"/);
  }));
