/**
 * Measures what atomicity costs, in two comparisons. The contestants take turns, and each one's better round counts.
 *
 * - A transaction writes one row in PostgreSQL and one in MariaDB, and either the cluster or PostgreSQL records the
 *   commit decision. One baseline runs the same prepares and commits without recording a decision. Another records it
 *   with bare replicated writes (relay.ts).
 * - A transaction writes one key in each of two key spaces. It runs either through the Node client, which batches
 *   transactions, or with its own connection and request. The baseline sends the two writes separately to two etcd
 *   clusters.
 *
 *     npm run bench -w bench -- transactions
 */

import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";

import { operatorHeaders } from "@quorate/http";
import { MariaDbServer } from "@quorate/testkit/peers/mariadb";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { openParticipant } from "@quorate/transactions";
import { type DistributedTransaction, Transactions } from "@quorate/transactions/client";

import { type Cluster, hasEtcd, startEtcd, startQuorate, HOST } from "../clusters.ts";
import { putRequest } from "../etcd/etcd-requests.ts";
import { runLoad } from "../etcd/h2-load.ts";
import { report, type Row } from "../report.ts";
import { startRelay } from "../zookeeper/relay.ts";
import { loadHttp } from "./http-load.ts";
import { compare, repeat, rows } from "./rates.ts";
import { RelayedDecisions } from "./relayed-decisions.ts";

const LIMITS = { lockMs: 5000, idleMs: 10_000 };

async function post(endpoint: string, path: string, body: object): Promise<unknown> {
  const headers = { "Content-Type": "application/json", ...operatorHeaders(endpoint) };
  const url = `http://${endpoint}${path}`;
  const response = await fetch(url, { method: "POST", headers, body: JSON.stringify(body) });
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}

/** The HTTP ports of the nodes. */
function endpointsOf({ ports }: Cluster): readonly string[] {
  return ports.map((port) => `${HOST}:${port - 2}`);
}

async function databases(cluster: Cluster, clients: number): Promise<readonly Row[]> {
  const directory = mkdtempSync(path.join(tmpdir(), "quorate-bench-"));
  const [postgres, mariadb] = [new PostgresServer(), new MariaDbServer()];
  const endpoints = endpointsOf(cluster);
  const transactions = new Transactions({ endpoints });
  const relay = await startRelay();
  const decisions = await RelayedDecisions.open(relay);
  try {
    await Promise.all([postgres.start(), mariadb.start()]);
    const file = path.join(directory, "password");
    writeFileSync(file, postgres.password);
    const secret = `file:${file}`;
    const registrations = [
      { name: "orders", type: "postgres", url: postgres.url, secret },
      { name: "stock", type: "mariadb", url: mariadb.url, secret },
    ] as const;
    for (const each of registrations) await post(endpoints[0]!, "/transactions/register", each);
    const open = await Promise.all(registrations.map((each) => openParticipant(each, 20)));
    const [orders, stock] = open;
    if (orders?.type !== "postgres" || stock?.type !== "mariadb") throw new Error("wrong types");
    const table = "CREATE TABLE items (amount int)";
    await Promise.all([orders.rows(table), stock.rows(table)]);
    // Write to both databases, because a read-only branch would skip the prepare step.
    const query = "INSERT INTO items VALUES (1)";
    const work = async (tx: DistributedTransaction): Promise<void> => {
      await Promise.all([tx.postgres("orders").query(query), tx.mariadb("stock").query(query)]);
    };
    const byHand = async (decideAfter: (prepared: Promise<unknown>) => Promise<unknown>) => {
      const tx = `q.bench.${Date.now().toString(36)}.${randomBytes(9).toString("hex")}`;
      const branches = await Promise.all([orders.begin(tx, LIMITS), stock.begin(tx, LIMITS)]);
      await Promise.all([branches[0].query(query), branches[1].query(query)]);
      await decideAfter(Promise.all(branches.map((branch) => branch.prepare())));
      await Promise.all(branches.map((branch) => branch.settle("committed")));
    };
    const best = await compare({
      transactions: (ms) => repeat(clients, ms, () => transactions.run(work)),
      "transactions that PostgreSQL decides": (ms) =>
        repeat(clients, ms, () => transactions.run(work, { decidedBy: "orders" })),
      "the same with the decision in a relay": (ms) =>
        repeat(clients, ms, () => byHand((prepared) => decisions.decideAfter(prepared))),
      "the same without a decision": (ms) => repeat(clients, ms, () => byHand((prepared) => prepared)),
    });
    await Promise.all(open.map((each) => each.close()));
    return rows(clients, best);
  } finally {
    await transactions.close();
    decisions.close();
    await Promise.all([postgres.remove(), mariadb.remove(), relay.stop()]);
    rmSync(directory, { recursive: true });
  }
}

