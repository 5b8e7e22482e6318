import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { NEEDS_OWN_ADDRESS } from "@quorate/testkit/platform";
import { until } from "@quorate/testkit/wait";

import { mockName, Warnings } from "./mesh.fixture.ts";
import { Mesh } from "./mesh.ts";

async function join(t: TestContext, host: string, seed: string, logger?: Warnings): Promise<Mesh> {
  const mesh = await Mesh.join({
    name: host,
    listen: host,
    logger,
    secret: "a secret of the mesh",
    seeds: [seed],
    pruneAfterMs: 4000,
  });
  t.after(() => mesh.close());
  return mesh;
}

test(
  "a member joins through every address of a seed's name, although its own comes first",
  NEEDS_OWN_ADDRESS,
  async (t) => {
    const [first, second] = [ownAddress(), ownAddress()];
    mockName(t, "web.test", () => [second, first]);
    const early = await Mesh.join({ name: "first", listen: first, secret: "a secret of the mesh" });
    t.after(() => early.close());
    early.counter("visits").increment();
    const late = await join(t, second, "web.test");
    assert.equal(late.members.length, 2);
    assert.equal(late.counter("visits").value, 1);
  },
);

test("members find each other when the name of their seed resolves only later", NEEDS_OWN_ADDRESS, async (t) => {
  const hosts = [ownAddress(), ownAddress()];
  let published: readonly string[] = [];
  mockName(t, "late.test", () => published);
  const logger = new Warnings();
  const meshes = await Promise.all(hosts.map((host) => join(t, host, "late.test", logger)));
  assert.match(await logger.of("unreachable"), /late.test does not resolve/);
  published = hosts;
  await until(() => meshes.every(({ members }) => members.length === 2));
});
