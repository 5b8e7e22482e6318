/** The mesh in the ways that applications are deployed: in cluster workers, behind DNS names, on slow links. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { test, type TestContext } from "node:test";
import { fileURLToPath } from "node:url";

import { ownAddress } from "@quorate/testkit/addresses";
import { atEnd } from "@quorate/testkit/cleanup";
import { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";

import { dropMessages, member, mockName, Warnings } from "./mesh.fixture.ts";
import type { Mesh } from "./mesh.ts";
import type { MeshOptions } from "./options.ts";

const WORKERS = fileURLToPath(new URL("./worker.fixture.js", import.meta.url));
const DEADLINE_MS = 90_000;

function startWorkers(t: TestContext, options: MeshOptions): (pattern: RegExp) => string[] {
  // Workers exit by themselves when their primary is killed.
  const primary = new Program(process.execPath, [WORKERS, JSON.stringify(options)]);
  atEnd(t, () => primary.killed());
  return (pattern) => primary.stdout.split("\n").filter((line) => pattern.test(line));
}

test("workers of node:cluster with port 0 get an address each, and form one mesh", async (t) => {
  const pruneAfterMs = 60_000;
  const seed = await member(t, "seed", { pruneAfterMs });
  const lines = startWorkers(t, {
    name: "worker",
    cluster: "test",
    listen: "127.0.0.1:0",
    seeds: [seed.address],
    pruneAfterMs,
  });
  await until("each has counted all", () => new Set(lines(/counted all/)).size === 3, DEADLINE_MS);
});

test("workers of node:cluster cannot share a fixed port", async (t) => {
  const lines = startWorkers(t, { name: "worker", listen: ownAddress() });
  await until("all have tried", () => lines(/./).length >= 3, DEADLINE_MS);
  assert.equal(lines(/joined/).length, 1);
  assert.equal(lines(/the port is in use/).length, 2);
});

test("two meshes become one when their seed's name starts to list the members of both", async (t) => {
  const hosts = Array.from({ length: 4 }, () => ownAddress());
  let listed = hosts.slice(0, 2);
  mockName(t, "left.test", () => listed);
  const meshes: Mesh[] = [];
  for (const [at, host] of hosts.entries()) {
    const seeds = [at < 2 ? "left.test" : hosts[2]!];
    const options = { listen: host, secret: "a secret of the mesh", seeds, pruneAfterMs: 600_000 };
    const mesh = await member(t, host, options);
    mesh.counter("visits").increment();
    meshes.push(mesh);
  }
  const allHave = (count: number): boolean =>
    meshes.every((mesh) => mesh.members.length === count && mesh.counter("visits").value === count);
  await until("there are two meshes", () => allHave(2), DEADLINE_MS);
  listed = hosts;
  await until("there is one mesh", () => allHave(4), DEADLINE_MS);
});

test("a member whose seed leads only to itself says that it is alone", async (t) => {
  const host = ownAddress();
  mockName(t, "self.test", () => [host]);
  const options = { listen: host, secret: "a secret of the mesh", seeds: ["self.test"], pruneAfterMs: 2000 };
  const logger = new Warnings();
  await member(t, "a", { ...options, logger });
  const message = await logger.of("alone");
  assert.ok(message.includes(`${host}:7946 (this member itself)`), message);
});

test("a seed that falls silent after the first hello does not make a join reject", async (t) => {
  const [seed, logger] = [await member(t, "seed"), new Warnings()];
  let hellos = 0;
  dropMessages(t, ({ type }, from) => from === seed.address || (type === "hello" && hellos++ > 0));
  await member(t, "a", { seeds: [seed.address], logger });
  assert.match(await logger.of("unreachable"), /no answer in time/);
});

test("a member joins at the address of a rebooted machine, to which the seed still has dead connections", async (t) => {
  // This proxy hides the end of a connection from the seed, and swallows whatever the seed sends afterwards.
  const host = ownAddress();
  const proxy = createServer((from) => {
    const to = connect(7946, host).on("close", () => from.unpipe().resume());
    for (const socket of [from, to]) socket.on("error", () => to.destroy());
    from.pipe(to).pipe(from, { end: false });
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  atEnd(t, () => void proxy.close());
  const seed = await member(t, "seed");
  seed.counter("visits").increment();
  const options = {
    listen: host,
    advertise: `127.0.0.1:${(proxy.address() as AddressInfo).port}`,
    seeds: [seed.address],
  };
  await (await member(t, "before", options))["member"].stop();
  assert.equal((await member(t, "after", options)).counter("visits").value, 1);
});

const [OLD, NEXT] = ["the secret until now", "the secret from now on"];

test("three rolling restarts change the secret, and the old one is then refused", async (t) => {
  const start = (secret: MeshOptions["secret"], seeds: readonly Mesh[]): Promise<Mesh> =>
    member(t, "web", { secret, seeds: seeds.map(({ address }) => address), pruneAfterMs: 600_000 });
  const meshes = [await start(OLD, [])];
  meshes.push(await start(OLD, meshes));
  let restarts = 0;
  for (const secret of [[OLD, NEXT], [NEXT, OLD], NEXT]) {
    for (let i = 0; i < 2; i++) {
      await meshes.shift()!.close();
      const mesh = await start(secret, meshes);
      assert.equal(mesh.counter("restarts").value, restarts++);
      mesh.counter("restarts").increment();
      await mesh.replicated(2, { timeoutMs: DEADLINE_MS });
      meshes.push(mesh);
    }
  }
  await assert.rejects(start(OLD, meshes), { code: "refused", reason: "wrongSecret" });
  await assert.rejects(start([], meshes), /secret must be/);
});

test("the failure detector gets through while data is stuck on the way", async (t) => {
  // This proxy in front of b stops forwarding any connection that has carried a megabyte, like a link that is too slow.
  const host = ownAddress();
  const sockets: Socket[] = [];
  let stuck = 0;
  const proxy = createServer((from) => {
    const to = connect(7946, host);
    sockets.push(from.on("error", () => {}));
    sockets.push(to.on("error", () => {}));
    from.pipe(to).pipe(from);
    from.on("data", () => {
      if (from.bytesRead < 1 << 20) return;
      from.unpipe(to).pause();
      stuck++;
    });
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  atEnd(t, () => {
    proxy.close();
    for (const socket of sockets) socket.destroy();
  });
  const advertise = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const b = await member(t, "b", { listen: host, advertise, pruneAfterMs: 60_000 });
  const a = await member(t, "a", { seeds: [b.address], pruneAfterMs: 60_000 });
  let received = 0;
  b.subscribe("files", () => received++);
  for (let i = 0; i < 8; i++) a.publish("files", new Uint8Array(512 << 10));
  await until("the data is stuck", () => stuck > 0);

  // Tags travel in the failure detector's packets, so their arrival shows that these overtake the data.
  a.setTags({ state: "alive" });
  await until("the tags arrive", () => b.owner("key", { state: "alive" }) !== undefined);
  assert.ok(received < 8);
  // The data never arrives, so by default the handover would take its whole minute.
  await a.close({ timeoutMs: 0 });
});
