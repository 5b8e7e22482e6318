/** Checks how one call treats its options. conventions.fixture.ts applies this to every public call. */

import assert from "node:assert/strict";

import { QuorateError } from "quorate";

/**
 * A call with a wrong option or an aborted signal rejects. If it threw directly instead, this function would fail too.
 */
export async function checkOptions(name: string, call: (options: object) => Promise<unknown>): Promise<void> {
  await assert.rejects(call({ bogus: 1 }), { name: "TypeError", message: /^bogus is not an option/ }, name);
  await assert.rejects(call({ timeoutMs: -1 }), RangeError, name);
  const signal = AbortSignal.abort("the reason");
  const error = await failsAs(name, call({ signal }), "cancelled");
  assert.deepEqual([error.outcome, error.cause], ["never", "the reason"], name);
}

/**
 * A call that gets no answer ends with its own timeout or signal. If it ignored `timeoutMs`, the late signal would
 * cancel it.
 */
export async function checkWait(name: string, call: (options: object) => Promise<unknown>): Promise<void> {
  const aborted = call({ signal: AbortSignal.timeout(20) });
  await Promise.all([
    failsAs(name, call({ timeoutMs: 20, signal: AbortSignal.timeout(9000) }), "unavailable"),
    // An election runs until it is stopped, so that is no failure.
    name === "lead" ? aborted : failsAs(name, aborted, "cancelled"),
  ]);
}

export async function failsAs(name: string, call: Promise<unknown>, code: string): Promise<QuorateError> {
  const error: unknown = await call.then(
    () => assert.fail(`${name} has succeeded`),
    (reason: unknown) => reason,
  );
  assert.ok(error instanceof QuorateError, `${name} has thrown ${String(error)}`);
  assert.equal(error.code, code, `${name} has failed as ${error.code}, not as ${code}: ${error.message}`);
  assert.match(error.outcome, /^(never|unknown)$/);
  return error;
}
