import assert from "node:assert/strict";
import { test } from "node:test";

import { candidatesOf, Directory } from "../participants/directory.ts";
import { Participants } from "../participants/participants.ts";
import { collecting } from "../services.fixture.ts";
import { Coordinator, type Plan } from "./coordinator.ts";

test("the last database that a run uses decides, and the last of all does if the run has a key or uses none", async (t) => {
  t.mock.method(Directory.prototype, "known", () => ({ ledger: "memory000" }));
  t.mock.method(Directory.prototype, "connect", () => new Participants(new Map(), 1));
  const addresses = { a: "postgres://db/a", b: "postgres://db/b", c: "postgres://db/c", mail: "http://mail" };
  const coordinator = new Coordinator(candidatesOf(addresses), 1, collecting([]));
  t.after(() => coordinator.close(0));
  // The cast is safe because the databases count as checked, so nothing waits.
  const decider = async (used: string[], key = "") =>
    (await coordinator.name(used, { key, deadlineMs: 0 } as Plan)).decider;
  assert.deepEqual(
    [await decider(["a", "b"]), await decider(["a", "b"], "order 1"), await decider([])],
    ["b", "c", "c"],
  );
});
