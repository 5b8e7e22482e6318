/** Clusters of one node with key spaces in memory, and ports that lead to them. */

import assert from "node:assert/strict";
import type { TestContext } from "node:test";

import { AtomicKeyspace, EtcdStore } from "@quorate/etcd";
import { TestGroup } from "@quorate/host/testing";
import { HttpPort, router } from "@quorate/http";
import { formatAddress } from "@quorate/net";

import { Transactions, type TransactionsOptions } from "../client/index.ts";
import { type Manager, startManager } from "../services.fixture.ts";

/** The production key space, with reads that a test can fail. */
class TestKeyspace extends AtomicKeyspace {
  /** The errors with which the next reads will fail. */
  readErrors: string[] = [];

  static async start(t: TestContext): Promise<TestKeyspace> {
    const store = new EtcdStore();
    const { group } = await TestGroup.start(t, store);
    return new TestKeyspace(store, group, () => false, assert.ifError);
  }

  override read(...range: Parameters<AtomicKeyspace["read"]>): ReturnType<AtomicKeyspace["read"]> {
    const error = this.readErrors.shift();
    return error === undefined ? super.read(...range) : Promise.reject(new Error(error));
  }

  /** The keys that committed transactions have written. */
  async written(): Promise<readonly string[]> {
    const values = await super.read({ key: "", isPrefix: true });
    assert.ok("kvs" in values);
    return values.kvs.map(({ key }) => key);
  }
}

export interface Cluster extends Manager {
  /** The key space `etcd`. */
  readonly keys: TestKeyspace;
}

/** Starts a cluster with the key spaces `etcd` and `config`. */
export async function startCluster(t: TestContext): Promise<Cluster> {
  const keys = await TestKeyspace.start(t);
  const manager = await startManager(
    new Map([
      ["etcd", keys],
      ["config", await TestKeyspace.start(t)],
    ]),
  );
  t.after(() => manager.stop());
  return { ...manager, keys };
}

export interface Port {
  readonly endpoint: string;
  /** The cluster that answers at this port. Undefined simulates a node that is starting and has no routes yet. */
  cluster: Cluster | undefined;
  /** Number of reads that clients abandoned while the port was paused. */
  lostReads: number;
  readonly pause: () => void;
  /** Ends the pause, and answers the requests that arrived during it. */
  readonly resume: () => void;
  readonly close: () => Promise<void>;
}

/** Opens another HTTP port for the cluster, which looks like a further node to clients. */
export async function openPort(t: TestContext, cluster: Cluster): Promise<Port> {
  const answer = router({ routes: () => port.cluster?.server.routes ?? new Map() });
  let waiting: (() => void)[] | undefined;
  const http = new HttpPort({
    handler: (request, response) => {
      if (waiting === undefined) return answer(request, response);
      waiting.push(() => void answer(request, response));
      if (request.url === "/transactions/read") response.on("close", () => port.lostReads++);
    },
  });
  const endpoint = formatAddress(await http.listen({ host: "127.0.0.1", port: 0 }));
  const port: Port = {
    endpoint,
    cluster,
    lostReads: 0,
    pause: () => (waiting = []),
    resume: () => {
      for (const each of waiting ?? []) each();
      waiting = undefined;
    },
    close: () => http.close(),
  };
  t.after(() => http.close());
  return port;
}

export function addressOf(...nodes: readonly { readonly endpoint: string }[]): string {
  return `quorate://${nodes.map(({ endpoint }) => endpoint).join(",")}/etcd`;
}

/** Registers a key space as `far`. Resolves to the refusal, or "". */
export function register(home: Cluster, url: string): Promise<string> {
  return home.register({ name: "far", type: "keyspace", url }, "");
}

export function connect(
  t: TestContext,
  home: { readonly endpoint: string },
  participants: TransactionsOptions["participants"] = {},
): Transactions {
  const transactions = new Transactions({ endpoints: [home.endpoint], participants, retry: true });
  t.after(() => transactions.close());
  return transactions;
}

/** Prepares a write at `far`, as a client that then crashes. */
export async function leaveBranch(far: Cluster, tx: string): Promise<void> {
  const work = { reads: [], writes: [{ key: "left", value: "" }] };
  const body = JSON.stringify({ keyspace: "etcd", tx: `${tx}.far`, work });
  const request = { method: "POST", headers: { "Content-Type": "application/json" }, body };
  const response = await fetch(`http://${far.endpoint}/transactions/branch/prepare`, request);
  assert.deepEqual(await response.json(), { vote: "prepared" });
}
