import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { test } from "node:test";

import { type Address, ListenError, parseAddress, Port } from "@quorate/net";
import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import { dropMessages, member, Warnings } from "./mesh.fixture.ts";
import { Mesh, type MeshChange } from "./mesh.ts";

test("a member has the data when its join resolves, and observes changes and members", async (t) => {
  const a = await member(t, "a");
  a.counter("visits").increment(2);
  a.set("users").add("u7");
  a.register("cart").set({ pens: 3 });
  a.presence("room").track("u7", { typing: true });
  const b = await member(t, "b", { seeds: [a.address] });
  assert.equal(b.counter("visits").value, 2);
  assert.deepEqual(b.set("users").values, ["u7"]);
  assert.deepEqual(b.register("cart").values, [{ pens: 3 }]);
  assert.deepEqual(b.presence("room").list, [{ key: "u7", value: { typing: true }, member: "a" }]);

  const events: (MeshChange | string)[] = [];
  await once(b, "join");
  await new Promise(setImmediate);
  b.on("change", (change) => events.push(change));
  b.on("leave", ({ name }) => events.push(`${name} has left`));
  assert.equal(a.set("users").delete("u7"), true);
  await a.replicated(2);
  assert.equal(b.set("users").has("u7"), false);
  await a.close();
  await until("a has left", () => events.includes("a has left"));
  assert.deepEqual(events[0], { type: "set", name: "users", keys: ["u7"] });
  assert.ok(events.some((event) => typeof event === "object" && event.name === "room"));
  assert.deepEqual(b.presence("room").list, []);
  assert.deepEqual(b.members, [{ name: "b", address: b.address, tags: {} }]);
  assert.throws(() => a.counter("visits").increment(), { code: "closed" });
  await assert.rejects(a.replicated(1), { code: "closed" });
});

test("a join waits for a seed with data, although one that knows little answers first", async (t) => {
  const [fresh, old] = await Promise.all([member(t, "fresh"), member(t, "old")]);
  fresh.counter("starts").increment();
  old.set("revoked").add("t1");
  let answers = 0;
  dropMessages(t, ({ type }, from) => from === old.address && type === "welcome" && answers++ === 0);
  const mesh = await member(t, "a", { seeds: [fresh.address, old.address] });
  assert.deepEqual([mesh.set("revoked").values, mesh.counter("starts").value], [["t1"], 1]);
});

test("a seed may be another name for a member, even for this one", async (t) => {
  const earlier = await member(t, "earlier");
  await earlier.close();
  const alias = earlier.address.replace("127.0.0.1", "localhost");
  const logger = new Warnings();
  const a = await member(t, "a", { listen: earlier.address, seeds: [alias], logger });
  a.counter("visits").increment();
  const b = await member(t, "b", { seeds: [alias] });
  assert.deepEqual([b.counter("visits").value, logger.all], [1, []]);
  await Promise.all([a.close({ timeoutMs: Infinity }), b.close({ timeoutMs: Infinity })]);
});

test("only the member that takes the last copy of the data with it warns", async (t) => {
  const loggers = [new Warnings(), new Warnings(), new Warnings(), new Warnings()];
  const a = await member(t, "a", { logger: loggers[0] });
  const b = await member(t, "b", { logger: loggers[1], seeds: [a.address] });
  const durable = await member(t, "durable", { logger: loggers[2], dataDir: temporaryDirectory(t) });
  const present = await member(t, "present", { logger: loggers[3] });
  for (const mesh of [a, durable]) mesh.counter("visits").increment();
  present.presence("room").track("ada", {});
  for (const mesh of [a, b, durable, present]) await mesh.close();
  assert.deepEqual(
    loggers.map(({ all }) => all.map(({ reason }) => reason).join()),
    ["", "lastCopy", "", ""],
  );
});

test("a member that was pruned says so in the log, unless it has a listener for that", async (t) => {
  const logger = new Warnings();
  const mesh = await member(t, "a", { logger });
  await new Promise(setImmediate);
  let heard = 0;
  mesh.once("pruned", () => heard++);
  for (let i = 0; i < 2; i++) mesh["onOutput"]({ type: "pruned" });
  await logger.of("pruned");
  assert.deepEqual([heard, logger.all.length], [1, 1]);
});

test("a member whose clock is far from the others' warns", async (t) => {
  const logger = new Warnings();
  const a = await member(t, "a");
  const b = await member(t, "b", { seeds: [a.address], logger });
  await b["member"].request({ type: "clock", wallMs: Date.now() + 3_600_000 });
  assert.match(await logger.of("clock"), /clock is 3[56]\d\d\.\d s ahead of the other members/);
  assert.ok(b.hasClockSkew);
});

