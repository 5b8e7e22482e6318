/**
 * Measures how fast a node answers the status page's queries when it holds a million keys and a million znodes,
 * compared with a thousand of each. A tenth of them are locks.
 *
 *     npm run bench -w bench -- status-page
 */

import { METHODS } from "@quorate/etcd/wire";
import { ClientConnection, create, EPHEMERAL, multi, type Operation } from "@quorate/zookeeper/client";

import { type Cluster, HOST, startQuorate } from "../clusters.ts";
import { connect, fill } from "../etcd/etcd-fill.ts";
import { report } from "../report.ts";

const SIZES = [1000, 1_000_000];
const PART = 100;
const ROUNDS = 31;
const LEASE = "a1";
const OPTIONS = { timeoutMs: 60_000 };
const VIEWS: readonly (readonly [title: string, view: string, body: object])[] = [
  ["keys: the top", "etcd/list", { path: "" }],
  ["keys: a page in the middle", "etcd/list", { path: "/registry/items/", from: "/registry/items/500" }],
  ["keys: locks", "etcd/locks", {}],
  ["keys: a search of locks without a result", "etcd/locks", { filter: "none" }],
  ["znodes: the top", "zookeeper/list", { path: "/" }],
  ["znodes: a page in the middle", "zookeeper/list", { path: "/items", from: "500" }],
  ["znodes: locks", "zookeeper/locks", {}],
  ["znodes: a search of locks without a result", "zookeeper/locks", { filter: "none" }],
];

/**
 * Splits the numbers below `count` into batches of `PART`, and calls `write` for each batch, with ten calls in flight.
 */
async function inParts(count: number, write: (numbers: readonly number[]) => Promise<void>): Promise<void> {
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < count) {
      const first = next;
      next += PART;
      await write(Array.from({ length: PART }, (_, i) => first + i));
    }
  };
  await Promise.all(Array.from({ length: 10 }, work));
}

async function fillKeys(cluster: Cluster, size: number): Promise<void> {
  await fill(cluster, 0.9 * size, 20);
  const connection = await connect(cluster, 0);
  await connection.unary(METHODS.leaseGrant, { id: LEASE, ttl: 3600 }, OPTIONS);
  await inParts(size / 10, async (numbers) => {
    const success = numbers.map((i) => {
      const value = METHODS.put.request.create({
        key: Buffer.from(`locks/${i}/${LEASE}`),
        value: Buffer.from("web-1"),
        lease: LEASE,
      });
      return { request: { type: "requestPut", value } } as const;
    });
    const { response, message } = await connection.unary(METHODS.txn, METHODS.txn.request.create({ success }), OPTIONS);
    if (response === undefined) throw new Error(message);
  });
  connection.close();
}

/** Creates the znodes and locks. The locks are held until the returned connection closes. */
async function fillZnodes(cluster: Cluster, size: number): Promise<ClientConnection> {
  const options = { ...OPTIONS, sessionMs: 40_000, lastZxid: 0, onEvent: () => {}, onClose: () => {} };
  const { connection } = await ClientConnection.open(`${HOST}:${cluster.ports[0]! + 1}`, options);
  const write = async (operations: readonly Operation[]): Promise<void> => {
    await connection.request(multi(...operations));
  };
  await write([create("/items"), create("/locks")]);
  await inParts(0.8 * size, (numbers) => write(numbers.map((i) => create(`/items/${i}`, { data: "x".repeat(20) }))));
  const lock = (i: number) => [
    create(`/locks/${i}`),
    create(`/locks/${i}/lock-0000000000`, { data: "web-1", flags: EPHEMERAL }),
  ];
  await inParts(size / 10, (numbers) => write(numbers.flatMap(lock)));
  return connection;
}

async function medianMs(cluster: Cluster, view: string, body: object): Promise<string> {
  const request = { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(body) };
  const times: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const began = performance.now();
    const response = await fetch(`http://${HOST}:${cluster.ports[0]! - 2}/views/${view}`, request);
    const text = await response.text();
    times.push(performance.now() - began);
    if (!response.ok || (text.includes("[]}") && !("filter" in body))) throw new Error(`${view}: ${text}`);
  }
  return times.toSorted((a, b) => a - b)[ROUNDS >> 1]!.toFixed(1);
}

const rows = VIEWS.map(([view]): Record<string, string> => ({ view }));
for (const size of SIZES) {
  const cluster = startQuorate({ names: ["n1"], services: "etcd,zookeeper" });
  try {
    await cluster.ready;
    await fillKeys(cluster, size);
    const owner = await fillZnodes(cluster, size);
    const status = await (await fetch(`http://${HOST}:${cluster.ports[0]! - 2}/status`)).text();
    console.log(status.match(/"(keys|nodes)":\d+/g)!.join(" "));
    for (const [at, [, view, body]] of VIEWS.entries())
      rows[at]![`ms with ${size}`] = await medianMs(cluster, view, body);
    owner.close();
  } finally {
    await cluster.stop();
  }
}
report("Median response time of a view", rows);
