import assert from "node:assert/strict";
import { test } from "node:test";

import { operatorHeaders } from "@quorate/http";
import { Transactions } from "@quorate/transactions/client";

import { type Cluster, type ClusterOptions, NAMES, withCluster } from "@quorate/testkit/cluster";
import { appendDuringKills } from "./list-append.ts";
import { quorate } from "@quorate/testkit/node-process";
import { until } from "@quorate/testkit/wait";

const SERVICES = { services: "etcd,transactions" } as const;
const SINGLE = { names: ["n1"] } as const;
const KILLS = 4;

/** Runs `body` with two clusters. `home` decides the transactions, and a key space in `far` is a participant. */
function withClusters(
  options: { readonly home?: ClusterOptions; readonly far?: ClusterOptions },
  body: (home: Cluster, far: Cluster) => Promise<void>,
): Promise<void> {
  return withCluster({ ...SERVICES, ...options.home }, (home) => {
    return withCluster({ ...SERVICES, ...options.far }, (far) => body(home, far));
  });
}

function endpointsOf(cluster: Cluster): readonly string[] {
  return cluster.names.map((name) => cluster.http(name));
}

function addressOf(cluster: Cluster): string {
  return `quorate://${endpointsOf(cluster).join(",")}/etcd`;
}

function command(cluster: Cluster, name: string, ...args: readonly string[]) {
  return quorate(name, ...args, ...cluster.endpointsFor(name), ...(cluster.security?.flags ?? []));
}

async function register(home: Cluster, address: string): Promise<void> {
  const { stdout, stderr } = await command(home, "tx", "add", "far", address);
  assert.equal(stdout, "far takes part now\n", stderr);
}

async function post(cluster: Cluster, path: string, body: object): Promise<unknown> {
  const headers = { "Content-Type": "application/json", ...operatorHeaders(cluster.http("n1")) };
  const url = `http://${cluster.http("n1")}/transactions/${path}`;
  return (await fetch(url, { method: "POST", headers, body: JSON.stringify(body) })).json();
}

async function settled(home: Cluster): Promise<void> {
  await until("nothing is in doubt", async () => (await command(home, "tx", "list")).status === 0);
}

test("transactions across two clusters are strictly serializable while nodes of both are killed", async () => {
  await withClusters({}, async (home, far) => {
    await register(home, addressOf(far));
    await appendDuringKills(home, ["etcd", "far"], KILLS, async (kill) => {
      const cluster = kill % 2 === 0 ? far : home;
      return [cluster, kill < 2 ? await cluster.leader() : NAMES[0]];
    });
    await settled(home);
    assert.deepEqual(await post(far, "branch/in-doubt", { keyspace: "etcd" }), { txs: [] });
  });
});

test("only the cluster of a transaction ends its branches in another cluster", async () => {
  await withClusters({ home: SINGLE, far: SINGLE }, async (home, far) => {
    await register(home, addressOf(far));
    const ledgerOf = async (cluster: Cluster): Promise<string> => {
      const response = await fetch(`http://${cluster.http("n1")}/transactions`);
      return ((await response.json()) as { readonly ledger: string }).ledger;
    };
    /** Prepares a write, as a client that then crashes. */
    const prepare = async (ledger: string, key: string, deadlineMs: number): Promise<string> => {
      const tx = `q.${ledger}.${deadlineMs.toString(36)}.${key}`;
      const work = { reads: [], writes: [{ key, value: btoa("set") }] };
      const answer = await post(far, "branch/prepare", { keyspace: "etcd", tx: `${tx}.far`, work });
      assert.deepEqual(answer, { vote: "prepared" });
      return tx;
    };
    const inDoubt = () => post(far, "branch/in-doubt", { keyspace: "etcd" });
    const ledger = await ledgerOf(home);
    const stranger = `${await prepare("0ther", "stranger", Date.now() - 60_000)}.far`;
    await prepare(ledger, "expired", Date.now() - 60_000);
    const tx = await prepare(ledger, "decided", Date.now() + 60_000);
    assert.deepEqual(await post(home, "commit", { tx, participants: ["far"] }), { outcome: "committed" });

    // Recovery first gives a client some time to finish its own transactions. It runs in both clusters while we wait
    // here.
    await settled(home);
    assert.deepEqual(await inDoubt(), { txs: [stranger] });
    assert.equal((await command(far, "tx", "list")).stdout, "no transaction is in doubt\n");
    await until("the commit is confirmed", async () => {
      return /committed .* far done/.test((await command(home, "tx", "show", tx)).stdout);
    });

    await post(far, "branch/settle", { keyspace: "etcd", tx: stranger, outcome: "aborted" });
    assert.deepEqual(await inDoubt(), { txs: [] });
    const transactions = new Transactions({ endpoints: endpointsOf(far), retry: true });
    const keys = await transactions.run(async (each) => [...(await each.keyspace("etcd").list("")).keys()]);
    await transactions.close();
    assert.deepEqual(keys, ["decided"]);
  });
});