test("the presence of a crashed member leaves no names behind", async (t) => {
  const a = await member(t, "a");
  a.presence("room/1").track("ada", {});
  const b = await member(t, "b", { seeds: [a.address] });
  assert.deepEqual(b.names("room/"), ["room/1"]);
  // A successor at the same address shows at once that the member has ended.
  await a["member"].stop();
  await member(t, "successor", { listen: a.address, seeds: [b.address] });
  await until("the crash is noticed", () => b.presence("room/1").list.length === 0);
  assert.deepEqual(b.names("room/"), []);
  b.counter("room/1").increment();
});

test("track, list and membership events do not read a crashed member's presence entries", async (t) => {
  const a = await member(t, "a", { pruneAfterMs: 600_000 });
  for (let i = 0; i < 100; i++) a.presence("online").track(`gone ${i}`, {});
  const b = await member(t, "b", { seeds: [a.address], pruneAfterMs: 600_000 });
  const table: Record<"get" | "keys" | "forEach", (...args: unknown[]) => unknown> =
    b["member"].node.replica.store["table"];
  const get = t.mock.method(table, "get").mock;
  const [keys, forEach] = [t.mock.method(table, "keys").mock, t.mock.method(table, "forEach").mock];
  await a["member"].stop();
  const successor = await member(t, "successor", { listen: a.address, seeds: [b.address], pruneAfterMs: 600_000 });
  await until("the crash is noticed", () => b.members.every(({ name }) => name !== "a"));
  for (const calls of [get, keys, forEach]) calls.resetCalls();

  b.presence("online").track("ada", {});
  successor.presence("online").track("ada", {});
  successor.setTags({ state: "ready" });
  await Promise.all([successor.replicated(2), once(b, "update")]);
  assert.deepEqual(
    b.presence("online").list.map((entry) => entry.member),
    ["b", "successor"],
  );
  assert.deepEqual(new Set(get.calls.map((call) => call.arguments[1])), new Set(["ada"]));
  assert.deepEqual([keys.callCount(), forEach.callCount()], [0, 0]);
});

test("handlers of connections that close at shutdown can untrack", async (t) => {
  const a = await member(t, "a");
  const room = a.presence("room");
  room.track("u7", {});
  const leaving = a.close();
  room.untrack("u7");
  await leaving;
  room.untrack("u7");
  assert.deepEqual(room.list, []);
  assert.throws(() => room.track("u8", {}), { code: "closed" });
});

test("concurrent writes are siblings, and an add wins over a concurrent delete", async (t) => {
  const a = await member(t, "a");
  a.set("users").add("u7");
  const b = await member(t, "b", { seeds: [a.address] });
  a.register("cart").set(1);
  b.register("cart").set(2);
  a.set("users").delete("u7");
  b.set("users").add("u7");
  await Promise.all([a.replicated(2), b.replicated(2)]);
  for (const mesh of [a, b]) {
    assert.deepEqual(new Set(mesh.register("cart").values), new Set([1, 2]));
    assert.ok(mesh.set("users").has("u7"));
  }
  b.register("cart").set(3);
  await b.replicated(2);
  assert.deepEqual(a.register("cart").values, [3]);
});

test("the later of two concurrent values comes first, and all members break a tie alike", async (t) => {
  const a = await member(t, "a");
  const b = await member(t, "b", { seeds: [a.address] });
  const nowMs = Date.now();
  const clock = t.mock.method(Date, "now");
  for (const laterMs of [20, 0, -20]) {
    clock.mock.mockImplementation(() => nowMs);
    a.register(`${laterMs}`).set("a");
    clock.mock.mockImplementation(() => nowMs + laterMs);
    b.register(`${laterMs}`).set("b");
  }
  clock.mock.restore();
  await Promise.all([a.replicated(2), b.replicated(2)]);
  for (const mesh of [a, b])
    assert.deepEqual(
      ["20", "0", "-20"].map((name) => mesh.register<string>(name).values.join("")),
      ["ba", "ab", "ab"],
    );
});

test("the writes and the messages of one turn leave at its end, in one batch each", async (t) => {
  const a = await member(t, "a");
  await member(t, "b", { seeds: [a.address] });
  const sent: string[] = [];
  dropMessages(t, ({ type }) => {
    if (type === "written" || type === "published") sent.push(type);
    return false;
  });
  for (let turn = 0; turn < 100; turn++) {
    for (const name of ["x", "y"]) {
      a.counter(name).increment();
      a.publish("news", name);
    }
    await new Promise(setImmediate);
    assert.deepEqual(sent.splice(0), ["written", "published"]);
  }
});

