import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "@quorate/testkit/wait";

import { run } from "../service-harness.fixture.ts";
import { Keyring } from "../wire/keyring.ts";
import { RpcClient } from "./client.fixture.ts";
import { encodeAny } from "./any.fixture.ts";

const NO_ERROR = { Error: "", Seq: 1 };

test("a handshake is required, and possible once", async (t) => {
  const { addresses } = await run(t, "a");
  const early = await RpcClient.connect(addresses.rpc.port);
  assert.deepEqual(await early.request("members"), { Error: "Handshake required", Seq: 1 });
  assert.equal(await early.next(), undefined, "the agent closes the connection");
  const client = await RpcClient.connect(addresses.rpc.port);
  t.after(() => client.close());
  assert.deepEqual(await client.request("handshake", { Version: 2 }), { Error: "Unsupported IPC version", Seq: 1 });
  assert.deepEqual(await client.request("handshake", { Version: 1 }), NO_ERROR);
  assert.deepEqual(await client.request("handshake", { Version: 1 }), { Error: "Handshake already performed", Seq: 1 });
});

test("with a password, clients must authenticate", async (t) => {
  const { addresses } = await run(t, "a", { rpcAuthKey: "secret" });
  const client = await RpcClient.connected(addresses.rpc.port);
  t.after(() => client.close());
  const required = { Error: "Authentication required", Seq: 1 };
  assert.deepEqual(await client.request("event", { Name: "x", Payload: new Uint8Array(9), Coalesce: false }), required);
  assert.deepEqual(await client.request("auth", { AuthKey: "secre" }), {
    Error: "Invalid authentication token",
    Seq: 1,
  });
  assert.deepEqual(await client.request("members"), required);
  assert.deepEqual(await client.request("auth", { AuthKey: "secret" }), NO_ERROR);
  assert.deepEqual(await client.request("members"), NO_ERROR);
  assert.equal(((await client.next()) as { Members: unknown[] }).Members.length, 1);
  await client.request("auth", { AuthKey: "guess" });
  assert.equal(await client.request("members"), undefined);
});

test("keys are for clients with a password", async (t) => {
  const key = Uint8Array.from({ length: 32 }, (_, index) => index);
  const keys = async (rpcAuthKey?: string): Promise<unknown> => {
    const keyring = new Keyring([key]);
    const { addresses } = await run(t, "a", { keyring, ...(rpcAuthKey && { rpcAuthKey }) });
    const client = await RpcClient.connected(addresses.rpc.port);
    t.after(() => client.close());
    if (rpcAuthKey !== undefined) await client.request("auth", { AuthKey: rpcAuthKey });
    return client.request("list-keys");
  };
  const refusal = "key operations need a client with a password, and this agent has no RPC password";
  assert.deepEqual(await keys(), { Error: refusal, Seq: 1 });
  assert.deepEqual(await keys("secret"), NO_ERROR);
});

test("an unknown command ends the connection", async (t) => {
  const { addresses } = await run(t, "a");
  const client = await RpcClient.connected(addresses.rpc.port);
  assert.deepEqual(await client.request("dance"), { Error: "Unsupported command", Seq: 1 });
  assert.equal(await client.next(), undefined);
});

test("a stream delivers events that match its filter until it is stopped", async (t) => {
  const { addresses, service } = await run(t, "a");
  const client = await RpcClient.connected(addresses.rpc.port);
  t.after(() => client.close());
  assert.deepEqual(await client.request("stream", { Type: "user:deploy,member-dance" }, 7), {
    Error: "Invalid event filter",
    Seq: 7,
  });
  assert.deepEqual(await client.request("stream", { Type: "user:deploy" }, 7), { Error: "", Seq: 7 });
  assert.deepEqual(await client.request("stream", { Type: "*" }, 7), {
    Error: "Stream with given sequence exists",
    Seq: 7,
  });
  await service.agent.userEvent("other", new Uint8Array(0), false);
  await service.agent.userEvent("deploy", Uint8Array.from([1]), false);
  assert.deepEqual(await client.next(), { Error: "", Seq: 7 });
  assert.deepEqual(await client.next(), {
    Event: "user",
    LTime: 2,
    Name: "deploy",
    Payload: Uint8Array.from([1]),
    Coalesce: false,
  });
  assert.deepEqual(await client.request("stop", { Stop: 7 }, 8), { Error: "", Seq: 8 });
  await service.agent.userEvent("deploy", Uint8Array.from([2]), false);
  assert.deepEqual(await client.request("stop", { Stop: 7 }, 9), { Error: "", Seq: 9 }, "no event was sent before");
});

