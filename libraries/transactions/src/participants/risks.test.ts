import assert from "node:assert/strict";
import { test } from "node:test";

import { candidatesOf } from "./directory.ts";
import { mariaDbRisks, refusalOf, type Risk } from "./risks.ts";

const [MARIADB, MYSQL] = ["10.11.19-MariaDB-log", "8.4.2"];
const EXPOSED = { "early-unlock": true, "xa-in-binary-log": true, "lost-commits": true };

function risksOf(variables: Readonly<Record<string, string>>): readonly Risk[] {
  return mariaDbRisks(new Map(Object.entries(variables)));
}

function remedies(variables: Readonly<Record<string, string>>): readonly string[] {
  return risksOf(variables).flatMap(({ name, text }) => (name === "lost-commits" ? text.split(": ")[1]! : []));
}

test("variables that are absent or without effect are no risk", () => {
  assert.deepEqual(risksOf({ version: MYSQL, log_bin: "OFF", sync_binlog: "0" }), []);
  assert.deepEqual(risksOf({ rpl_semi_sync_master_wait_point: "AFTER_COMMIT" }), []);
});

test("a remedy names the variable as the server does", () => {
  assert.deepEqual(remedies({ log_bin: "ON", sync_binlog: "100" }), ["set sync_binlog=1"]);
  for (const prefix of ["rpl_semi_sync_master", "rpl_semi_sync_source"]) {
    const variables = { [`${prefix}_enabled`]: "ON", [`${prefix}_wait_point`]: "AFTER_COMMIT" };
    assert.deepEqual(remedies(variables), [`set ${prefix}_wait_point=AFTER_SYNC`]);
  }
});

test("only MariaDB frees locks early, and only its replicas stop", () => {
  const refusal = (version: string) => refusalOf("stock", risksOf({ log_bin: "ON", version }), EXPOSED)!.message;
  assert.match(refusal(MARIADB), /FOR UPDATE.* stop its replicas.*accept: \["early-unlock", "xa-in-binary-log"\]/);
  assert.match(refusal(MYSQL), /change feed.*dump.*list it last.*accept: \["xa-in-binary-log"\]/);
  assert.doesNotMatch(refusal(MYSQL), /replica/);
});

test("accepting one risk accepts no other", () => {
  const risks = risksOf({ log_bin: "ON", version: MARIADB });
  assert.match(refusalOf("stock", risks, EXPOSED, ["early-unlock"])!.message, /^stock: it has a binary log/);
  assert.equal(refusalOf("stock", risks, EXPOSED, ["early-unlock", "xa-in-binary-log"]), undefined);
  assert.equal(refusalOf("stock", risks, { ...EXPOSED, "xa-in-binary-log": false }, ["early-unlock"]), undefined);
});

test("accept must be a list of known risks", () => {
  for (const accept of [true, "early-unlock", ["early-unlocks"]]) {
    // The cast lets the test pass what the types forbid.
    const stock = { url: "mysql://db/shop", accept: accept as never };
    assert.throws(() => candidatesOf({ stock }), { name: "TypeError", message: /^stock: accept must .*early-unlock/ });
  }
});
