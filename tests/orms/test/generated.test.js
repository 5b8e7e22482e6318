/**
 * Generates programs from a seed, and runs each of them first without `run` and then inside it. Every query must have the
 * same result, and the tables must end up the same, unless `run` fails with an error that the guide describes.
 *
 * A program is a list of transactions and single statements. They are spread over both databases, and over four connections
 * to each: two from a plain pool, one from a tenant's pool, and one from a pool with a restricted role.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { mysqlPool } from "quorate/mysql2";
import { pgPool } from "quorate/pg";

import { open, rows, setUp } from "./databases.js";

const PROGRAMS = 25 * Number(process.env.QUORATE_SEEDS ?? 8);
const LEVELS = ["read committed", "repeatable read", "serializable"];
const DOCUMENTED = [
  /one level and one snapshot/,
  /temporary table ends with its transaction/,
  /in a way that run\(\) cannot repeat/,
  /has left a variable or a temporary table/,
  /the transaction is read-only/,
  /Temporary tables cannot be accessed inside XA/,
  /can be reset only outside a transaction/,
];
const transactions = open();

await setUp(
  "orders",
  "DROP SCHEMA IF EXISTS common, acme CASCADE; CREATE SCHEMA common; CREATE SCHEMA acme",
  "DO $$ BEGIN CREATE ROLE visitor; EXCEPTION WHEN duplicate_object THEN NULL; END $$",
  `CREATE FUNCTION common.who() RETURNS text LANGUAGE sql
    AS $$ SELECT current_user || '/' || coalesce(current_setting('app.tenant', true), '') $$`,
  `CREATE TABLE common.notes (id int PRIMARY KEY, author text DEFAULT common.who(),
    parent int REFERENCES common.notes DEFERRABLE INITIALLY DEFERRED, rank int UNIQUE DEFERRABLE)`,
  "CREATE TABLE acme.notes (LIKE common.notes INCLUDING DEFAULTS); CREATE TABLE common.audit (id int, author text)",
  `CREATE FUNCTION common.audit() RETURNS trigger LANGUAGE plpgsql
    AS 'BEGIN INSERT INTO common.audit VALUES (NEW.id, common.who()); RETURN NULL; END'`,
  `CREATE CONSTRAINT TRIGGER audit AFTER INSERT ON common.notes INITIALLY DEFERRED
    FOR EACH ROW EXECUTE PROCEDURE common.audit()`,
  `CREATE FUNCTION common.enter(tenant text) RETURNS int LANGUAGE plpgsql
    AS $$ BEGIN PERFORM set_config('app.tenant', tenant, true); RETURN 1; END $$`,
  "CREATE FUNCTION common.note(id int) RETURNS int LANGUAGE sql AS 'INSERT INTO common.notes VALUES ($1) RETURNING 1'",
  "ALTER TABLE common.notes ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON common.notes USING (author = common.who())",
  "GRANT USAGE ON SCHEMA common TO visitor; GRANT ALL ON ALL TABLES IN SCHEMA common TO visitor",
);
await setUp(
  "stock",
  ...["TABLE IF EXISTS notes", "FUNCTION IF EXISTS note", "FUNCTION IF EXISTS enter"].map((what) => `DROP ${what}`),
  "CREATE TABLE notes (id int PRIMARY KEY, author varchar(40))",
  "CREATE TRIGGER stamp BEFORE INSERT ON notes FOR EACH ROW SET NEW.author = concat_ws('/', @tenant, @@time_zone)",
  "CREATE FUNCTION note(n int) RETURNS int DETERMINISTIC BEGIN INSERT INTO notes (id) VALUES (n); RETURN 1; END",
  "CREATE FUNCTION enter(n int) RETURNS int DETERMINISTIC BEGIN SET @tenant = n; RETURN 1; END",
  "CREATE DATABASE IF NOT EXISTS vault",
  "CREATE TABLE IF NOT EXISTS vault.secrets (id int)",
  "CREATE ROLE IF NOT EXISTS keeper",
  "GRANT SELECT ON vault.secrets TO keeper",
  "GRANT keeper TO bank",
);

/**
 * The statements to choose from, as functions of a small number. `rare` ones often lead to a documented error, and
 * `inTransaction` ones make no sense outside a transaction.
 */
