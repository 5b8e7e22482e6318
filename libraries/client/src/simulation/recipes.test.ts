import assert from "node:assert/strict";
import { test } from "node:test";

import { pause } from "@quorate/calls";
import { simulate } from "quorate/testing";

import { RECIPES } from "./recipes.fixture.ts";
import { eventually, TTL_MS } from "./scenario.fixture.ts";

const seeds = Number(process.env["QUORATE_SEEDS"] ?? 100);

for (const [name, scenario] of Object.entries(RECIPES)) {
  test(`${name} keeps its guarantees under the faults of ${seeds} seeds`, async () => {
    await simulate({ seeds }, scenario);
  });
}

// Random faults never hit a majority of the members, so this outage is scripted.
test("a client reports the loss of the quorum, and its registration returns", () =>
  simulate({ seeds: 2, faults: [] }, async ({ cluster }) => {
    const [q, reader] = [cluster.connect(), cluster.connect()];
    const states: string[] = [];
    q.onState(({ type }) => states.push(type));
    await q.register("web", "a:80", { ttlMs: TTL_MS });
    const web = await reader.discover("web");
    const instances = async (): Promise<string[]> =>
      (await reader.list({ prefix: "web.instances/" })).map(({ key }) => key);
    const before = await instances();
    await eventually("the client is connected", () => states.at(-1) === "connected");
    for (const name of ["n2", "n3"]) cluster.crash(name);
    await pause(20_000);
    assert.equal(states.at(-1), "disconnected");
    for (const name of ["n2", "n3"]) cluster.restart(name);
    await eventually("the client is connected again", () => states.at(-1) === "connected");
    await eventually("only a new registration is left", async () => {
      const now = await instances();
      return now.length === 1 && !before.includes(now[0]!) && web.addresses.join() === "a:80";
    });
  }));
