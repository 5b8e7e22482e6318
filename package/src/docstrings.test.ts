/** Checks the docstrings of public calls: each call has an example, and says how it fails. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { callsOfEntry, ENTRIES_WITH_CALLS, isAsynchronous } from "./declarations.fixture.ts";

/** A docstring must either name the call's errors or promise that it has none. */
const EXPLAINS_FAILURE = /@throws \S|never[\s*]+rejects/;

for (const entry of ENTRIES_WITH_CALLS) {
  test(`each call of ${entry} has an example`, () => {
    const lacking = callsOfEntry(entry).filter(({ isShown }) => !isShown);
    assert.deepEqual(
      lacking.map(({ name }) => name),
      [],
    );
  });

  test(`each asynchronous call of ${entry} says how it fails`, () => {
    const lacking = callsOfEntry(entry).filter((call) => isAsynchronous(call) && !EXPLAINS_FAILURE.test(call.doc));
    assert.deepEqual(
      lacking.map(({ name }) => name),
      [],
    );
  });
}
