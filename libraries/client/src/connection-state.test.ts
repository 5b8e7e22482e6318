import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "@quorate/testkit/wait";

import { connect, type ConnectionState } from "./index.ts";
import { RecordingLogger } from "./suites/logger.fixture.ts";

test("a candidate at an address where nothing listens can report why it waits", { concurrency: true }, async (t) => {
  const schemes = ["etcd", "zookeeper"].map((scheme) =>
    t.test(scheme, async () => {
      const logger = new RecordingLogger();
      const q = connect(`${scheme}://127.0.0.1:1`, { timeoutMs: 100, logger });
      const leading = q.lead("job", () => {});
      const states: ConnectionState[] = [];
      q.onState((state) => states.push(state));
      q.onState(() => assert.fail("this listener is removed"))();
      const first = await until(() => states[0]);
      assert.ok(first.type === "disconnected");
      assert.match(first.error.message, /127\.0\.0\.1:1/);
      assert.match(logger.lines.join(), /^warn: the client cannot reach the server.*127\.0\.0\.1:1/);
      const late: string[] = [];
      q.onState(({ type }) => late.push(type));
      await until(() => late.length > 0);
      await Promise.all([q.close(), leading]);
      assert.deepEqual([states.length, late], [2, ["disconnected", "closed"]]);
    }),
  );
  await Promise.all(schemes);
});
