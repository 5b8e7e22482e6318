/**
 * Generates programs from a seed, and runs each with each ORM: first in the ORM's ordinary transactions, one within the
 * other, and then through the handles of a run. The results, the errors, the calls of the ORM's hooks and the
 * tables must be the same. Programs use isolation levels, access modes, roles, settings, triggers, stored functions and
 * nested savepoints, while a rival connection commits rows.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { clear, FAILURE, ids, NAMES, range, rows, setUp } from "./databases.js";
import { application, ORMS } from "./orms.js";

const PROGRAMS = 10 * Number(process.env.QUORATE_SEEDS ?? 8);
/** As many as the smallest of the ORMs' pools has connections. */
const CALLERS = 5;
const LEVELS = [undefined, "read committed", "repeatable read", "serializable"];
const EVENTS = ["Start", "Commit", "Rollback"].flatMap((each) => [
  `beforeTransaction${each}`,
  `afterTransaction${each}`,
]);

await setUp(
  "orders",
  "DROP SCHEMA IF EXISTS common CASCADE; CREATE SCHEMA common; GRANT SELECT, INSERT ON items TO PUBLIC",
  "DO $$ BEGIN CREATE ROLE visitor; EXCEPTION WHEN duplicate_object THEN NULL; END $$",
  `CREATE FUNCTION common.who() RETURNS text LANGUAGE sql
    AS $$ SELECT current_user || '/' || coalesce(current_setting('app.tenant', true), '') $$`,
  `CREATE TABLE common.notes (id int PRIMARY KEY, author text DEFAULT common.who(),
    parent int REFERENCES common.notes DEFERRABLE INITIALLY DEFERRED, rank int UNIQUE DEFERRABLE)`,
  "CREATE TABLE common.audit (id int, author text)",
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

/** The statements to choose from, as functions of a small number. `reset` takes back what outlasts a transaction. */
const SQL = {
  orders: {
    observe: `SELECT common.who(), current_setting('TimeZone') AS zone, current_setting('transaction_isolation') AS level,
      current_setting('transaction_read_only') AS mode, (SELECT array_agg(id ORDER BY id)::text FROM common.notes) AS ids`,
    statements: [
      (n) => `INSERT INTO common.notes VALUES (${n})`,
      (n) => `INSERT INTO common.notes (id, parent) VALUES (${n}, ${n - 1})`,
      (n) => `UPDATE common.notes SET rank = ${n % 2} WHERE id <= ${n}`,
      (n) => `SELECT common.note(${n})`,
      (n) => `SELECT common.enter('f${n}')`,
      (n) => `SET LOCAL TIME ZONE ${n}`,
      (n) => `SET LOCAL ROLE ${n % 2 ? "visitor" : "NONE"}`,
      (n) => (n > 1 ? "SET CONSTRAINTS ALL DEFERRED" : "SELEC 1"),
    ],
    reset: [],
    tables: ["common.notes", "common.audit"],
  },
  stock: {
    observe: `SELECT CAST(@tenant AS char) AS tenant, @@time_zone AS zone, current_role() AS role,
      (SELECT group_concat(id ORDER BY id) FROM notes) AS ids`,
    statements: [
      (n) => `INSERT INTO notes (id) VALUES (${n + 10}), (${n})`,
      (n) => `DELETE FROM notes WHERE id = ${n}`,
      (n) => `SELECT note(${n}) AS done`,
      (n) => `SELECT enter(${n}) AS done`,
      (n) => `SET time_zone = '+0${n}:00'`,
      (n) => (n > 1 ? "SET ROLE keeper" : "SELEC 1"),
      () => "SELECT id FROM vault.secrets",
    ],
    // In MySQL 8.0.19, `SET ROLE NONE` takes away the rights on the current database until that is chosen again.
    reset: ["SET @tenant = '', time_zone = '+00:00'", "SET ROLE NONE", "USE bank"],
    tables: ["notes"],
  },
};

/** Returns a function that gives random integers below its argument. */
function randomOf(seed) {
  let state = Math.imul(seed + 1, 0x9e3779b1);
  return (count) => ((state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0) >>> 16) % count;
}

function generate(seed) {
  const below = randomOf(seed);
  const pick = (list) => list[below(list.length)];
  const [name, isolationLevel] = [pick(NAMES), pick(LEVELS)];
  const block = (depth) => ({
    throws: below(5) === 0,
    steps: range(2 + below(7)).map(() => {
      const type = pick(["sql", "sql", "sql", "observe", "insert", "read", "rival", ...(depth < 2 ? ["nested"] : [])]);
      if (type === "nested") return { type, block: block(depth + 1) };
      return { type, id: below(8), sql: type === "sql" ? pick(SQL[name].statements)(1 + below(5)) : SQL[name].observe };
    }),
  });
  const accessMode = below(8) === 0 ? "read only" : undefined;
  return { name, modes: { isolationLevel, accessMode }, last: pick(NAMES), block: block(0) };
}

/** Runs a block of a program, and adds what it sees to `log`. */
async function perform(orm, handle, program, log, { steps, throws } = program.block) {
  const { name, modes } = program;
  // At this level the rival would wait for InnoDB's read locks.
  const hasRival = name === "orders" || modes.isolationLevel !== "serializable";
  const run = async ({ type, id, sql, block }) => {
    if (type === "nested") return void (await orm.nested(handle, (inner) => perform(orm, inner, program, log, block)));
    if (type === "insert") return void (await orm.insert(handle, id));
    if (type === "read") return (await orm.all(handle)).length;
    if (type === "rival")
      return void (hasRival && (await rows(name, `INSERT INTO items (id) VALUES (${100 + log.length})`)));
    const result = await orm.raw?.(handle, sql);
    return sql.startsWith("SELECT") && result;
  };
  for (const step of steps) {
    try {
      log.push(await run(step));
    } catch (error) {
      log.push([error.name, error.code ?? error.cause?.code ?? error.parent?.code]);
      // PostgreSQL can go on only after a rollback to a savepoint.
      if (name === "orders" && step.type !== "nested") throw FAILURE;
    }
  }
  if (throws) throw FAILURE;
}

/** @param transact - Runs its argument in a transaction. */
async function outcomeOf(orm, program, log, transact) {
  const { tables, reset } = SQL[program.name];
  await clear();
  for (const table of tables) await rows(program.name, `DELETE FROM ${table}`);
  // A row above the program's keeps the gap lock of a failed insert away from the rival.
  await rows(program.name, "INSERT INTO items (id) VALUES (50)");
  log.length = 0;
  const end = await transact(async (handle) => {
    // Prisma prepares all statements, which some of these do not allow.
    for (const sql of reset) await orm.raw(handle, sql).catch(() => {});
    await perform(orm, handle, program, log);
  }).then(
    () => "committed",
    (error) => (error === FAILURE ? "thrown" : "refused"),
  );
  const contents = [...tables, "items"].map((table) => rows(program.name, `SELECT * FROM ${table} ORDER BY 1, 2`));
  return { end, log: [...log], tables: await Promise.all(contents) };
}

/** Returns a stand-in for `run` that opens the ORMs' ordinary transactions, with that of `last` as the inner one. */
function nestedIn(app) {
  return (work, { last, with: options = {} }) => {
    const first = NAMES.find((name) => name !== last);
    const inner = (outer) => app[last].transaction((own) => work({ [first]: outer, [last]: own }), options[last]);
    return app[first].transaction(inner, options[first]);
  };
}

/**
 * Lets concurrent callers append to a list in the inner database, with a row lock in the outer one as its only guard. A caller
 * that got the lock before its predecessor's rows were visible would repeat a position. Resolves to the outcomes and the list.
 */
async function appendConcurrently(app, seed, last, transact) {
  const first = NAMES.find((name) => name !== last);
  const below = randomOf(seed);
  const callers = range(CALLERS).map(() =>
    range(4).map(() => ({ rows: below(3), writesFirst: below(2), throws: below(5) === 0 })),
  );
  await clear();
  await rows(first, "INSERT INTO items (id) VALUES (0)");
  const append = async (tx, program) => {
    await app[first].raw(tx[first], "SELECT id FROM items WHERE id = 0 FOR UPDATE");
    const { length } = await app[last].all(tx[last]);
    for (const index of range(program.rows)) {
      await app[last].insert(tx[last], length + index + 1);
      if (program.writesFirst) await app[first].insert(tx[first], length + index + 1);
    }
    if (program.throws) throw FAILURE;
  };
  const ends = await Promise.all(
    callers.map(async (programs) => {
      const own = [];
      for (const each of programs)
        own.push(await transact((tx) => append(tx, each), { last }).then(() => "committed", String));
      return own;
    }),
  );
  return { ends, list: await ids(last), others: (await ids(first)).length };
}

for (const [index, title] of Object.keys(ORMS).entries()) {
  test(`${title} behaves as in its ordinary transactions`, async (t) => {
    // Sequelize warns of each ordinary commit that a deferred constraint refuses.
    t.mock.method(console, "warn", () => {});
    const app = await application(title);
    t.after(app.close);
    const logs = { orders: [], stock: [] };
    for (const name of NAMES) for (const event of EVENTS) app[name].subscribe?.(event, () => logs[name].push(event));
    let commits = 0;
    for (const seed of range(PROGRAMS).map((each) => index * PROGRAMS + each)) {
      const program = generate(seed);
      const { name, last } = program;
      const [orm, other] = [app[name], NAMES.find((each) => each !== name)];
      const options = orm.options(program.modes);
      const outcomeIn = (transact) =>
        outcomeOf(orm, program, logs[name], (work) =>
          transact((tx) => app[other].insert(tx[other], 1).then(() => work(tx[name])), {
            last,
            with: { [name]: options },
          }),
        );
      const ordinary = await outcomeIn(nestedIn(app));
      const enlisted = await outcomeIn(app.run);
      // Here a run must differ: nested transactions keep the inner commit if the outer one is refused.
      const expected = ordinary.end === "committed" ? [1] : [];
      assert.deepEqual({ seed, ...enlisted, other: await ids(other) }, { seed, ...ordinary, other: expected });
      commits += expected.length;
    }
    assert.ok(commits > PROGRAMS / 4, `only ${commits} programs have committed`);
  });

  test(`${title} behaves as in nested transactions under concurrent callers`, async (t) => {
    const app = await application(title);
    t.after(app.close);
    // The tests have no raw SQL for Prisma 8, so it can only be the inner one.
    for (const last of app.orders.raw ? NAMES : ["orders"]) {
      const ordinary = await appendConcurrently(app, index, last, nestedIn(app));
      assert.deepEqual(await appendConcurrently(app, index, last, app.run), ordinary);
      assert.ok(ordinary.list.length > CALLERS);
    }
  });
}
