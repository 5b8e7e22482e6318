/** The formats in etcd's log and snapshots. snapshot-format.test.ts has a sample of a whole snapshot. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { testSamples } from "@quorate/testkit/samples";

import { alarmChangeCodec, alarmsCodec } from "./alarms.ts";
import { authChangeCodec } from "./auth/auth-changes.ts";
import { authStateCodec } from "./auth/auth-table.ts";
import { callerCodec, leaseExpiry, TAG, versionOf } from "./commands.ts";
import { resultCodec } from "./results.ts";

testSamples("alarms of etcd", alarmsCodec);
testSamples("alarm changes of etcd", alarmChangeCodec);
testSamples("auth changes of etcd", authChangeCodec);
testSamples("auth states of etcd", authStateCodec);
testSamples("callers of etcd", callerCodec);
testSamples("lease expiries of etcd", leaseExpiry);
testSamples("results of etcd", resultCodec);

test("the commands have the tags with which they are stored in existing logs", () => {
  assert.equal(
    Object.entries(TAG).flat().join(" "),
    "put 1 deleteRange 2 txn 3 compact 4 leaseGrant 5 leaseRevoke 6 leaseExpire 7 leaseKeepAlive 8 auth 11 as 12 alarm 13 autoCompact 14 fence 15",
  );
});

test("the commands with which earlier builds prepared and settled transactions are refused", () => {
  for (const hex of ["0900000000", "0a0000"]) assert.equal(versionOf(Buffer.from(hex, "hex")), undefined);
});
