import assert from "node:assert/strict";
import { describe, test } from "node:test";

import { withServers } from "@quorate/testkit/servers";

import { Fleet } from "./fleet.ts";
import { SYSTEMS } from "./systems.ts";

describe("a fleet of 200 clients", { concurrency: true }, () => {
  for (const [service, { quorate }] of Object.entries(SYSTEMS)) {
    test(`of ${service} keeps its registrations and gets all events while the leader and a follower are killed`, async () =>
      withServers(await quorate(), async (system) => {
        const { losses } = await new Fleet(system, { clients: 200, ttlMs: 12_000 }).run();
        assert.deepEqual(losses, []);
      }));
  }
});