/**
 * Finds the ledger's leader, to which clients send their requests. It retries, because a new cluster needs a moment to
 * elect one.
 */
async function leaderOf(cluster: Cluster): Promise<{ readonly port: number; readonly ledger: string }> {
  for (;;) {
    for (const port of cluster.ports.map((each) => each - 2)) {
      const response = await fetch(`http://${HOST}:${port}/transactions`);
      const view = (await response.json()) as { readonly ledger: string; readonly isLeader: boolean };
      if (response.ok && view.isLeader) return { port, ledger: view.ledger };
    }
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

async function keyspaces(cluster: Cluster, peers: readonly Cluster[], clients: number): Promise<readonly Row[]> {
  const { port, ledger } = await leaderOf(cluster);
  const bytes = Buffer.alloc(256, "x");
  const value = bytes.toString("base64");
  const transactions = new Transactions({ endpoints: endpointsOf(cluster) });
  let written = 0;
  const putBoth = async (tx: DistributedTransaction): Promise<void> => {
    const key = `key-${written++ % 1000}`;
    await tx.keyspace("left").put(key, bytes);
    await tx.keyspace("right").put(key, bytes);
  };
  const loads: Record<string, (ms: number) => Promise<number>> = {
    "transactions over two key spaces": (ms) => repeat(clients, ms, () => transactions.run(putBoth)),
    "the same with a request for each": (durationMs) => {
      const deadline = (Date.now() + 60_000).toString(36);
      const run = randomBytes(6).toString("hex");
      const body = (index: number): string => {
        const work = { reads: [], writes: [{ key: `key-${index % 1000}`, value }] };
        const tx = `q.${ledger}.${deadline}.${run}${index.toString(36)}`;
        return JSON.stringify({ tx, participants: [], keyspaces: { left: work, right: work } });
      };
      const path = "/transactions/commit";
      const success = '"committed"';
      return loadHttp({ host: HOST, port, path, clients, durationMs, body, success });
    },
  };
  if (peers.length > 0) {
    loads["separate writes to two etcd clusters"] = async (durationMs) => {
      const load = { path: "/etcdserverpb.KV/Put", request: putRequest("bench-key-000001", 256) };
      const rates = peers.map(async (peer) => {
        const host = HOST;
        const at = peer.ports[await peer.leader()]!;
        const { calls, seconds } = await runLoad({ ...load, host, port: at, clients, durationMs });
        return calls / seconds;
      });
      return Math.min(...(await Promise.all(rates)));
    };
  }
  const best = await compare(loads);
  await transactions.close();
  return rows(clients, best);
}

const cluster = startQuorate({ services: "etcd,transactions", flags: ["--keyspaces", "left,right"] });
const peers = hasEtcd() ? [startEtcd(), startEtcd()] : [];
try {
  await Promise.all([cluster, ...peers].map(({ ready }) => ready));
  report("two key spaces, three nodes, synced writes", await keyspaces(cluster, peers, 64));
  await Promise.all(peers.map((peer) => peer.stop()));
  if (PostgresServer.isInstalled && MariaDbServer.isInstalled) {
    report("PostgreSQL and MariaDB, one row in each", await databases(cluster, 8));
  } else console.error("PostgreSQL or MariaDB is not installed");
} finally {
  await Promise.all([cluster, ...peers].map((each) => each.stop()));
}
