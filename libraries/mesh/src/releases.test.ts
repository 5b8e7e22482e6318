import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { until } from "@quorate/testkit/wait";

import { member, Warnings } from "./mesh.fixture.ts";
import { Transport } from "./transport.ts";

/** Starts a member that claims a version of the protocol that is this far ahead of ours. */
function release(t: TestContext, ahead: number, ...[name, options]: [string, Parameters<typeof member>[2]]) {
  const listen = Reflect.get(Transport.prototype, "listen");
  const { mock } = t.mock.method(
    Transport.prototype,
    "listen",
    function (this: Transport, ...args: Parameters<typeof listen>) {
      mock.restore();
      this.version += ahead;
      return listen.apply(this, args);
    },
  );
  return member(t, name, options);
}

test("members of neighbouring releases share data and messages", async (t) => {
  const old = await member(t, "old");
  old.counter("visits").increment();
  const [next, inbox] = [await release(t, 1, "next", { seeds: [old.address] }), [] as unknown[]];
  old.subscribe("news", (message) => inbox.push(message));
  next.counter("visits").increment();
  next.publish("news", "hello");
  await until(() => inbox.length === 1);
  assert.deepEqual([old.counter("visits").value, next.counter("visits").value], [2, 2]);
});

for (const [ahead, which] of [
  [2, "newer"],
  [-2, "older"],
] as const) {
  test(`a member that is two releases ${which} is refused with advice`, async (t) => {
    const logger = new Warnings();
    const ours = await member(t, "ours", { logger });
    const other = await release(t, ahead, "other", { seeds: [ours.address] });
    assert.match(await logger.of("unreachable"), /upgrade one release at a time/);
    assert.deepEqual([ours.members.length, other.members.length], [1, 1]);
  });
}
