/**
 * Runs etcdctl and `quorate` against a cluster whose certificates were made with the commands in
 * docs/operating/certificates.md.
 */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { NAMES, type NodeName, withCluster } from "@quorate/testkit/cluster";
import { COMMAND, quorate } from "@quorate/testkit/node-process";
import { Etcdctl } from "@quorate/testkit/peers/etcdctl";
import { until } from "@quorate/testkit/wait";

import { exampleOf } from "../package/documented-code.ts";

/** Runs the first code block of a section of the page in `directory`, adapted to nodes on this machine. */
function follow(heading: string, directory: string, host: string): void {
  const commands = exampleOf(heading, "docs/operating/certificates.md");
  const command = `quorate() { "${process.execPath}" "${COMMAND}" "$@"; }`;
  const script = `${command}\n${commands.replaceAll(/10\.0\.0\.\d/g, host)}`;
  const made = spawnSync("bash", ["-euc", script], { cwd: directory, encoding: "utf8" });
  assert.equal(made.status, 0, made.stderr);
}

test("etcdctl works with the certificates of docs/operating/certificates.md while a node is killed and restarted", () =>
  withCluster({ tls: true }, async (cluster) => {
    const { security } = cluster;
    assert.ok(security, "the cluster has certificates");
    const [host = ""] = cluster.etcd("n1").split(":");
    for (const heading of ["Make them", "Add a node or a client", "Renew them", "Revoke them"]) {
      follow(heading, cluster.directory, host);
    }
    const file = (name: string): string => path.join(cluster.directory, "certs", name);
    const renewal = await quorate("certs", "renew", "--dir", file(""));
    assert.match(renewal.stderr, /billing\/cert\.pem is revoked in .*nothing was changed/);
    const launch = (name: NodeName): void => {
      cluster.launch(name, {
        "--cert-file": file(`${name}/cert.pem`),
        "--key-file": file(`${name}/key.pem`),
        "--trusted-ca-file": file(`${name}/ca.pem`),
        "--client-crl-file": file("authority/revoked.pem"),
        "--peer-cert-file": file(`${name}/cert.pem`),
        "--peer-key-file": file(`${name}/key.pem`),
        "--peer-trusted-ca-file": file(`${name}/ca.pem`),
        "--peer-crl-file": file("authority/revoked.pem"),
      });
    };
    const trust = ["--cacert", file("operator/ca.pem")];
    const flagsOf = (name: string): readonly string[] => {
      return [...trust, "--cert", file(`${name}/cert.pem`), "--key", file(`${name}/key.pem`)];
    };
    const flags = flagsOf("ann");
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
    const none = new Etcdctl(`https://${cluster.etcd("n1")}`).with(trust);
    assert.notEqual((await none.try(["get", "greeting"])).status, 0, "shows no certificate");
    const revoked = new Etcdctl(`https://${cluster.etcd("n1")}`).with(flagsOf("billing"));
    assert.notEqual((await revoked.try(["get", "greeting"])).status, 0, "was revoked");
    const plain = new Etcdctl(cluster.etcd("n1"));
    assert.notEqual((await plain.try(["get", "greeting"])).status, 0, "sends plain text");
    const log = fs.readFileSync(path.join(cluster.directory, "n1.log"), "utf8");
    assert.match(log, /"msg":"it does not accept this end's certificate"/);
    assert.match(log, /"msg":"it must present a certificate, but has none"/);
    assert.match(log, /"msg":"it does not use TLS"/);
    assert.match(log, /"msg":"[^"]*revoked/);
  }));
