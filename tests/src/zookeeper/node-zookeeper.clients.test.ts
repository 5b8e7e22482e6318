/** The npm `node-zookeeper-client`, unmodified, while servers are killed, paused and cut off. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { inspect } from "node:util";

import { until } from "@quorate/testkit/wait";
import { Ensemble } from "@quorate/testkit/zookeeper-ensemble";
import zookeeper, { type Client, type Event } from "node-zookeeper-client";

const { CreateMode } = zookeeper;
const NODES = 40;
/** The error for a reply that was lost with its connection. The client library does not retry such a request. */
const CONNECTION_LOSS = "CONNECTION_LOSS";

type Callback<T> = (error: unknown, value: T) => void;

async function connect(ensemble: Ensemble): Promise<Client> {
  const client = zookeeper.createClient(ensemble.servers, { sessionTimeout: 15_000 });
  const connected = new Promise<void>((resolve) => client.once("connected", resolve));
  client.connect();
  await connected;
  return client;
}

/** Retries a call until its reply arrives. */
async function retry<T>(call: (callback: Callback<T>) => void): Promise<T> {
  for (;;) {
    const [error, value] = await new Promise<[unknown, T]>((resolve) => {
      call((...answer) => resolve(answer));
    });
    if (error === null || error === undefined) return value;
    if (!inspect(error).includes(CONNECTION_LOSS)) throw error as Error;
    await pause(50);
  }
}

test("node-zookeeper-client keeps its session, nodes and watches while servers fail", async (t) => {
  const ensemble = new Ensemble();
  t.after(() => ensemble.stop());
  await ensemble.startProxied();
  const [client, witness] = [await connect(ensemble), await connect(ensemble)];
  t.after(() => witness.close());
  const session = client.getSessionId().toString("hex");
  await retry<string>((callback) => client.create("/parent", callback));
  const seen: Event[] = [];
  await retry((callback) => client.exists("/later", (event) => seen.push(event), callback));

  const names = new Set<string>();
  const writing = async (): Promise<void> => {
    for (let number = 0; number < NODES; number++) {
      const data = Buffer.from(`${number}`);
      const name = await retry<string>((callback) =>
        client.create("/parent/n-", data, CreateMode.EPHEMERAL_SEQUENTIAL, callback),
      );
      assert.ok(!names.has(name), `${name} was created twice`);
      names.add(name);
      assert.equal(String(await retry<Buffer>((done) => client.getData(name, done))), `${number}`);
      await retry((callback) => client.setData("/parent", data, callback));
      await pause(100);
    }
  };
  await ensemble.disturbDuring(writing());

  assert.equal(client.getSessionId().toString("hex"), session);
  const children = await retry<string[]>((callback) => client.getChildren("/parent", callback));
  assert.ok([...names].every((name) => children.includes(name.slice("/parent/".length))));
  await retry<string>((callback) => witness.create("/later", callback));
  await until("the watch fires", () => Promise.resolve(seen.length > 0));
  assert.equal(seen[0]!.getName(), "NODE_CREATED");

  client.close();
  await until("the ephemeral nodes are gone", async () => {
    const left = await retry<string[]>((callback) => witness.getChildren("/parent", callback));
    return left.length === 0;
  });
});
