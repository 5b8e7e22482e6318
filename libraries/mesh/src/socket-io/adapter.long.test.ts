import assert from "node:assert/strict";
import { createServer } from "node:http";
import { test, type TestContext } from "node:test";

import { until } from "@quorate/testkit/wait";
import { Server, type ServerOptions } from "socket.io";

import { dropMessages, member, Warnings } from "../mesh.fixture.ts";
import { createAdapter } from "./adapter.ts";
import { connect, meshOf, next, serve } from "./servers.fixture.ts";
import { Wire } from "./wire.ts";

/** Starts two servers, in a mesh that has a third member without Socket.IO. */
async function twoServers(t: TestContext, timeoutMs = 60_000, options: Partial<ServerOptions> = {}) {
  const meshes = await meshOf(t, 3);
  const near = await serve(t, createAdapter(meshes[0]!, { timeoutMs }), options);
  const far = await serve(t, createAdapter(meshes[1]!, { timeoutMs }), options);
  for (const { sockets } of [near, far]) await until(async () => (await sockets.adapter.serverCount()) === 2);
  return { meshes, near, far };
}

test("a server that asks for connection state recovery is refused, because its clients would miss events", async (t) => {
  const adapter = createAdapter(await member(t, "a"));
  const refusal = { name: "TypeError", message: /Remove the connectionStateRecovery option/ };
  assert.throws(() => new Server({ adapter, connectionStateRecovery: {} }), refusal);
  assert.throws(() => new Server({ connectionStateRecovery: {} }).adapter(adapter), refusal);
});

class Id {
  readonly #text = "id-7";
  toJSON(): string {
    return this.#text;
  }
}

test("the clients of another instance get the same values as those of the sending one", async (t) => {
  const { near, far } = await twoServers(t);
  const clients = [await connect(t, near), await connect(t, far)];
  const user = { name: "Ada", passwordHash: "secret", toJSON: () => ({ name: "Ada" }) };
  const floats = Float32Array.of(1.5, 2.5);
  for (const [sent, expected] of [
    [user, { name: "Ada" }],
    [
      { id: new Id(), n: 1, describe() {} },
      { id: "id-7", n: 1 },
    ],
    [
      [new Date(0), new Date(Number.NaN), undefined, new Map([[1, 2]]), "\n"],
      ["1970-01-01T00:00:00.000Z", null, null, {}, "\n"],
    ],
    [
      { b: floats, 1: Buffer.of(10), a: floats.subarray(1) },
      { b: Buffer.from(floats.buffer), 1: Buffer.of(10), a: Buffer.from(floats.buffer, 4) },
    ],
    [Buffer.alloc(900_000, 7), Buffer.alloc(900_000, 7)],
  ]) {
    const received = Promise.all(clients.map((client) => next(client, "e")));
    near.emit("e", sent);
    assert.deepEqual(await received, [expected, expected]);
  }
});

test("a request goes on without an instance whose port is closed, before the mesh has noticed its crash", async (t) => {
  const { meshes, near, far } = await twoServers(t);
  await Promise.all([connect(t, near), connect(t, far)]);
  await meshes[1]!["member"].stop();
  // The first request may still go into the old connection.
  await near.fetchSockets();
  assert.equal((await near.fetchSockets()).length, 1);
  assert.equal(await near.sockets.adapter.serverCount(), 2);
});

test("a closed port of another member does not end the wait for a healthy instance", async (t) => {
  const { meshes, near, far } = await twoServers(t);
  await connect(t, far);
  const fetched = near.fetchSockets();
  for (const listener of meshes[0]!.refusalListeners) listener(meshes[2]!.address);
  assert.equal((await fetched).length, 1);
});

test("an instance still answers after it has cleaned up an empty namespace", async (t) => {
  const { near, far } = await twoServers(t, 60_000, { cleanupEmptyChildNamespaces: true });
  far.of(/^\/team-/);
  await connect(t, far);
  (await connect(t, far, "/team-1")).close();
  await until(() => !far._nsps.has("/team-1"));
  assert.equal((await near.fetchSockets()).length, 1);
});

