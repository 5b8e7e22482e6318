import assert from "node:assert/strict";
import { test } from "node:test";

import { Acknowledgements } from "./acknowledgements.ts";

test("acknowledgements wait for the answer to each SyncStep1 and for edits in progress, later ones do not", () => {
  const acknowledgements = new Acknowledgements();
  acknowledgements.onSyncStep1Sent();
  acknowledgements.onSyncStep1Sent();
  acknowledgements.onStored();
  acknowledgements.onSyncStep2Received();
  assert.equal(acknowledgements.take(0), 0);
  acknowledgements.onSyncStep2Received();
  assert.equal(acknowledgements.take(1), 0);
  assert.equal(acknowledgements.take(0), 1);
  acknowledgements.onStored();
  assert.equal(acknowledgements.take(1), 1);
});

test("a client that never answers a SyncStep1 gets its acknowledgements at the limit", () => {
  const acknowledgements = new Acknowledgements();
  acknowledgements.onSyncStep1Sent();
  for (let i = 0; i < 10_000; i++) acknowledgements.onStored();
  assert.equal(acknowledgements.take(0), 10_000);
});
