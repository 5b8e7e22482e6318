import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "@quorate/testkit/wait";

import { run } from "../service-harness.fixture.ts";

test("an agent that leaves accepts neither new tags nor a join", async (t) => {
  const [a, b] = [await run(t, "a"), await run(t, "b")];
  await b.service.agent.join([a.address], false);
  const left = b.service.leave();
  await assert.rejects(b.service.agent.setTags({ role: "web" }), /the agent is leaving the cluster/);
  await assert.rejects(b.service.agent.join([a.address], false), /the agent is leaving the cluster/);
  await left;
  b.service.stop();
  await until("a lists b as left", () =>
    a.service.agent.members().some(({ name, status }) => name === "b" && status === "left"),
  );
});
