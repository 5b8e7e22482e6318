import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { Ledger } from "@quorate/commit/ledger";
import { AtomicKeyspace, EtcdStore } from "@quorate/etcd";
import { HttpPort, router } from "@quorate/http";
import { atEnd } from "@quorate/testkit/cleanup";
import { rethrow, startService } from "@quorate/testkit/service";
import { until } from "@quorate/testkit/wait";
import { Registry } from "prom-client";

import { transactions } from "./service.ts";
import { TransactionServer, type TransactionServerOptions } from "./server.ts";

type Keyspace = NonNullable<ReturnType<TransactionServerOptions["keyspaces"]["get"]>>;

/** What clients see of a node with a transaction manager. */
class Manager {
  private readonly url: string;

  constructor(url: string) {
    this.url = url;
  }

  /** Requests a commit with one write in each of the given key spaces. */
  async commit(tx: string, writes: Readonly<Record<string, string>>): Promise<string> {
    const works = Object.entries(writes).map(([keyspace, text]) => {
      const value = Buffer.from(text).toString("base64");
      return [keyspace, { reads: [], writes: [{ key: "a", value }] }];
    });
    const response = await fetch(`${this.url}/transactions/commit`, {
      method: "POST",
      headers: { "Content-Type": "application/json" },
      body: JSON.stringify({ tx, participants: [], keyspaces: Object.fromEntries(works) }),
    });
    return ((await response.json()) as { readonly outcome: string }).outcome;
  }
}

/** One replicated store and ledger, with several managers as if each were on a node of its own. */
async function setUp(t: TestContext) {
  const ledger = new Ledger();
  const { node, group, left, stop } = await startService(transactions, ({ node, group: own }) => {
    const store = new EtcdStore();
    const keys = node.replicate({ ...own, id: 1, name: "etcd", machine: store });
    const left = new AtomicKeyspace(store, keys, () => false, rethrow);
    return { group: node.replicate({ ...own, machine: ledger }), left, close: () => left.close() };
  });
  atEnd(t, stop);
  const start = async (keyspaces: Readonly<Record<string, Keyspace>>): Promise<Manager> => {
    const server = new TransactionServer({
      node: { clock: { wallMs: Date.now }, logger: node.logger, metrics: { registry: new Registry() } },
      group,
      ledger,
      keyspaces: new Map(Object.entries(keyspaces)),
      denialOf: () => undefined,
    });
    const port = new HttpPort({ handler: router({ routes: () => server.routes }) });
    atEnd(t, async () => {
      await port.close();
      await server.close();
    });
    const address = await port.listen({ host: "127.0.0.1", port: 0 });
    return new Manager(`http://127.0.0.1:${address.port}`);
  };
  return {
    left,
    start,
    settled: () => until(async () => (await left.inDoubt()).length === 0),
    read: async () => {
      const values = await left.read({ key: "a", isPrefix: false });
      return "kvs" in values ? String(values.kvs[0] && Buffer.from(values.kvs[0].value)) : values.refused;
    },
    /** Returns a transaction name whose deadline is a minute away. */
    name: async (random: string): Promise<string> => {
      await until(() => ledger.name !== "");
      return `q.${ledger.name}.${(Date.now() + 60_000).toString(36)}.${random}`;
    },
  };
}

function signal(): { readonly send: () => void; readonly received: Promise<void> } {
  let send = (): void => {};
  const received = new Promise<void>((resolve) => (send = resolve));
  return { send: () => send(), received };
}

/**
 * Wraps a key space so that it prepares only when the test allows it. `reached` resolves when the prepare request
 * arrives.
 */
function held(keyspace: Keyspace) {
  const [request, permission] = [signal(), signal()];
  return {
    reached: request.received,
    release: permission.send,
    keyspace: {
      read: (range) => keyspace.read(range),
      prepare: async (...work) => {
        request.send();
        await permission.received;
        return keyspace.prepare(...work);
      },
      settle: (...end) => keyspace.settle(...end),
      inDoubt: (ledger) => keyspace.inDoubt(ledger),
    } satisfies Keyspace,
  };
}

/** A key space without keys that prepares every transaction. */
const EMPTY: Keyspace = {
  read: () => Promise.resolve({ revision: 0, kvs: [] }),
  prepare: () => Promise.resolve("prepared"),
  settle: () => Promise.resolve(),
  inDoubt: () => Promise.resolve([]),
};

test("a transaction that a second node is asked to commit as well is applied once", async (t) => {
  const { left, start, settled, read, name } = await setUp(t);
  const late = held(left);
  const first = await start({ left });
  const second = await start({ left: late.keyspace });
  const tx = await name("1");
  const repeated = second.commit(tx, { left: "first" });
  await late.reached;
  assert.equal(await first.commit(tx, { left: "first" }), "committed");
  await settled();
  assert.equal(await first.commit(await name("2"), { left: "later" }), "committed");
  late.release();
  assert.equal(await repeated, "committed");
  await settled();
  assert.equal(await read(), "later");
});

test("two nodes that are asked to commit a transaction give the same answer, and apply it", async (t) => {
  const { left, start, settled, read, name } = await setUp(t);
  const right = held(EMPTY);
  const unreachable: Keyspace = { ...EMPTY, prepare: () => Promise.resolve("unknown") };
  const first = await start({ left, right: right.keyspace });
  const second = await start({ left, right: unreachable });
  const tx = await name("1");
  const answer = first.commit(tx, { left: "x", right: "x" });
  await Promise.all([right.reached, until(async () => (await left.inDoubt()).length > 0)]);
  assert.equal(await second.commit(tx, { left: "x", right: "x" }), "aborted");
  right.release();
  assert.equal(await answer, "aborted");
  await settled();
  assert.equal(await read(), "undefined");
});

test("a value may be empty", async (t) => {
  const { left, start, settled, read, name } = await setUp(t);
  const manager = await start({ left });
  assert.equal(await manager.commit(await name("1"), { left: "" }), "committed");
  await settled();
  assert.equal(await read(), "");
});
