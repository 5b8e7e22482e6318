/** Connections that end early: while their requests wait for the log, or because the tree was replaced. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn, setTimeout as pause } from "node:timers/promises";

import { systemClock } from "@quorate/service";
import { until } from "@quorate/testkit/wait";

import type { JuteWriter } from "../wire/writer.ts";
import { encodeServerCommand } from "../state/commands.ts";
import { create } from "../state/requests.fixture.ts";
import { Read } from "./opcodes.ts";
import { ConnectionClosed, RawClient, type Served, serve, writeHandshake } from "./server.fixture.ts";

const watched = (out: JuteWriter): void => {
  out.text("/");
  out.boolean(true);
};

/** Closes the connection, and only then lets the log execute its pending requests. */
async function endBeforeReplies(client: RawClient, { server, group }: Served): Promise<void> {
  client.end();
  await until(() => server.view.clients.size === 0);
  group.release();
  await nextTurn();
}

test("a connection that ends before its session is open leaves no watches", async (t) => {
  const served = await serve(t);
  served.group.hold();
  const client = new RawClient(t, served.port);
  client.send((out) => writeHandshake(out));
  client.begin(Read.getData, watched);
  await until(() => served.server.view.traffic.handshakes === 1);
  await endBeforeReplies(client, served);
  assert.equal(served.store.sessions.size, 1);
  assert.ok(served.server.view.watches.isEmpty);
});

test("a connection that ends before a read was answered leaves no watches", async (t) => {
  const served = await serve(t);
  const client = await RawClient.connect(t, served.port);
  served.group.hold();
  client.begin(create("/a").op, create("/a").record);
  client.begin(Read.getData, watched);
  await until(() => [...served.server.view.clients].some(({ queued }) => queued === 2));
  await endBeforeReplies(client, served);
  assert.ok(served.store.tree.find("/a") !== undefined);
  assert.ok(served.server.view.watches.isEmpty);
});

test("a write is not executed if an earlier one of its client was given up", async (t) => {
  const { port, store, group } = await serve(t, { requestMs: 150 });
  const client = await RawClient.connect(t, port);
  group.hold();
  client.begin(create("/part").op, create("/part").record);
  // Pause, so that the second write times out later than the first. The exact length does not matter: the test passes
  // with any pause.
  await pause(100);
  client.begin(create("/ready").op, create("/ready").record);
  await client.closed;
  group.release();
  assert.equal(store.tree.find("/part"), undefined);
  assert.equal(store.tree.find("/ready"), undefined);
});

test("a server without a leader refuses a client that has seen a later zxid", async (t) => {
  const { port, store, group } = await serve(t, { tickMs: 100 });
  const client = await RawClient.connect(t, port);
  group.report({ leader: undefined });
  await client.closed;
  const { zxid } = store;
  const ahead = new RawClient(t, port);
  ahead.send((out) => writeHandshake(out, { readOnly: true, lastZxid: zxid + 1 }));
  await ahead.closed;
  const reader = await RawClient.connect(t, port, { readOnly: true, lastZxid: zxid });
  assert.ok(reader.isReadOnly);
});

test("a server without a leader refuses new clients after one tick, and keeps its own for syncLimit", async (t) => {
  let now = 0;
  const { port, group } = await serve(t, { tickMs: 2000, syncLimit: 5, clock: { ...systemClock, now: () => now } });
  const client = await RawClient.connect(t, port, { timeoutMs: 40_000 });
  group.report({ leader: undefined });
  now = 10_000;
  await until("new clients are refused", () =>
    RawClient.connect(t, port).then(
      () => false,
      () => true,
    ),
  );
  assert.equal((await client.request(Read.getData, watched)).code, 0);
  now++;
  await client.closed;
});

test("a read-only client is disconnected when the leader returns, and a client that has waited for it stays", async (t) => {
  const { port, group } = await serve(t, { tickMs: 100, syncLimit: 1000 });
  const client = await RawClient.connect(t, port);
  group.report({ leader: undefined });
  const reader = await until("the server is read-only", async () => {
    const each = await RawClient.connect(t, port, { readOnly: true });
    return each.isReadOnly && each;
  });
  group.report({ leader: "n1" });
  await reader.closed;
  assert.equal((await client.request(Read.getData, watched)).code, 0);
});

test("a refused handshake ends a connection that has already sent requests", async (t) => {
  const { port, server, group } = await serve(t);
  group.hold();
  const client = new RawClient(t, port);
  client.send((out) => writeHandshake(out, { session: 5 }));
  client.begin(Read.getData, watched);
  await until(() => server.view.traffic.handshakes === 1);
  await nextTurn();
  group.release();
  await client.closed;
});

test("a snapshot from another server ends connections, so that clients ask for the changes", async (t) => {
  const { port, store, group } = await serve(t);
  const client = await RawClient.connect(t, port);
  const source = store.snapshot();
  const image = store.receive();
  for (let piece = source.next(); piece !== undefined; piece = source.next()) image.write(piece);
  store.install(image);
  group.group.emit({ type: "restored", index: 1 });
  await client.closed;
});

test("a write is not executed if an overloaded replica has rejected an earlier one", async (t) => {
  const { port, store, group } = await serve(t);
  const client = await RawClient.connect(t, port);
  const submit = group.group.submit.bind(group.group);
  let reject: (() => void) | undefined;
  // Reject in a microtask, like the real replica. It handles a request that is made from one of its callbacks only
  // after that callback has returned.
  group.group.submit = (command, onResponse) => {
    if (Buffer.from(command).includes("/ready")) queueMicrotask(reject!);
    if (!Buffer.from(command).includes("/part")) return submit(command, onResponse);
    reject = () => onResponse({ type: "rejected", reason: "overloaded", leader: "n1", definite: true });
    return 0;
  };
  for (const { op, record } of [create("/part"), create("/ready")]) client.begin(op, record);
  await client.closed;
  group.settle();
  assert.equal(store.tree.find("/ready"), undefined);
});

test("a handshake is refused if its result arrives with a state in which the session has ended", async (t) => {
  const { port, store, group } = await serve(t);
  const submit = group.group.submit.bind(group.group);
  group.group.submit = (command, onResponse) =>
    submit(command, (response) => {
      submit(encodeServerCommand({ type: "expire", sessions: store.sessions.all() }), () => onResponse(response));
    });
  await assert.rejects(RawClient.connect(t, port), ConnectionClosed);
});