test("a listener reads its own writes", async (t) => {
  const a = await member(t, "a");
  a.counter("first").increment();
  const value = await new Promise((resolve) => {
    a.once("change", () => {
      a.counter("second").increment();
      resolve(a.counter("second").value);
    });
  });
  assert.equal(value, 1);
});

test("the data survives a restart of all members", async (t) => {
  const dataDir = temporaryDirectory(t);
  const first = await member(t, "a", { dataDir });
  await assert.rejects(member(t, "b", { dataDir }), /in use|locked/);
  first.counter("visits").increment(5);
  first.presence("room").track("u7", {});
  await first.close();
  const second = await member(t, "a", { dataDir });
  second.counter("visits").increment();
  assert.equal(second.counter("visits").value, 6);
  assert.deepEqual(second.presence("room").list, []);
  await second.close();
});

test("a wait for more replicas than there are ends with the number reached", async (t) => {
  const a = await member(t, "a");
  a.counter("visits").increment();
  await assert.rejects(a.replicated(2, { timeoutMs: 1 }), {
    code: "unavailable",
    reason: "timeout",
    outcome: "unknown",
    message: /1 of 2/,
  });
});

test("a wrong or missing secret is an error", async (t) => {
  const logger = new Warnings();
  const a = await member(t, "a", { secret: "a secret of the mesh", logger });
  for (const secret of ["another mesh's secret", undefined]) {
    await assert.rejects(member(t, "b", { secret, seeds: [a.address] }), { code: "refused", reason: "wrongSecret" });
  }
  await logger.of("wrongSecret");
  assert.equal(a.members.length, 1);
});

