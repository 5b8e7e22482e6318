import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "@quorate/testkit/wait";

import { run } from "../service-harness.fixture.ts";

const cluster = (name: string) =>
  ({ tags: { cluster: name }, protocol: { joinPolicy: { type: "tagged", tags: { cluster: name } } } }) as const;

test("clusters that require a tag do not merge by joins", async (t) => {
  const east = await run(t, "e1", cluster("east"));
  const east2 = await run(t, "e2", cluster("east"));
  const west = await run(t, "w1", cluster("west"));
  const open = await run(t, "o1");
  assert.equal(await east2.service.agent.join([east.address], false), 1);
  await assert.rejects(west.service.agent.join([east.address], false), /no address could be joined/);
  await assert.rejects(east.service.agent.join([west.address], false), /no address could be joined/);
  // A node that admits all members does not connect the clusters either.
  await open.service.agent.join([west.address], false).catch(() => {});
  await open.service.agent.join([east.address], false).catch(() => {});
  await until("e2 is known", () => east.service.agent.members().length === 2);
  await east.service.agent.userEvent("for the east", new Uint8Array(0), false);
  assert.deepEqual(
    east.service.agent
      .members()
      .map(({ name }) => name)
      .toSorted(),
    ["e1", "e2"],
  );
  assert.deepEqual(
    west.service.agent.members().map(({ name }) => name),
    ["w1"],
  );
});

test("an agent that does not run yet causes no warning", async (t) => {
  const agent = await run(t, "a1");
  // Port 1 on loopback: a connection is refused there.
  await assert.rejects(agent.service.agent.join(["127.0.0.1:1"], false), /127\.0\.0\.1:1/);
  assert.ok(agent.log.some((line) => line.includes("exchangeFailed")));
  assert.deepEqual(
    agent.log.filter((line) => /"level":[456]0/.test(line) && !line.includes("event loop")),
    [],
  );
});