test("a namespace gets no more requests once it has been cleaned up, or has another adapter", async (t) => {
  const { meshes, near, far } = await twoServers(t, 60_000, { cleanupEmptyChildNamespaces: true });
  far.of(/^\/team-/);
  const client = await connect(t, far, "/team-1");
  const names = ["/", "/team-1"];
  for (const name of names) far.of(name).on("ask", (answer) => answer(name));
  const ask = async () => (await Promise.all(names.map((name) => near.of(name).serverSideEmitWithAck("ask")))).flat();
  assert.deepEqual(await ask(), names);
  client.close();
  await until(() => !far._nsps.has("/team-1"));
  assert.deepEqual(await ask(), ["/"]);
  far.adapter(createAdapter(meshes[1]!, { key: "other" }));
  assert.deepEqual(await ask(), []);
});

test("disconnectSockets(true) closes the connections of another instance's clients", async (t) => {
  const { near, far } = await twoServers(t);
  await connect(t, far);
  const { conn } = [...far.sockets.sockets.values()][0]!;
  const close = t.mock.method(conn, "close");
  near.disconnectSockets(true);
  await near.fetchSockets();
  assert.equal(close.mock.callCount(), 1);
});

test("a request reaches a new server whose member is not listed yet", async (t) => {
  const meshes = await meshOf(t, 2);
  const near = await serve(t, createAdapter(meshes[0]!));
  const presence = meshes[0]!.reservedPresence("socket.io");
  const own = presence.list;
  t.mock.getter(Object.getPrototypeOf(presence), "list", () => own);
  const far = await serve(t, createAdapter(meshes[1]!));
  await connect(t, far);
  await far.fetchSockets();
  assert.equal((await near.fetchSockets()).length, 1);
});

test("a worker without clients emits, and closes in order", async (t) => {
  const [own, other] = await meshOf(t, 2);
  const received = next(await connect(t, await serve(t, createAdapter(other!))), "report");
  const worker = new Server(createServer(), { adapter: createAdapter(own!) });
  worker.emit("report", 7);
  await worker.close();
  await own!.close();
  assert.equal(await received, 7);
});

test("forgetting a server that has gone keeps the incomplete message of another", () => {
  const [sender, receiver] = [new Wire(), new Wire()];
  const [first, second] = sender.encode({ text: "x".repeat(300_000) }, false);
  receiver.decode(first!);
  receiver.forget((id) => id === sender.id);
  assert.equal(receiver.decode(second!)?.from, sender.id);
});

test("a broadcast reaches the instance's own clients before the caller's next statement takes effect", async (t) => {
  const { near } = await twoServers(t);
  const client = await connect(t, near);
  const events: unknown[] = [];
  client.on("e", (value) => events.push(value));
  const socket = near.sockets.sockets.get(client.id!)!;
  near.emit("e", "game over");
  socket.emit("e", "goodbye");
  socket.disconnect();
  await next(client, "disconnect");
  assert.deepEqual(events, ["game over", "goodbye"]);
});

test("a broadcast of a value that JSON cannot express throws to its caller", async (t) => {
  const { near } = await twoServers(t);
  assert.throws(() => near.emit("e", 1n), TypeError);
});

test("a request may take longer than five seconds if timeoutMs allows it", async (t) => {
  const { near, far } = await twoServers(t, 60_000);
  const asked = new Promise<(answer: string) => void>((resolve) => far.on("slow", resolve));
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const answers = near.serverSideEmitWithAck("slow");
  // Let only microtasks run before the real timers return, because the mesh needs them.
  await new Promise((resolve) => process.nextTick(resolve));
  t.mock.timers.tick(6000);
  t.mock.timers.reset();
  (await asked)("late");
  assert.deepEqual(await answers, ["late"]);
});

test("a broadcast leaves out the excepted clients of another instance", async (t) => {
  const { near, far } = await twoServers(t);
  const client = await connect(t, far);
  const first = next(client, "e");
  near.except(client.id!).emit("e", "for the others");
  near.emit("e", "for all");
  assert.equal(await first, "for all");
});

