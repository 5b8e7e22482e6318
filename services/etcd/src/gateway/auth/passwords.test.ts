import assert from "node:assert/strict";
import { after, test } from "node:test";
import { Worker } from "node:worker_threads";

import { Passwords } from "./passwords.ts";

const passwords = new Passwords(10);
const WAITING = { done: false };

after(() => passwords.close());

test("thousands of clients log in at once, and their password is checked once", async (t) => {
  const hash = (await passwords.hash(WAITING, "secret"))!;
  const { mock } = t.mock.method(Worker.prototype, "postMessage");
  const logins = Array.from({ length: 5000 }, () => passwords.matches(WAITING, "secret", hash));
  assert.deepEqual(new Set(await Promise.all(logins)), new Set([true]));
  assert.equal(mock.callCount(), 1);
  assert.equal(await passwords.matches(WAITING, "wrong", hash), false);
});

test("the password of a call that has ended is not checked, and long passwords cannot fill the memory", async () => {
  assert.equal(await passwords.matches({ done: true }, "wrong", ""), undefined);
  const long = "x".repeat(100 << 20);
  const first = passwords.hash({ done: true }, long);
  assert.equal(await passwords.hash(WAITING, long), undefined);
  await first;
});
