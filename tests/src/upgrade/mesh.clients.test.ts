/** A member of the mesh goes on with the directory of each release, and shares a mesh with the last one. */

import assert from "node:assert/strict";
import fs from "node:fs";
import { test, type TestContext } from "node:test";

import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { CURRENT, LAST_RELEASE, type Release, testOnReleases } from "@quorate/testkit/releases";
import { until } from "@quorate/testkit/wait";
import type { Mesh, MeshOptions } from "quorate/mesh";

import { entryOf } from "./entries.ts";

const PLACES = ["checkpoint", "log"];

async function join(t: TestContext, release: Release, options: Partial<MeshOptions>): Promise<Mesh> {
  const entry = entryOf(release, "quorate/mesh");
  const mesh = await entry.Mesh.join({
    name: "member",
    listen: "127.0.0.1:0",
    secret: "a secret of the members",
    ...options,
  });
  atEnd(t, () => mesh.close());
  return mesh;
}

function write(mesh: Mesh, place: string): void {
  mesh.counter("visits").increment(2);
  mesh.counter(`expiring/${place}`).increment(1, { ttlMs: 86_400_000 });
  for (const element of [place, "removed"]) mesh.set("places").add(element);
  mesh.set("places").delete("removed");
  mesh.register(`cart/${place}`).set({ café: [1, null] });
}

/** Checks that a member has what {@link write} has written for these places, and nothing else. */
function check(mesh: Mesh, places: readonly string[]): true {
  assert.equal(mesh.counter("visits").value, 2 * places.length);
  assert.deepEqual(mesh.set("places").values.toSorted(), places.toSorted());
  for (const place of places) {
    assert.equal(mesh.counter(`expiring/${place}`).value, 1);
    assert.deepEqual(mesh.register(`cart/${place}`).values, [{ café: [1, null] }]);
  }
  assert.equal(mesh.names().length, 2 + 2 * places.length);
  return true;
}

testOnReleases("a member of the mesh goes on with its directory, and passes the data on", async (release, t) => {
  const dataDir = temporaryDirectory(t);
  const old = await join(t, release, { dataDir });
  write(old, "checkpoint");
  for (let i = 0; i < 50; i++) {
    old.register("padding").set("x".repeat(60_000));
    await old.replicated(1);
  }
  old.delete("padding");
  const files = () => fs.readdirSync(dataDir, { recursive: true, encoding: "utf8" });
  await until("the member has a checkpoint", () => files().some((file) => file.endsWith(".ckpt")));
  write(old, "log");
  await old.replicated(1);
  await old.close();

  const restarted = await join(t, CURRENT, { dataDir });
  write(restarted, "new");
  for (const mesh of [restarted, await join(t, CURRENT, { seeds: [restarted.address] })])
    check(mesh, [...PLACES, "new"]);
});

test("members of the last release and current ones share data and messages", async (t) => {
  const first = await join(t, LAST_RELEASE, { dataDir: temporaryDirectory(t) });
  write(first, "first");
  const second = await join(t, CURRENT, { seeds: [first.address] });
  write(second, "second");
  const third = await join(t, LAST_RELEASE, { seeds: [second.address] });
  const [meshes, received] = [[first, second, third], new Set<string>()];
  for (const [at, mesh] of meshes.entries()) {
    await until("the member has all data", () => check(mesh, ["first", "second"]));
    mesh.subscribe("news", (from) => received.add(`${String(from)} to ${at}`));
  }
  await until("each member hears the others", () => {
    for (const [at, mesh] of meshes.entries()) mesh.publish("news", at);
    return ["0 to 1", "1 to 0", "1 to 2", "2 to 1"].every((pair) => received.has(pair));
  });
});

test("a mesh without a secret is upgraded one by one, and then refuses members without its name", async (t) => {
  const first = await join(t, LAST_RELEASE, { secret: undefined });
  write(first, "first");
  const second = await join(t, CURRENT, { secret: undefined, cluster: ["shop", ""], seeds: [first.address] });
  write(second, "second");
  const third = await join(t, LAST_RELEASE, { secret: undefined, seeds: [second.address] });
  for (const mesh of [first, second, third])
    await until("the member has all data", () => check(mesh, ["first", "second"]));
  for (const mesh of [first, third]) await mesh.close();

  const named = await join(t, CURRENT, { secret: undefined, cluster: "shop", seeds: [second.address] });
  check(named, ["first", "second"]);
  await assert.rejects(join(t, LAST_RELEASE, { secret: undefined, seeds: [named.address] }), /secret/);
});
