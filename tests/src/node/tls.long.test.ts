/** A cluster in which all nodes and clients present certificates. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";
import tls from "node:tls";

import { Authority } from "@quorate/testkit/authority";
import { type Cluster, NAMES, type NodeName, withCluster } from "@quorate/testkit/cluster";
import { quorate } from "@quorate/testkit/node-process";
import type { Security } from "@quorate/testkit/security";
import { until } from "@quorate/testkit/wait";

import { connectSecurely } from "../etcd/client.ts";

/** One command that reads over HTTP, one that uses the client port, and one that changes something. */
const COMMANDS = [["status"], ["kv", "get", "key"], ["members", "remove", "n9"]] as const;

function securityOf({ security }: Cluster): Security {
  assert.ok(security, "the cluster has certificates");
  return security;
}

/** Runs a command with the certificate flags. */
async function operate(cluster: Cluster, ...words: readonly string[]): Promise<string> {
  return until(words.join(" "), async () => {
    const place = words.includes("--endpoints") ? [] : cluster.endpointsFor(words[0]!);
    const ran = await quorate(...words, ...place, ...securityOf(cluster).flags);
    // The command is retried while there is no leader. "Already has that role" means that an earlier attempt succeeded.
    if (ran.status === 0 || ran.stderr.includes("already has that role")) return ran.stdout || " ";
    throw new Error(ran.stderr + ran.stdout);
  });
}

/** Waits until a node has logged this message. */
function complains(cluster: Cluster, name: NodeName, words: string): Promise<unknown> {
  return until(`${name} complains: ${words}`, () => {
    return fs.readFileSync(path.join(cluster.directory, `${name}.log`), "utf8").includes(words);
  });
}

/** The serial number of the certificate at `host:port`. */
function serialAt(address: string, security: Security): Promise<string> {
  const { rootCertificate: ca, certChain: cert, privateKey: key } = security.credentials;
  return new Promise((resolve, reject) => {
    const [host, port] = address.split(":");
    const socket = tls.connect({ port: Number(port), host, ca, cert, key }, () => {
      resolve(socket.getPeerCertificate().serialNumber);
      socket.destroy();
    });
    socket.on("error", reject);
  });
}

test("under mutual TLS every command works with the same flags", () =>
  withCluster({ tls: true }, async (cluster) => {
    assert.match(await operate(cluster, "status"), /3 of 3 voters available, 1 more may fail/);
    await operate(cluster, "kv", "put", "key", "before");
    const moved = await operate(cluster, "consensus", "move", "etcd", "--to", "zab");
    assert.match(moved, /all members use zab/);
    assert.match(await operate(cluster, "consensus", "status"), /etcd +zab +2 .*n1, n2, n3/);

    // Clients must switch to another node when theirs is down.
    const leader = await cluster.leader();
    const [contact] = cluster.others(leader);
    await cluster.process(leader).killed();
    await operate(cluster, "kv", "put", "key", "after");
    const place = cluster.peer("n4");
    await operate(cluster, "members", "add", "n4", "--address", place, "--learner");
    cluster.launchAdded("n4", cluster.peer(contact!));
    await cluster.takesPart("n4", "learners");
    await operate(cluster, "members", "promote", "n4");
    await cluster.takesPart("n4", "voters");
    await cluster.start(leader);

    const there = ["--endpoints", cluster.http("n4")];
    await operate(cluster, "members", "update", "n4", "--address", place, ...there);
    await operate(cluster, "members", "remove", leader, ...there);
    await cluster.process(leader).ended();
    const list = await operate(cluster, "members", "list", ...there);
    const names = list.split("\n").flatMap((line) => /^(n\d) +yes .* voter /.exec(line)?.[1] ?? []);
    assert.deepEqual(names, [...cluster.others(leader), "n4"]);
    const got = await operate(cluster, "kv", "get", "key", "--endpoints", cluster.etcd("n4"));
    assert.equal(got, "after\n");
  }));