test("a client of another agent responds to a query", async (t) => {
  const a = await run(t, "a");
  const b = await run(t, "b");
  await b.service.agent.join([a.address], false);
  const answering = await RpcClient.connected(b.addresses.rpc.port);
  t.after(() => answering.close());
  await answering.request("stream", { Type: "query" }, 3);
  const asking = await RpcClient.connected(a.addresses.rpc.port);
  t.after(() => asking.close());
  const query = {
    Name: "load",
    Payload: Uint8Array.from([5]),
    Timeout: 2_000_000_000,
    FilterNodes: ["b"],
    RequestAck: true,
  };
  assert.deepEqual(await asking.request("query", query, 4), { Error: "", Seq: 4 });

  assert.deepEqual(await answering.next(), { Error: "", Seq: 3 });
  const event = (await answering.next()) as { ID: number; Name: string };
  assert.equal(event.Name, "load");
  const answer = { ID: event.ID, Payload: Uint8Array.from([6]) };
  assert.deepEqual(await answering.request("respond", answer, 5), { Error: "", Seq: 5 });
  assert.deepEqual(await answering.request("respond", answer, 6), { Error: "No pending queries matching ID", Seq: 6 });

  const received: unknown[] = [];
  for (let i = 0; i < 3; i++) {
    assert.deepEqual(await asking.next(), { Error: "", Seq: 4 });
    received.push(await asking.next());
  }
  assert.deepEqual(received, [
    { Type: "ack", From: "b", Payload: null },
    { Type: "response", From: "b", Payload: Uint8Array.from([6]) },
    { Type: "done", From: "", Payload: null },
  ]);
});

test("names of internal queries are refused, except for the ping", async (t) => {
  const { addresses } = await run(t, "a");
  const client = await RpcClient.connected(addresses.rpc.port);
  t.after(() => client.close());
  const ask = (Name: string): Promise<unknown> => client.request("query", { Name, Payload: new Uint8Array(0) });
  assert.match(((await ask("_serf_conflict")) as { Error: string }).Error, /cannot contain the '_serf_' prefix/);
  assert.deepEqual(await ask("_serf_ping"), NO_ERROR);
});

test("a monitor receives the last log lines, then new ones, from its level on", async (t) => {
  const { addresses, service } = await run(t, "a");
  const client = await RpcClient.connected(addresses.rpc.port);
  t.after(() => client.close());
  assert.match(
    ((await client.request("monitor", { LogLevel: "loud" })) as { Error: string }).Error,
    /Unknown log level: LOUD/,
  );
  assert.deepEqual(await client.request("monitor", { LogLevel: "info" }, 2), { Error: "", Seq: 2 });
  await client.next();
  const { Log: first } = (await client.next()) as { Log: string };
  assert.match(first, /^\d{4}\/\d\d\/\d\d \d\d:\d\d:\d\d \[INFO\] agent: agent started address=127/);
  service.logs.logger.debug("too detailed");
  service.logs.logger.warn({ node: "b" }, "important");
  for (;;) {
    await client.next();
    const { Log: line } = (await client.next()) as { Log: string };
    assert.doesNotMatch(line, /too detailed/);
    if (line.endsWith("[WARN] agent: important node=b")) break;
  }
});

test("requests are answered in order", async (t) => {
  const { addresses } = await run(t, "a");
  const client = await RpcClient.connected(addresses.rpc.port);
  t.after(() => client.close());
  for (let seq = 1; seq <= 50; seq++) client.send({ Command: "stop", Seq: seq }, { Stop: 0 });
  for (let seq = 1; seq <= 50; seq++) assert.deepEqual(await client.next(), { Error: "", Seq: seq });
});

test("malformed and too large requests end only their own connection", async (t) => {
  const { addresses, service } = await run(t, "a");
  const hostile: readonly Uint8Array[] = [
    Uint8Array.from([0xc1]),
    Uint8Array.from([0x01]),
    encodeAny({ Command: "members", Seq: -1 }),
    encodeAny({ Command: 5, Seq: 1 }),
    Uint8Array.from([0x81, 0xdb, 0x7f, 0xff, 0xff, 0xff, ...new Uint8Array(2 << 20)]),
    new Uint8Array(2 << 20).fill(0x91),
  ];
  for (const bytes of hostile) {
    const client = await RpcClient.connect(addresses.rpc.port);
    client.raw(bytes);
    assert.equal(await client.next(), undefined);
  }
  for (let seed = 0; seed < 200; seed++) {
    const client = await RpcClient.connected(addresses.rpc.port);
    client.raw(Uint8Array.from({ length: 60 }, (_, i) => (Math.imul(seed * 61 + i, 0x9e3779b1) >>> 13) & 0xff));
    client.close();
  }
  const client = await RpcClient.connected(addresses.rpc.port);
  t.after(() => client.close());
  assert.deepEqual(await client.request("members"), NO_ERROR);
  await until("the agent still runs", () => service.agent.members().length === 1);
});

test("a client that does not read its replies does not fill the agent's memory", async (t) => {
  const { addresses, service } = await run(t, "a");
  const slow = await RpcClient.connected(addresses.rpc.port);
  t.after(() => slow.close());
  slow.pause();
  await service.agent.setTags({ long: "x".repeat(480) });
  const before = process.memoryUsage().rss;
  const request = encodeAny({ Command: "members", Seq: 2 });
  const many = Buffer.concat(Array.from({ length: 20_000 }, () => request));
  for (let i = 0; i < 10; i++) slow.raw(many);
  const other = await RpcClient.connected(addresses.rpc.port);
  t.after(() => other.close());
  for (let i = 0; i < 50; i++) {
    assert.deepEqual(await other.request("stop", { Stop: 0 }), NO_ERROR);
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
  // All replies together take 130 MB, so the agent must not have buffered them.
  assert.ok(process.memoryUsage().rss - before < 64 << 20);
});
