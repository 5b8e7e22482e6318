import assert from "node:assert/strict";
import { test } from "node:test";

import { effectsOf } from "./effects.ts";
import { Isolation, type Unit } from "./isolation.ts";
import type { DatabaseType, Level } from "./statements.ts";

const [UNCOMMITTED, COMMITTED, REPEATABLE] = ["READ UNCOMMITTED", "READ COMMITTED", "REPEATABLE READ"] as const;
const READ = "SELECT n FROM t";
const LOCK = "SELECT n FROM t WHERE n > 1 FOR UPDATE";
const INSERT = "INSERT INTO t VALUES (1)";

const transaction = (level: Level): Unit => ({ level, isSingle: false, reads: 0 });
const single = (level: Level): Unit => ({ level, isSingle: true, reads: 0 });

/** Returns a function that sends statements to a branch, and tells what each one needs: `ok`, `refuse` or a level. */
function branch(type: DatabaseType, current: Level, required?: Level) {
  const isolation = new Isolation(type, required);
  const send = (unit: Unit, ...statements: readonly string[]): readonly string[] =>
    statements.map((sql) => {
      const conflict = isolation.admit(unit, effectsOf(sql), current);
      return conflict?.type === "restart" ? conflict.level : (conflict?.type ?? "ok");
    });
  return Object.assign(send, { isolation });
}

test("in InnoDB, the second read or a gap lock of a repeatable transaction asks for REPEATABLE READ", () => {
  assert.deepEqual(branch("mariadb", COMMITTED)(transaction(REPEATABLE), READ, READ), ["ok", REPEATABLE]);
  assert.deepEqual(branch("mariadb", COMMITTED)(transaction(REPEATABLE), LOCK), [REPEATABLE]);
  assert.deepEqual(branch("mariadb", COMMITTED)(transaction(COMMITTED), READ, READ, LOCK), ["ok", "ok", "ok"]);
  assert.deepEqual(branch("mariadb", COMMITTED)(single(REPEATABLE), LOCK), ["ok"]);
});

test("in InnoDB, a read that must see new commits does not share an earlier snapshot", () => {
  assert.deepEqual(branch("mariadb", REPEATABLE)(transaction(COMMITTED), READ, READ), ["ok", COMMITTED]);
  const send = branch("mariadb", REPEATABLE);
  send(single(REPEATABLE), READ);
  assert.deepEqual(send(single(REPEATABLE), INSERT, READ), ["ok", COMMITTED]);
  const writing = branch("mariadb", REPEATABLE);
  writing(single(REPEATABLE), INSERT);
  assert.deepEqual(writing(transaction(REPEATABLE), READ, READ), ["ok", "ok"], "a write takes no snapshot");
});

test("in InnoDB, units with contrary needs run at SERIALIZABLE, and so does a second restart", () => {
  const send = branch("mariadb", REPEATABLE);
  assert.deepEqual(send(transaction(REPEATABLE), READ, READ), ["ok", "ok"]);
  assert.deepEqual(send(single(REPEATABLE), READ), ["SERIALIZABLE"]);
  send.isolation.forget();
  assert.deepEqual(send(single(REPEATABLE), READ), ["ok"]);
  assert.deepEqual(branch("mariadb", COMMITTED, COMMITTED)(transaction(REPEATABLE), LOCK), ["SERIALIZABLE"]);
  assert.deepEqual(branch("mariadb", "SERIALIZABLE")(transaction(REPEATABLE), READ, READ), ["ok", "ok"]);
});

test("in InnoDB, a transaction gets SERIALIZABLE if it asks, and dirty reads only if it asks", () => {
  assert.deepEqual(branch("mariadb", REPEATABLE)(transaction("SERIALIZABLE"), READ), ["SERIALIZABLE"]);
  assert.deepEqual(branch("mariadb", UNCOMMITTED)(transaction(COMMITTED), READ), [COMMITTED]);
  assert.deepEqual(branch("mariadb", UNCOMMITTED)(transaction(UNCOMMITTED), READ), ["ok"]);
});

test("PostgreSQL refuses a level above the branch's, and a query on another unit's snapshot", () => {
  assert.deepEqual(branch("postgres", COMMITTED)(transaction(REPEATABLE), READ), ["refuse"]);
  assert.deepEqual(branch("postgres", REPEATABLE)(transaction("SERIALIZABLE"), READ), ["refuse"]);
  assert.deepEqual(branch("postgres", UNCOMMITTED)(transaction(COMMITTED), READ), ["ok"]);
  const send = branch("postgres", REPEATABLE);
  send(single(COMMITTED), "SET search_path = a");
  assert.deepEqual(send(transaction(REPEATABLE), READ, READ), ["ok", "ok"]);
  assert.deepEqual(send(single(COMMITTED), "SAVEPOINT a", INSERT, READ), ["ok", "ok", "refuse"]);
  const committed = branch("postgres", COMMITTED);
  assert.deepEqual([committed(single(COMMITTED), READ), committed(single(COMMITTED), READ)].flat(), ["ok", "ok"]);
});

test("a branch begins again for a unit that needs another level or a new snapshot, until it has written", () => {
  for (const type of ["postgres", "mariadb"] as const) {
    const send = branch(type, REPEATABLE);
    const { isolation } = send;
    assert.equal(isolation.needsRenewal(transaction(COMMITTED), REPEATABLE), true);
    assert.equal(isolation.needsRenewal(transaction(REPEATABLE), REPEATABLE), false);
    send(transaction(REPEATABLE), READ);
    assert.equal(isolation.needsRenewal(transaction(REPEATABLE), REPEATABLE), true);
    assert.equal(isolation.needsRenewal(transaction(COMMITTED), COMMITTED), false);
    assert.equal(isolation.needsRenewal(transaction("SERIALIZABLE"), "SERIALIZABLE"), type === "postgres");
    assert.equal(isolation.levelFor(single(REPEATABLE)), type === "postgres" ? REPEATABLE : COMMITTED);
    assert.equal(isolation.isClean, true);
    send(single(REPEATABLE), INSERT, READ);
    assert.equal(isolation.isClean, false);
  }
});
