import assert from "node:assert/strict";
import { test } from "node:test";

import { Limit } from "@quorate/calls";
import { consoleLog as logger } from "@quorate/net/log";
import { until } from "@quorate/testkit/wait";

import { REAL_CLOCK } from "../clock.ts";
import type { Locking } from "../lock.ts";
import { OutageLog } from "../outage-log.ts";
import { MemoryStore } from "../store/memory.ts";
import { StoreBackend } from "../store/store-backend.ts";
import { divide } from "./division.ts";

test("a member that has lost its session keeps only the items whose locks it still holds", async (t) => {
  const backend = new StoreBackend(new MemoryStore("lost-session"), 10_000);
  const openSession = t.mock.method(backend, "openSession");
  const [stop, outageLog] = [new AbortController(), new OutageLog(logger, "the client")];
  // A stub with only the members of `Locking` that a division uses.
  const locking = {
    backend,
    logger,
    outageLog,
    clock: REAL_CLOCK,
    wait: new Limit({ signal: stop.signal }),
  } as unknown as Locking;
  const signals = new Map<string, AbortSignal>();
  const left = divide(locking, {
    kind: "share",
    name: "streams",
    items: ["held", "lost"],
    ttlSeconds: 10,
    settleMs: 0,
    outageLog,
    start: (item, signal) => signals.getOrInsert(item, signal),
    isHeld: (item) => item === "held",
  });
  t.after(() => (stop.abort(), left.then(() => backend.close())));
  await until(() => signals.size === 2);
  await (await openSession.mock.calls[0]!.result!).end();
  await until(() => openSession.mock.callCount() === 2);
  assert.deepEqual([signals.get("held")?.aborted, signals.get("lost")?.aborted], [false, true]);
});
