import assert from "node:assert/strict";
import { test } from "node:test";

import { startZooKeeperNode } from "../suites/servers.fixture.ts";
import { EnsembleSession } from "./session.ts";

test("simultaneous calls create a missing directory together", async (t) => {
  const q = (await startZooKeeperNode(t)).client();
  await q.get("connected");
  const { mock } = t.mock.method(EnsembleSession.prototype, "callAll");
  const fill = async (first: number) => {
    mock.resetCalls();
    await Promise.all(Array.from({ length: 100 }, (_, n) => q.put(`a/b/c/d/${first + n}`, "x")));
    return mock.callCount();
  };
  const [missing, existing] = [await fill(0), await fill(100)];
  // Each call finds the directory missing, and reads it again. Walking up the path would cost each of them eleven more.
  assert.ok(missing - existing <= 250, `${missing} requests, against ${existing}`);
});