test("a key space that is registered twice receives the writes of both names", async () => {
  await withClusters({ home: SINGLE, far: SINGLE }, async (home, far) => {
    await register(home, addressOf(far));
    assert.equal((await command(home, "tx", "add", "again", addressOf(far))).status, 0);
    const transactions = new Transactions({ endpoints: endpointsOf(home), retry: true });
    await transactions.run(async (tx) => {
      await tx.keyspace("far").put("a", "1");
      await tx.keyspace("again").put("b", "1");
    });
    const keys = await transactions.run(async (tx) => [...(await tx.keyspace("far").list("")).keys()]);
    await transactions.close();
    assert.deepEqual(keys, ["a", "b"]);
  });
});

test("an address with nodes of two clusters is refused", async () => {
  await withClusters({ home: SINGLE, far: SINGLE }, async (home, far) => {
    const refusalWith = async (other: Cluster): Promise<string> => {
      const address = `quorate://${far.http("n1")},${other.http("n1")}/etcd`;
      return (await command(home, "tx", "add", "far", address)).stderr;
    };
    assert.match(await refusalWith(home), /this is the same cluster/);
    const refusal = await withCluster({ ...SERVICES, ...SINGLE }, refusalWith);
    assert.match(refusal, /its address has nodes of several clusters/);
  });
});

test("a key space of another cluster takes part over TLS, and wrong addresses are refused", async () => {
  await withClusters({ home: SINGLE, far: { ...SINGLE, tls: true } }, async (home, far) => {
    const [, ca, , cert, , key] = far.security!.flags;
    const secure = (name: string) => `quorates://${far.http("n1")}/${name}?ca=${ca}&cert=${cert}&key=${key}`;
    for (const [name, address, refusal] of [
      ["far", addressOf(home), /this is the same cluster/],
      ["far", secure("missing"), /there is no key space of this name/],
      ["far", `quorate://${far.host}/etcd`, /must be quorate:\/\/HOST:PORT/],
      ["far", `${secure("etcd")}.old`, /a file of its address cannot be read/],
      ["etcd", secure("etcd"), /etcd is a key space of this cluster/],
    ] as const) {
      assert.match((await command(home, "tx", "add", name, address)).stderr, refusal);
    }
    await register(home, secure("etcd"));
    const transactions = new Transactions({ endpoints: endpointsOf(home), retry: true });
    const write = (value: string, lease = "") => {
      return transactions.run(async (tx) => {
        await tx.keyspace("etcd").put("city", value);
        await tx.keyspace("far").put("city", value, { lease });
      });
    };
    await write("Oslo");
    await assert.rejects(write("Rome", "7"), /a given lease does not exist in far/);
    await transactions.close();
    for (const cluster of [home, far]) {
      assert.match((await command(cluster, "kv", "get", "city")).stdout, /Oslo/);
    }
  });
});