test("both ends log why a connection was rejected", () =>
  withCluster({ tls: true }, async (cluster) => {
    const security = securityOf(cluster);
    const stranger = new Authority("another authority");
    const ca = ["--cacert", security.write(security.authority.pem)];
    const shown = (issue: Parameters<Security["shown"]>[2], by?: Authority): readonly string[] => {
      return Object.entries(security.shown("--cert", "--key", issue, by)).flat();
    };
    const own = shown({ names: ["operator"] });
    const expired = shown({ names: ["operator"], until: new Date(0), from: new Date(0) });
    const cases: readonly (readonly [readonly string[], RegExp, string])[] = [
      [[], /closed the connection without an answer, as a port that requires TLS/, "it does not use TLS"],
      [ca, /it requires a certificate, but got none/, "it must present a certificate, but has none"],
      [
        [...ca, ...shown({ names: ["operator"] }, stranger)],
        /it rejects this end's certificate/,
        "its certificate is not signed by a CA that is trusted here",
      ],
      [
        ["--cacert", security.write(stranger.pem), ...own],
        /its certificate is not signed by a CA that is trusted here/,
        "it may not accept this end's certificate",
      ],
      [[...ca, ...expired], /^quorate: --cert: \S+ expired on /, ""],
      [[...ca, ...own.slice(0, 2), ...expired.slice(2)], /^quorate: --key: .* not the key of /, ""],
      [["--cacert", import.meta.filename, ...own], /--cacert: .* contains no certificate in PEM/, ""],
      [own.slice(2), /--cert and --key must be given together/, ""],
    ];
    for (const [flags, words, logged] of cases) {
      // A bad certificate file is detected before any connection is made, so one command is enough to test such a case.
      for (const command of logged === "" ? COMMANDS.slice(0, 1) : COMMANDS) {
        const ran = await quorate(...command, ...cluster.endpointsFor(command[0]), ...flags);
        assert.equal(ran.status, 1);
        assert.match(ran.stderr, words, command.join(" "));
        assert.doesNotMatch(ran.stderr, /is the cluster running/);
      }
      if (logged !== "") await complains(cluster, "n1", logged);
    }
  }));

test("a node with unusable certificates does not start or is rejected, with the reason at both ends", () =>
  withCluster({ tls: true }, async (cluster) => {
    const security = securityOf(cluster);
    const peer = (...rest: readonly [Parameters<Security["shown"]>[2], Authority?]) =>
      security.shown("--peer-cert-file", "--peer-key-file", ...rest);
    await cluster.process("n3").killed();
    const unfit = [
      [peer({ names: ["n3"], until: new Date(0), from: new Date(0) }), /expired on/],
      [peer({ names: ["n3"], from: new Date(Date.now() + 1e9) }), /is valid only from/],
      [peer({ names: ["n2"] }), /is for DNS:n2, but must be for DNS:n3/],
      [{ "--key-file": security.write("no key") }, /--key-file: .* contains no private key in PEM/],
    ] as const;
    for (const [flags, words] of unfit) {
      const node = cluster.launch("n3", flags);
      assert.equal(await node.ended(), 1);
      assert.match(node.errorLines.join("\n"), words);
    }

    const stranger = new Authority("another authority");
    cluster.launch("n3", peer({ names: ["n3"] }, stranger));
    const untrusted = "its certificate is not signed by a CA that is trusted here";
    await complains(cluster, "n1", `"from":"n3","msg":"this node cannot communicate with n3 at `);
    await complains(cluster, "n1", untrusted);
    await complains(cluster, "n3", "it may not accept this end's certificate");
    await cluster.process("n3").killed();

    const none = ["--peer-cert-file", "--peer-key-file", "--peer-trusted-ca-file"];
    cluster.launch("n3", Object.fromEntries(none.map((flag) => [flag, undefined])));
    await complains(cluster, "n1", "it does not use TLS");
    await complains(cluster, "n3", "it closed the connection without an answer, as a port that requires TLS does");
    await complains(cluster, "n3", "it uses TLS, which is not configured here");
    await cluster.process("n3").killed();
    await cluster.start("n3");
  }));

test("certificates are renewed node by node while the cluster serves", () =>
  withCluster({ tls: true }, async (cluster) => {
    const security = securityOf(cluster);
    let written = 0;
    for (const name of NAMES) {
      const before = await serialAt(cluster.etcd(name), security);
      const [other] = cluster.others(name);
      const client = connectSecurely(cluster.etcd(other!), security.credentials);
      const write = (): Promise<unknown> =>
        until("a write is acknowledged", async () => {
          await client.put(`rotation/${written}`).value(name);
          return true;
        }).then(() => written++);
      assert.equal(await cluster.process(name).terminate(), 0);
      for (let count = 0; count < 10; count++) await write();
      // The test cluster issues new certificates at every start.
      await cluster.start(name);
      await write();
      assert.notEqual(await serialAt(cluster.etcd(name), security), before);
      client.close();
    }
    const kept = connectSecurely(cluster.etcd("n3"), security.credentials);
    assert.equal((await kept.getAll().prefix("rotation/").keys()).length, written);
    kept.close();
    await until("all nodes are connected", async () => {
      const statuses = await Promise.all(NAMES.map((name) => cluster.status(name)));
      return statuses.every(({ peers }) => Object.values(peers).every((up) => up));
    });
  }));
