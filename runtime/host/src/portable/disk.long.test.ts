/**
 * Tests that a member marks its commit index as a hint in the write-ahead log, and that it reports a disk that hangs.
 */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { Wal } from "@quorate/storage";
import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import { startMember } from "./members.fixture.ts";

async function startAlone(t: TestContext) {
  const transport = { open() {}, setMembers() {}, send() {}, close() {} };
  const member = await startMember(t, { name: "a", members: { a: "at-a" }, dataDir: temporaryDirectory(t), transport });
  await member.write();
  return member;
}

test("the commit index is a hint to the log, and an entry is not", async (t) => {
  const member = await startAlone(t);
  const append = t.mock.method(Wal.prototype, "append");
  const hints = (): boolean[] => append.mock.calls.map((call) => call.arguments[3] === true);
  await member.write("another");
  await until(() => hints().includes(true));

  assert.ok(hints().includes(false));
});

test("a member whose disk hangs knows that until a write completes, and a lone one is not cut off", async (t) => {
  const member = await startAlone(t);
  const flush = t.mock.method(Wal.prototype, "flush", () => {});
  const written = member.write().catch(() => {});
  await until(() => member.group.isDiskStalled);
  assert.deepEqual([member.group.fault, member.group.isCutOff], ["", false]);
  flush.mock.restore();
  (flush.mock.calls[0]!.this as Wal).flush();
  await until(() => !member.group.isDiskStalled);
  await written;
});
