import assert from "node:assert/strict";
import { test } from "node:test";

import { mariaDbWarnings } from "./durability.ts";

function remedies(variables: Readonly<Record<string, string>>): readonly string[] {
  return mariaDbWarnings(new Map(Object.entries(variables)), false).map((text) => text.split(": ")[1]!);
}

test("variables that are absent or without effect cause no warning", () => {
  assert.deepEqual(remedies({}), []);
  assert.deepEqual(remedies({ log_bin: "OFF", sync_binlog: "0" }), []);
  assert.deepEqual(remedies({ rpl_semi_sync_master_wait_point: "AFTER_COMMIT" }), []);
});

test("a warning names the variable as the server does", () => {
  assert.deepEqual(remedies({ log_bin: "ON", sync_binlog: "100" }), ["set sync_binlog=1"]);
  for (const prefix of ["rpl_semi_sync_master", "rpl_semi_sync_source"]) {
    const variables = { [`${prefix}_enabled`]: "ON", [`${prefix}_wait_point`]: "AFTER_COMMIT" };
    assert.deepEqual(remedies(variables), [`set ${prefix}_wait_point=AFTER_SYNC`]);
  }
});

test("a binary log causes a warning only in a database that has to prepare", () => {
  const warningsWith = (log: string, mayPrepare: boolean) => mariaDbWarnings(new Map([["log_bin", log]]), mayPrepare);
  assert.deepEqual([warningsWith("ON", false), warningsWith("OFF", true)], [[], []]);
  assert.match(warningsWith("ON", true).join(), /change feed.*dump.*list it last/);
});

test("that warning names replicas for MariaDB, but not for MySQL", () => {
  const warningsOf = (version: string) => mariaDbWarnings(new Map(Object.entries({ log_bin: "ON", version })), true);
  assert.match(warningsOf("10.11.19-MariaDB-log").join(), /crash .* can stop its replicas.*list it last/);
  assert.doesNotMatch(warningsOf("8.4.2").join(), /replica/);
});
