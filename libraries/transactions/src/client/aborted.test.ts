import assert from "node:assert/strict";
import { test } from "node:test";

import { ParticipantError } from "../participants/participant.ts";
import { ownFailure } from "./aborted.ts";

const duplicate = (key: string) => Object.assign(new Error(`Duplicate entry for key '${key}'`), { sqlState: "23000" });

test("a duplicate key stays the driver's error only if it is in the application's tables", () => {
  const theirs = duplicate("orders_pkey");
  assert.equal(ownFailure(theirs, "shop"), theirs);
  assert.ok(ownFailure(duplicate("a transaction of this name"), "shop") instanceof ParticipantError);
});
