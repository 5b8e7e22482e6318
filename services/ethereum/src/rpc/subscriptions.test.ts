import assert from "node:assert/strict";
import { on, once } from "node:events";
import { test } from "node:test";

import { WebSocket } from "ws";

import { startNode } from "../clients/node.fixture.ts";
import { FilterBudget } from "./filter-budget.ts";
import { Subscriptions } from "./subscriptions.ts";

test("a connection that has ended gets no further subscriptions", async (t) => {
  const { node } = await startNode(t);
  const subscriptions = new Subscriptions(node.client, () => {});
  const subscribe = subscriptions.methods(Promise.resolve())["eth_subscribe"]!;
  assert.match(String(subscribe(["newHeads"])), /^0x/);
  subscriptions.close();
  assert.throws(() => subscribe(["newHeads"]), /closed/);
});

test("a client has the id of a subscription before its first notification, also in a batch", async (t) => {
  const { webSocketUrl } = await startNode(t);
  const socket = new WebSocket(webSocketUrl);
  t.after(() => socket.terminate());
  await once(socket, "open");
  // The batch is long enough to yield to the event loop, so a notification could overtake its response.
  const methods = ["eth_subscribe", "evm_mine", ...Array<string>(200).fill("eth_chainId")];
  const batch = methods.map((method, id) => {
    return { jsonrpc: "2.0", id, method, params: id === 0 ? ["newHeads"] : [] };
  });
  socket.send(JSON.stringify(batch));
  const messages: string[] = [];
  for await (const [data] of on(socket, "message")) {
    if (messages.push(String(data)) === 2) break;
  }
  assert.deepEqual(
    messages.map((text) => text.includes("eth_subscription")),
    [false, true],
  );
});

test("the subscriptions of a client are limited across its connections", async (t) => {
  const { node } = await startNode(t);
  const budget = new FilterBudget();
  const connections = Array.from({ length: 11 }, () => new Subscriptions(node.client, () => {}, budget));
  const subscribe = (connection: Subscriptions): unknown => {
    return connection.methods(Promise.resolve())["eth_subscribe"]!(["newHeads"], "10.0.0.1");
  };
  const last = connections.pop()!;
  for (const each of connections) for (let i = 0; i < 1000; i++) subscribe(each);
  assert.throws(() => subscribe(last), /too many filters/);
  for (const each of connections) each.close();
  subscribe(last);
  last.close();
});