test("fetchSockets returns an answer that is larger than a message of the mesh", async (t) => {
  const { near, far } = await twoServers(t);
  far.on("connection", (socket) => (socket.data = { profile: "x".repeat(400_000) }));
  for (let i = 0; i < 3; i++) await connect(t, far);
  assert.deepEqual(
    (await near.fetchSockets()).map(({ data }) => data.profile.length),
    [400_000, 400_000, 400_000],
  );
});

test("a request succeeds although another instance lacks its namespace, whatever that is called", async (t) => {
  const { near, far } = await twoServers(t);
  for (const server of [near, far]) server.of(/^\/team-/);
  for (const name of ["/team-1", `/team-${"x".repeat(2000)}`]) {
    const client = await connect(t, near, name);
    client.on("ask", (answer) => answer("here"));
    assert.equal((await near.of(name).fetchSockets()).length, 1);
    assert.deepEqual(await near.of(name).timeout(60_000).emitWithAck("ask"), ["here"]);
  }
});

test("a request reaches a namespace that another instance has opened, although it has not announced that", async (t) => {
  const { near, far } = await twoServers(t);
  dropMessages(t, ({ type }) => type === "written" || type === "changes");
  for (const server of [near, far]) server.of(/^\/team-/);
  await connect(t, far, "/team-1");
  assert.equal((await near.of("/team-1").fetchSockets()).length, 1);
});

test("a handler of disconnect can fetch the sockets of a namespace that has been cleaned up", async (t) => {
  const { near, far } = await twoServers(t, 60_000, { cleanupEmptyChildNamespaces: true });
  far.of(/^\/team-/);
  const fetched = new Promise<unknown[]>((resolve) => {
    near.of(/^\/team-/).on("connection", (socket) => socket.on("disconnect", () => resolve(socket.nsp.fetchSockets())));
  });
  await connect(t, far, "/team-1");
  (await connect(t, near, "/team-1")).close();
  assert.equal((await fetched).length, 1);
});

test("requests from before, during and after the close of Socket.IO succeed, and the mesh waits for them", async (t) => {
  const { meshes, near, far } = await twoServers(t);
  const fetches: Promise<unknown[]>[] = [];
  near.on("connection", (socket) => socket.on("disconnect", () => void fetches.push(near.fetchSockets())));
  await Promise.all([connect(t, near), connect(t, far)]);
  const asked = new Promise<(answer: string) => void>((resolve) => far.on("slow", resolve));
  const slow = near.serverSideEmitWithAck("slow");
  fetches.push(near.fetchSockets());
  await near.close();
  fetches.push(near.fetchSockets());
  const request = t.mock.method(meshes[0]!["member"], "request");
  const closed = meshes[0]!.close({ timeoutMs: 60_000 });
  assert.deepEqual(
    (await Promise.all(fetches)).map(({ length }) => length),
    [2, 1, 1],
  );
  // Let the handover end, and check that the member does not go on to leave.
  await request.mock.calls[0]!.result;
  await new Promise(setImmediate);
  assert.equal(request.mock.callCount(), 1);
  (await asked)("late");
  assert.deepEqual(await slow, ["late"]);
  await closed;
});

test("a server that has closed can still ask, and is no longer asked", async (t) => {
  const { meshes, near, far } = await twoServers(t);
  await connect(t, far);
  await near.close();
  assert.equal(meshes[0]!.listenerCount("leave"), 0);
  assert.equal((await near.fetchSockets()).length, 1);
  assert.equal(await far.sockets.adapter.serverCount(), 1);
});