const STATEMENTS = {
  orders: {
    observe: `SELECT common.who(), current_schemas(false)::text AS path, current_setting('TimeZone') AS zone,
      current_setting('transaction_isolation') AS level, (SELECT array_agg(id ORDER BY id) FROM common.notes) AS ids`,
    common: [
      (n) => `INSERT INTO common.notes VALUES (${n})`,
      (n) => ["INSERT INTO notes (id) VALUES ($1)", [n]],
      (n) => `INSERT INTO common.notes (id, parent) VALUES (${n}, ${n - 1})`,
      (n) => `UPDATE common.notes SET rank = ${n % 2} WHERE id <= ${n}`,
      (n) => `DELETE FROM common.notes WHERE id = ${n}`,
      (n) => `SELECT common.note(${n})`,
      (n) => `SET app.tenant = 's${n}'`,
      (n) => `SET TIME ZONE ${n}; SELECT 1`,
      (n) => ["SELECT set_config('app.tenant', $1, false)", [`c${n}`]],
      (n) =>
        `SELECT set_config(pair->>0, pair->>1, true) FROM json_array_elements('[["app.tenant", "j${n}"]]') AS pair`,
      (n) => `SELECT common.enter('f${n}')`,
      (n) => (n % 2 ? "SET ROLE visitor" : "RESET ROLE"),
      (n) => (n % 2 ? "RESET app.tenant" : "SELEC 1"),
    ],
    inTransaction: [
      (n) => `SET LOCAL app.tenant = 'l${n}'`,
      (n) => (n % 2 ? "SET LOCAL ROLE visitor" : "SET CONSTRAINTS ALL DEFERRED"),
      (n) => `CREATE TEMP TABLE IF NOT EXISTS batch (id int) ON COMMIT DELETE ROWS; GRANT ALL ON batch TO PUBLIC;
        INSERT INTO batch VALUES (${n}); INSERT INTO common.audit SELECT id FROM batch`,
      (n) => `CREATE TEMP TABLE once ON COMMIT DROP AS SELECT ${n} AS id`,
    ],
    rare: [
      (n) => `SELECT set_config('app.tenant', 'x' || ${n}, false)`,
      (n) => `CREATE TEMP TABLE IF NOT EXISTS lasting${n} ()`,
      () => "RESET ALL",
    ],
    tables: ["common.notes", "acme.notes", "common.audit"],
  },
  stock: {
    observe: `SELECT concat(@tenant) AS tenant, @@time_zone, @@sql_mode, @@collation_connection, current_role(),
      last_insert_id(), (SELECT group_concat(id ORDER BY id) FROM notes) AS ids`,
    common: [
      (n) => `INSERT INTO notes (id) VALUES (${n})`,
      (n) => ["INSERT INTO notes (id) VALUES (?), (?)", [n + 10, n]],
      (n) => `DELETE FROM notes WHERE id = ${n}`,
      (n) => `SELECT last_insert_id(${n})`,
      (n) => ["SET @tenant = ?", [`s${n}`]],
      (n) => `SET time_zone = '+0${n}:00', sql_mode = 'ANSI_QUOTES'`,
      (n) => (n % 2 ? "SET ROLE keeper" : "SET ROLE NONE"),
      (n) => (n % 2 ? "SET NAMES latin1" : "SELEC 1"),
      () => "SELECT count(*) FROM vault.secrets",
    ],
    // A write that hides in a function is undone in a read-only transaction, and not refused.
    writable: [(n) => `SELECT note(${n})`],
    inTransaction: [],
    rare: [(n) => `SELECT enter(${n})`, (n) => `SELECT @tenant := ${n}`, () => "CREATE TEMPORARY TABLE notes (id int)"],
    tables: ["notes"],
  },
};

function generate(seed) {
  let state = seed;
  const below = (count) => ((state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0) >>> 8) % count;
  const pick = (list) => list[below(list.length)];
  return Array.from({ length: 2 + below(7) }, () => {
    const name = pick(["orders", "stock"]);
    const { observe, common, inTransaction, writable = [], rare } = STATEMENTS[name];
    const statement = (choices) => (below(3) === 0 ? observe : pick(below(25) === 0 ? rare : choices)(1 + below(5)));
    const unit = { name, connection: below(4) };
    if (below(2) === 0) return { ...unit, steps: [statement([...common, ...writable]), observe] };
    const isReadOnly = below(12) === 0;
    const level = below(name === "orders" ? 12 : 3) === 0 ? `ISOLATION LEVEL ${pick(LEVELS)}` : "";
    const begin = `START TRANSACTION ${isReadOnly ? "READ ONLY" : ""}`;
    const steps =
      level === "" ? [begin] : name === "orders" ? [`${begin} ${level}`] : [`SET TRANSACTION ${level}`, begin];
    let savepoints = 0;
    for (let count = below(7); count > 0; count--) {
      const choice = below(6);
      if (choice === 0) steps.push(`SAVEPOINT s${++savepoints}`);
      else if (choice > 2 || savepoints === 0)
        steps.push(statement([...common, ...inTransaction, ...(isReadOnly ? [] : writable)]));
      else steps.push(choice === 1 ? `ROLLBACK TO SAVEPOINT s${savepoints}` : `RELEASE SAVEPOINT s${savepoints--}`);
    }
    return { ...unit, steps: [...steps, below(4) === 0 ? "ROLLBACK" : "COMMIT", ...(below(2) === 0 ? [observe] : [])] };
  });
}

