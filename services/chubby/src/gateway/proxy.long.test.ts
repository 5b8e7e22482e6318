import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { NodeFailure } from "@quorate/calls";
import { formatAddress } from "@quorate/net";

import { closeFirst, SETTINGS, startCell } from "../cell.fixture.ts";
import { Chubby } from "../client/chubby.ts";
import { ChubbyError } from "../client/errors.ts";
import { masterOf } from "../client/master-client.fixture.ts";
import { ChubbyProxy } from "./proxy.ts";

test("clients of a proxy keep their sessions with few requests, and their caches are never outdated", async (t) => {
  const cell = await startCell(t, { tokens: "ann the-token-of-ann" });
  const proxy = new ChubbyProxy({ endpoints: [cell] });
  const endpoint = formatAddress(await proxy.listen({ host: "127.0.0.1", port: 0 }));
  t.after(() => proxy.close());
  const connect = (endpoints: readonly string[], token?: string): Chubby => {
    const client = new Chubby({ endpoints, settings: SETTINGS, ...(token && { token }) });
    closeFirst(t, client);
    return client;
  };
  const master = masterOf(proxy);
  const asked = t.mock.method(master, "send");
  const clients = Array.from({ length: 20 }, () => connect([endpoint], "the-token-of-ann"));
  const file = await connect([cell]).open("/x", { create: "must", contents: "0" });
  for (let i = 1; i <= 5; i++) {
    await file.write(String(i));
    const texts = clients.map(async (client) => String((await client.read("/x"))?.contents));
    assert.deepEqual(new Set(await Promise.all(texts)), new Set([String(i)]));
  }
  const lock = await clients[0]!.lock("/locks/x");
  await pause(2 * SETTINGS.leaseMs);
  assert.ok(lock.isHeld);
  const calls = asked.mock.calls.map(({ arguments: [name] }) => name);
  assert.ok(!calls.includes("keepAlive"));
  // Each client has sent a KeepAlive at least every 500 ms, but the proxy has batched them into few requests.
  const together = calls.filter((name) => name === "keepAlives").length;
  assert.ok(together < 60, `${together} requests`);
  // A client's token authenticates it to the cell through the proxy.
  const acl = { read: "ann", write: "ann", change: "ann" };
  await clients[0]!.open("/acl/ann", { create: "must", contents: "ann", acl });
  await clients[0]!.open("/secret", { create: "must", contents: "", acl });
  assert.ok(await clients[1]!.read("/secret"));
  const stranger = connect([endpoint]).read("/secret");
  await assert.rejects(stranger, (error) => error instanceof ChubbyError && error.reason === "permission");
});

test("a KeepAlive of a later epoch does not fail those that a proxy has sent with it", async (t) => {
  const client = new Chubby({ endpoints: [await startCell(t)], settings: SETTINGS });
  closeFirst(t, client);
  await client.connect();
  const master = masterOf(client);
  const begun = await master.call("begin", 0, () => ({ body: {}, waitMs: SETTINGS.leaseMs }));
  assert.ok(begun.type === "begun");
  const { session, epoch } = begun;
  const calls = [0, 1].map((later) => ({ session, epoch: epoch + later, seen: 0 }));
  const response = await master.call<{ readonly answers: readonly { readonly status: number }[] }>(
    "keepAlives",
    0,
    () => ({ body: { calls }, waitMs: SETTINGS.leaseMs }),
  );
  assert.ok("answers" in response);
  assert.deepEqual(
    response.answers.map(({ status }) => status),
    [200, 503],
  );
});

test("clients of a proxy keep their connections during a fail-over", async (t) => {
  const proxy = new ChubbyProxy({ endpoints: [await startCell(t)] });
  const endpoint = formatAddress(await proxy.listen({ host: "127.0.0.1", port: 0 }));
  t.after(() => proxy.close());
  const master = masterOf(proxy);
  const ask = master.send.bind(master);
  const sizes: number[] = [];
  /** How many more requests the mock fails as if there were no master. */
  const failing = { left: 0 };
  t.mock.method(master, "send", (name: string, ...rest: readonly unknown[]) => {
    if (name !== "keepAlives") return ask(name, ...rest);
    const { body } = rest[0] as { readonly body: { readonly calls: readonly unknown[] } };
    sizes.push(body.calls.length);
    if (failing.left-- > 0) throw new NodeFailure("rejected", "no master");
    return ask(name, ...rest);
  });
  const clients = Array.from({ length: 30 }, () => {
    const client = new Chubby({ endpoints: [endpoint], settings: SETTINGS });
    closeFirst(t, client);
    return client;
  });
  await Promise.all(clients.map((client) => client.connect()));
  const sockets = (): unknown[] => {
    return clients.map((client) => masterOf(client).connections.route!.connection);
  };
  const before = sockets();
  failing.left = 5;
  while (failing.left > 0) await pause(10);
  await pause(SETTINGS.holdMs);
  assert.ok(sockets().every((socket, i) => socket === before[i]));
  assert.ok(clients.every(({ isCertain }) => isCertain));
  // Batches must stay small. As soon as the master has an event for one client, it answers all KeepAlives in that
  // client's batch.
  assert.ok(Math.max(...sizes) <= 20, `${Math.max(...sizes)} together`);
});