test("the answer of a server that was not yet listed at the time of the request does not count", async (t) => {
  const { meshes, near, far } = await twoServers(t);
  const asked = new Promise<(answer: string) => void>((resolve) => far.on("ask", resolve));
  const answers = near.serverSideEmitWithAck("ask");
  const late = new Server({ adapter: createAdapter(meshes[2]!) });
  await new Promise((resolve) => late.on("ask", (answer) => resolve(answer("late"))));
  // This answer follows the first one on the connection.
  late.on("echo", (answer) => answer());
  far.on("echo", (answer) => answer());
  await until(async () => (await near.sockets.adapter.serverCount()) === 3);
  await near.serverSideEmitWithAck("echo");
  (await asked)("far");
  assert.deepEqual(await answers, ["far"]);
});

test("an application that deletes all its data does not delete the list of servers", async (t) => {
  const { meshes, near, far } = await twoServers(t);
  await connect(t, far);
  assert.deepEqual(meshes[0]!.names(), []);
  assert.throws(() => meshes[0]!.delete("\0socket.io"), TypeError);
  assert.equal((await near.fetchSockets()).length, 1);
});

test("an answer goes only to the member that has asked", async (t) => {
  const { meshes, near } = await twoServers(t);
  const types: string[] = [];
  dropMessages(t, ({ type }, from) => from === meshes[1]!.address && types.push(type) < 0);
  await near.fetchSockets();
  assert.deepEqual(
    types.filter((type) => type === "direct" || type === "published"),
    ["direct"],
  );
});

test("a local broadcast with acknowledgements does not wait for other instances", async (t) => {
  const { near } = await twoServers(t);
  (await connect(t, near)).on("ask", (answer) => answer("here"));
  assert.deepEqual(await near.local.timeout(60_000).emitWithAck("ask"), ["here"]);
});

test("a request times out if an instance does not answer", async (t) => {
  const { near } = await twoServers(t, 20);
  await assert.rejects(near.serverSideEmitWithAck("unheard"), { code: "unavailable", message: /only 0 of 1/ });
});

test("the timeout of one fetchSockets call overrides the adapter's", { timeout: 20_000 }, async (t) => {
  const { meshes, near } = await twoServers(t);
  dropMessages(t, (_, from) => from === meshes[1]!.address);
  await assert.rejects(near.timeout(20).fetchSockets(), { code: "unavailable" });
});

test("fetchSockets leaves out the session store of express-session, which has cycles", async (t) => {
  const { near, far } = await twoServers(t, 5000);
  const { id } = await connect(t, far);
  const sessionStore: Record<string, unknown> = {};
  sessionStore["self"] = sessionStore;
  Object.assign(far.sockets.sockets.get(id!)!.handshake, { sessionStore });
  assert.equal((await near.fetchSockets())[0]?.id, id);
});

test("an instance that calls the callback twice gives only one answer", async (t) => {
  const { meshes, near, far } = await twoServers(t);
  const third = await serve(t, createAdapter(meshes[2]!));
  for (const { sockets } of [near, far]) await until(async () => (await sockets.adapter.serverCount()) === 3);
  const hasAnswered = new Promise((resolve) => near.on("answered", resolve));
  far.on("ask", (answer) => [answer("first"), answer("second"), far.serverSideEmit("answered")]);
  // The third instance keeps the request open until both calls have had their effect.
  third.on("ask", (answer) => void hasAnswered.then(() => answer("third")));
  assert.deepEqual(await near.serverSideEmitWithAck("ask"), ["first", "third"]);
});

test("a request gets the last answer of an instance that closes, and does not wait for one that has gone", async (t) => {
  const { meshes, near, far } = await twoServers(t);
  const unheard = near.serverSideEmitWithAck("unheard");
  far.on("stop", (answer) => [answer("stopping"), answer("twice"), far.sockets.adapter.close()]);
  assert.deepEqual([await near.serverSideEmitWithAck("stop"), await unheard], [["stopping"], []]);

  const third = await serve(t, createAdapter(meshes[2]!));
  await until(async () => (await near.sockets.adapter.serverCount()) === 2);
  await meshes[2]!["member"].stop();
  const calls = Promise.all([near.fetchSockets(), near.timeout(60_000).emitWithAck("ask")]);
  // A successor at the same address shows at once that the member has crashed.
  meshes.push(await member(t, "successor", { listen: meshes[2]!.address, seeds: [meshes[0]!.address] }));
  assert.deepEqual(await calls, [[], []]);
  await third.close();
});