function openPools() {
  const orders = (options) => pgPool(transactions, "orders", { options });
  const stock = (sql) => mysqlPool(transactions, "stock").on("connection", (each) => sql && each.query(sql));
  const plain = { orders: orders("-c search_path=common"), stock: stock() };
  const visitor = orders().on("connect", (client) => void client.query("SET ROLE visitor; SET search_path = common"));
  return {
    orders: [plain.orders, plain.orders, orders("-c search_path=acme,common -c app.tenant=acme"), visitor],
    stock: [plain.stock, plain.stock, stock("SET @tenant = 'acme', time_zone = '+09:00'"), stock("SET ROLE keeper")],
  };
}

/** Runs a program, and resolves to the result of each statement. It goes on after the errors of the databases. */
async function perform(program, pools) {
  const connections = new Map();
  const results = [];
  try {
    for (const { name, connection: index, steps } of program) {
      const [key, pool] = [name + index, pools[name][index]];
      if (!connections.has(key))
        connections.set(key, await (name === "orders" ? pool.connect() : pool.promise().getConnection()));
      for (const step of steps) {
        const result = await connections
          .get(key)
          .query(...[step].flat())
          .then(summary, failure);
        results.push({ key, step, ...result });
      }
    }
  } finally {
    for (const connection of connections.values()) connection.release();
  }
  return results;
}

function summary(result) {
  const last = [result].flat().at(-1);
  if (last?.command === undefined)
    return Array.isArray(result[0]) ? { rows: result[0] } : { count: result[0].affectedRows };
  return { rows: last.rows, count: last.rowCount, isRollback: last.command === "ROLLBACK" };
}

function failure(error) {
  if (error.code === "participant" || DOCUMENTED.some((each) => each.test(error.message))) throw error;
  return { error: error.code };
}

async function outcomeOf(program, caller) {
  const tables = Object.entries(STATEMENTS).flatMap(([name, each]) => each.tables.map((table) => [name, table]));
  for (const [name, table] of tables) await rows(name, `DELETE FROM ${table}`);
  const pools = openPools();
  const outcome = await caller(() => perform(program, pools)).then(
    (results) => ({ results }),
    (error) => ({ error }),
  );
  await Promise.all([...new Set(pools.orders)].map((pool) => pool.end()));
  await Promise.all([...new Set(pools.stock)].map((pool) => pool.promise().end()));
  return {
    ...outcome,
    tables: await Promise.all(tables.map(([name, table]) => rows(name, `SELECT * FROM ${table} ORDER BY 1, 2`))),
  };
}

/** A statement may run above its level. So the levels are compared here, and removed from the results. */
function checkLevels(inside, outside) {
  for (const [index, { rows: [row] = [] }] of inside.entries()) {
    const other = outside[index]?.rows?.[0];
    if (row?.level === undefined || other?.level === undefined) continue;
    assert.ok(LEVELS.indexOf(row.level) >= LEVELS.indexOf(other.level), `${row.level} is below ${other.level}`);
    row.level = other.level;
  }
}

let refusals = 0;
for (let seed = 1; seed <= PROGRAMS; seed++) {
  test(`program ${seed}`, async () => {
    const program = generate(Math.imul(seed, 0x9e3779b1) >>> 0);
    const outside = await outcomeOf(program, (work) => work());
    const inside = await outcomeOf(program, (work) => transactions.run(work, { timeoutMs: 60_000 }));
    assert.ifError(outside.error);
    if (inside.error === undefined) {
      checkLevels(inside.results, outside.results);
      return assert.deepEqual(inside, outside);
    }
    refusals++;
    assert.ok(
      DOCUMENTED.some((each) => each.test(inside.error.message)),
      inside.error,
    );
    assert.deepEqual(inside.tables.flat(), []);
  });
}

test("most programs run to their end", (t) => {
  t.diagnostic(`${refusals} of ${PROGRAMS} were refused`);
  assert.ok(refusals < PROGRAMS / 3);
});