test("a member with seeds needs a secret or a cluster's name, because applications share the default port", async (t) => {
  const joining = Mesh.join({ name: "a", listen: "127.0.0.1:0", seeds: [(await member(t, "other")).address] });
  t.after(async () => (await joining.catch(() => {}))?.close());
  await assert.rejects(joining, { name: "TypeError", message: /needs a secret, or .*cluster: "/ });
});

test("members share a mesh only if they have the same name for it, with or without a secret", async (t) => {
  for (const secret of [undefined, "a secret of the mesh"]) {
    const seeds = [(await member(t, "a", { secret, cluster: "shop" })).address];
    for (const cluster of ["blog", ["", "blog"]])
      await assert.rejects(member(t, "b", { secret, cluster, seeds }), { reason: "wrongSecret", message: /cluster/ });
    const renamed = await member(t, "c", { secret, cluster: ["shop", "store"], seeds });
    await until(() => renamed.members.length === 2);
  }
  const seeds = [(await member(t, "alone", { cluster: undefined })).address];
  await assert.rejects(member(t, "b", { cluster: ["", "blog"], seeds }), { reason: "wrongSecret" });
  for (const cluster of ["", [], [""], ["shop", 1 as never]])
    await assert.rejects(member(t, "b", { cluster }), /cluster must be a name/);
});

test("a member that listens on both IP versions names an IPv4 peer by its IPv4 address", async (t) => {
  const logger = new Warnings();
  const a = await member(t, "a", {
    listen: "[::]:0",
    advertise: "127.0.0.1:0",
    secret: "a secret of the mesh",
    logger,
  });
  await assert.rejects(member(t, "b", { seeds: [a.address] }), { reason: "wrongSecret" });
  assert.match(await logger.of("wrongSecret"), /^127\.0\.0\.1:\d+ has a different secret/);
});

test("a seed with another secret is an error, although another seed has answered", async (t) => {
  const secret = "a mistyped secret";
  const [old, fresh] = await Promise.all([
    member(t, "old", { secret: "a secret of the mesh" }),
    member(t, "fresh", { secret }),
  ]);
  await assert.rejects(member(t, "b", { secret, seeds: [old.address, fresh.address] }), { reason: "wrongSecret" });
});

test("a seed that has failed causes a warning, although another one has answered", async (t) => {
  const [gone, a, logger] = [await member(t, "gone"), await member(t, "a"), new Warnings()];
  await gone.close();
  await member(t, "b", { seeds: [gone.address, a.address], logger });
  assert.ok((await logger.of("unreachable")).startsWith(`some seeds have not answered (${gone.address}: unreachable)`));
});

test("a member listens on IPv4 alone if the machine has no IPv6", async (t) => {
  const listen = Reflect.get(Port.prototype, "listen");
  const { mock } = t.mock.method(Port.prototype, "listen", async function (this: Port, address: Address) {
    if (address.host === "::") throw new ListenError(address, new Error("address family not supported"));
    return listen.call(this, { host: "127.0.0.1", port: 0 });
  });
  await member(t, "a", { listen: undefined, secret: "a secret of the mesh" });
  assert.deepEqual(mock.calls[1]!.arguments, [{ host: "0.0.0.0", port: 7946 }]);
});

test("values are not readable on the wire", async (t) => {
  const seen: Buffer[] = [];
  let port = 0;
  const tap = createServer((from) => {
    const to = connect(port, "127.0.0.1");
    from
      .on("data", (chunk: Buffer) => seen.push(chunk))
      .pipe(to)
      .pipe(from);
    for (const socket of [from, to]) socket.on("error", () => [from.destroy(), to.destroy()]);
  });
  await once(tap.listen(0, "127.0.0.1"), "listening");
  const a = await member(t, "a", { secret: "a secret of the mesh" });
  port = parseAddress(a.address)!.port;
  const seeds = [`127.0.0.1:${(tap.address() as { port: number }).port}`];
  const b = await member(t, "name of b", { secret: "a secret of the mesh", seeds });
  t.after(() => tap.close());
  assert.equal(b.members.length, 2);
  assert.ok(seen.length > 0 && !Buffer.concat(seen).includes("name of b"));
});

test("a member without an answering seed works alone, with a warning", async (t) => {
  const gone = await member(t, "gone");
  await gone.close();
  const logger = new Warnings();
  const a = await member(t, "a", { seeds: [gone.address], logger });
  await logger.of("unreachable");
  a.counter("visits").increment();
  const b = await member(t, "b", { listen: gone.address });
  await until("the seed is found", () => b.counter("visits").value === 1);
});

test("one name with two types is an error, or a warning if both were created concurrently", async (t) => {
  const loggers = [new Warnings(), new Warnings()];
  const a = await member(t, "a", { logger: loggers[0] });
  const b = await member(t, "b", { seeds: [a.address], logger: loggers[1] });
  const early = a.set("visits");
  a.counter("visits").increment();
  const wrongType = { code: "refused", reason: "wrongType", message: /"visits" is a counter and is used as a set/ };
  assert.throws(() => a.set("visits"), wrongType);
  assert.throws(() => early.add("x"), wrongType);
  b.set("visits").add("x");
  for (const logger of loggers) await logger.of("wrongType");
  assert.deepEqual([b.counter("visits").value, a.set("visits").values], [1, ["x"]]);
});

test("invalid values are rejected and change nothing", async (t) => {
  const a = await member(t, "a");
  assert.throws(() => a.register("r").set("x".repeat(70_000)), { name: "RangeError", message: /70002 bytes/ });
  assert.throws(() => a.set("s").add("x".repeat(1025)), { name: "RangeError" });
  assert.throws(() => a.set("s").add("\ud800"), TypeError);
  assert.throws(() => a.register<unknown>("r").set({ at: new Date() }), /r.at is a Date/);
  assert.throws(() => a.register<unknown>("r").set(undefined), TypeError);
  assert.throws(() => a.counter("c").increment(0.5), RangeError);
  assert.deepEqual([a.register("r").values, a.set("s").size, a.counter("c").value], [[], 0, 0]);
});

test("calls that take no options reject them, instead of deleting more than was meant", async (t) => {
  const mesh = await member(t, "a");
  assert.throws(() => mesh.delete("names", { key: "a" } as never), /takes no options/);
  assert.throws(() => mesh.names("", { limit: 1 } as never), /takes no options/);
});

test("invalid options are rejected, and without a secret all addresses are on this machine", async () => {
  await assert.rejects(Mesh.join({ name: "a", secret: "short" }), /at least 16 characters/);
  for (const options of [{ listen: "0.0.0.0" }, { seeds: ["10.0.0.2"] }, { advertise: "10.0.0.1" }]) {
    await assert.rejects(Mesh.join({ name: "a", ...options }), /needs a secret/);
  }
  await assert.rejects(Mesh.join({ name: "" }), /name must be/);
  await assert.rejects(Mesh.join({ name: "a", seeds: ["a:b"] }), /a seed must be host:port/);
  const misspelled = { name: "a", seed: "x" };
  await assert.rejects(Mesh.join(misspelled), /seed is not an option/);
});

test("a member that stops by itself makes its program end with a failure, unless the program has reacted", async () => {
  const statusOf = async (reaction: string) => {
    const program = `
      import { Mesh } from ${JSON.stringify(import.meta.resolve("./mesh.js"))};
      const mesh = await Mesh.join({ name: "a", listen: "127.0.0.1:0" });
      mesh.member.fail(new Error("the disk has failed"));
      ${reaction}`;
    return (
      await once(spawn(process.execPath, ["--input-type=module", "-e", program], { stdio: "ignore" }), "exit")
    )[0];
  };
  const reactions = ["", "mesh.on('error', () => {})", "mesh.close()", "setTimeout(() => mesh.close(), 50)"];
  assert.deepEqual(await Promise.all(reactions.map(statusOf)), [1, 0, 0, 0]);
});