/** Makes calls while the time of day is 15 s earlier, so that they arrive as if a partition had delayed them. */
function earlier(t: TestContext, work: () => void): void {
  const wallMs = Date.now() - 15_000;
  const clock = t.mock.method(Date, "now", () => wallMs);
  work();
  clock.mock.restore();
}

test("a late call affects only the sockets that were there when it was made", async (t) => {
  const { near, far } = await twoServers(t);
  const clients = [await connect(t, far), await connect(t, far)];
  for (const { handshake } of far.sockets.sockets.values()) handshake.issued -= 60_000;
  earlier(t, () => far.local.in(clients[0]!.id!).socketsJoin("room"));
  clients.push(await connect(t, far));
  far.local.socketsJoin(["room", "new room"]);
  const events = clients.map((): unknown[] => []);
  for (const [at, client] of clients.entries()) client.on("e", (text) => events[at]!.push(text));
  earlier(t, () => {
    near.to(["room", "new room"]).emit("e", "to the room");
    near.emit("e", "to all");
    near.in("room").socketsJoin("game");
    near.to("game").emit("e", "to the game");
    near.in("new room").disconnectSockets();
  });
  near.to("room").emit("e", "now");
  await until("all have the last event", () => events.every((each) => each.includes("now")));
  assert.deepEqual(events, [["to the room", "to all", "to the game", "now"], ["to all", "now"], ["now"]]);
  far.local.disconnectSockets();
  assert.equal(far.sockets.adapter.rooms.size, 0);
});

test("a new socket misses no event of an instance whose clock is behind", async (t) => {
  const { meshes, near, far } = await twoServers(t);
  const client = await connect(t, far);
  for (const mesh of meshes.slice(0, 2)) {
    const skew = t.mock.getter(mesh, "hasClockSkew", () => true);
    earlier(t, () => near.emit("e", "first"));
    near.emit("e", "second");
    const events: unknown[] = [];
    client.on("e", (text) => events.push(text));
    await until("the last event has arrived", () => events.includes("second"));
    assert.deepEqual(events, ["first", "second"]);
    skew.mock.restore();
  }
});

test("applications with different keys do not see each other", async (t) => {
  const mesh = await member(t, "a");
  const [shop, blog] = [await serve(t, createAdapter(mesh, { key: "shop" })), await serve(t, createAdapter(mesh))];
  await connect(t, shop);
  assert.deepEqual(await blog.fetchSockets(), []);
});

test("after the mesh has closed, Socket.IO serves the instance's own clients, with one warning", async (t) => {
  const logger = new Warnings();
  const mesh = await member(t, "a", { logger });
  const server = await serve(t, createAdapter(mesh));
  const client = await connect(t, server);
  await mesh.close();
  for (const value of [1, 2]) {
    server.emit("e", value);
    assert.equal(await next(client, "e"), value);
  }
  server.of(/^\/team-/);
  await connect(t, server, "/team-1");
  assert.equal((await server.of("/team-1").fetchSockets()).length, 1);
  assert.deepEqual(
    logger.all.map(({ reason }) => reason),
    ["alone"],
  );
});

test("a long message of which a part is lacking is dropped, and is not mixed with the next one", () => {
  const [sender, receiver] = [new Wire(), new Wire()];
  const [first, second, third] = ["a", "b", "c"].map((letter) => sender.encode([letter.repeat(300_000)], false));
  const decoded = [first![0]!, second![1]!, ...third!].map((part) => receiver.decode(part)?.message);
  assert.deepEqual(decoded, [undefined, undefined, undefined, ["c".repeat(300_000)]]);
});

test("numbers that JSON cannot represent reach the parser of another instance", () => {
  const values = { numbers: [Number.NaN, Infinity, -Infinity, 1] };
  assert.deepEqual(new Wire().decode(new Wire().encode(values, true)[0]!)?.message, values);
});
