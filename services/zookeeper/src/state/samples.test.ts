/** The formats in ZooKeeper's log and snapshots. `tests/data` also has whole data directories and a backup. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { testSamples } from "@quorate/testkit/samples";

import { encodeOrigin, encodeServerCommand, serverCommand } from "./commands.ts";
import { recordCodec } from "./records.ts";
import { resultCodec } from "./results.ts";

testSamples("server commands of ZooKeeper", serverCommand);
testSamples("nodes of ZooKeeper", recordCodec);
testSamples("results of ZooKeeper", resultCodec);

test("commands begin with the headers with which they are stored in existing logs", () => {
  const origin = { session: 5, connection: 7, enforcesQuotas: true, identities: [{ scheme: "ip", id: "a" }] };
  assert.equal(Buffer.from(encodeOrigin(origin)).toString("hex"), "0105070106010269700161");
  assert.deepEqual([...encodeServerCommand({ type: "lead" })], [2, 10]);
});
