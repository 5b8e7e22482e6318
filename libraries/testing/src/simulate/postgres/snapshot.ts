/**
 * Restores the tables that a run has changed, which is many times faster than copying a small database.
 *
 * Each table's first rows are kept in a schema of ours. Triggers announce each change with a notice, which reaches us
 * even if the transaction rolls back. A changed table is truncated and filled again, so that its rows have the same
 * physical order in every run: that order decides the result of a query without `ORDER BY`.
 */

import type pg from "pg";

/** The SQLSTATE of our triggers' notices. Their text is the OID of a table, or `schema`. */
export const CHANGED = "QU097";
/** If the changed tables are larger than this, copying the whole database is faster. */
const MAX_BYTES = 2 << 20;

interface Table {
  readonly oid: string;
  readonly name: string;
  readonly columns: string;
  readonly bytes: number;
  readonly isPartitioned: boolean;
  /** The tables that `TRUNCATE` must empty together with this one: its partitions, and those that refer to it. */
  readonly dependents: readonly string[];
}

const TABLES = `
  SELECT oid::text, format('%s.%I', relnamespace::regnamespace, relname) AS name, pg_relation_size(oid)::float8 AS bytes,
    relkind = 'p' AS "isPartitioned",
    (SELECT string_agg(quote_ident(attname), ', ') FROM pg_attribute
      WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND attgenerated = '') AS columns,
    ARRAY(SELECT conrelid::text FROM pg_constraint WHERE confrelid = c.oid
      UNION SELECT inhrelid::text FROM pg_inherits WHERE inhparent = c.oid) AS dependents
  FROM pg_class c WHERE relkind IN ('r', 'p') AND relpersistence <> 't'
    AND relnamespace::regnamespace::text NOT IN ('pg_catalog', 'information_schema')`;

/** Only a superuser can suspend triggers and foreign keys, and some triggers cannot be suspended at all. */
const IS_POSSIBLE = `
  SELECT WHERE current_setting('is_superuser')::bool AND NOT EXISTS (SELECT FROM pg_trigger WHERE tgenabled IN ('A', 'R'))`;

const FUNCTIONS = `
  CREATE SCHEMA quorate_simulation;
  CREATE FUNCTION quorate_simulation.on_write() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    RAISE INFO '%', TG_RELID USING ERRCODE = '${CHANGED}';
    RETURN NULL;
  END $$;
  CREATE FUNCTION quorate_simulation.on_ddl() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN
    IF TG_EVENT = 'sql_drop' OR EXISTS (SELECT FROM pg_event_trigger_ddl_commands()) THEN
      RAISE INFO 'schema' USING ERRCODE = '${CHANGED}';
    END IF;
  END $$`;

export class Snapshot {
  private readonly tables: ReadonlyMap<string, Table>;
  /** The statements that set all sequences back. */
  private readonly rewinds: readonly string[];

  private constructor(tables: readonly Table[], rewinds: readonly string[]) {
    this.tables = new Map(tables.map((table) => [table.oid, table]));
    this.rewinds = rewinds;
  }

  /** Prepares the client's database. Returns `undefined` if that database can only be restored by copying it. */
  static async take(client: pg.Client): Promise<Snapshot | undefined> {
    if ((await client.query(IS_POSSIBLE)).rowCount === 0) return undefined;
    const { rows: tables } = await client.query<Table>(TABLES);
    const snapshot = new Snapshot(tables, await rewindsOf(client));
    await client.query(FUNCTIONS);
    for (const { oid, name, columns, bytes, isPartitioned } of tables) {
      // Autovacuum would move rows and change query plans, at moments that the seed does not decide.
      if (!isPartitioned) await client.query(`ALTER TABLE ${name} SET (autovacuum_enabled = off)`);
      if (bytes > 0 && bytes <= MAX_BYTES)
        await client.query(`CREATE TABLE quorate_simulation.t${oid} AS SELECT ${columns} FROM ONLY ${name}`);
      await client.query(`
        CREATE TRIGGER quorate_simulation BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON ${name}
          EXECUTE FUNCTION quorate_simulation.on_write();
        ALTER TABLE ${name} ENABLE ALWAYS TRIGGER quorate_simulation`);
    }
    // The first run must find the tables as a restore leaves them.
    const restorable = tables.map(({ oid }) => oid).filter((oid) => snapshot.restoreSql([oid]) !== undefined);
    await client.query(snapshot.restoreSql(restorable, Infinity)!);
    for (const event of ["ddl_command_end", "sql_drop"]) {
      await client.query(`
        CREATE EVENT TRIGGER quorate_${event} ON ${event} EXECUTE FUNCTION quorate_simulation.on_ddl();
        ALTER EVENT TRIGGER quorate_${event} ENABLE ALWAYS`);
    }
    return snapshot;
  }

  /** Returns the SQL that undoes the announced changes, or `undefined` if the database has to be copied instead. */
  restoreSql(changed: Iterable<string>, maxBytes: number = MAX_BYTES): string | undefined {
    const oids = new Set(changed);
    const tables: Table[] = [];
    for (const oid of oids) {
      const table = this.tables.get(oid);
      if (table === undefined) return undefined;
      tables.push(table);
      for (const dependent of table.dependents) oids.add(dependent);
    }
    if (tables.reduce((sum, { bytes }) => sum + bytes, 0) > maxBytes) return undefined;
    const refill = ({ oid, name, columns }: Table): string =>
      `INSERT INTO ${name} (${columns}) OVERRIDING SYSTEM VALUE TABLE quorate_simulation.t${oid}`;
    return [
      "SET LOCAL session_replication_role = replica",
      tables.length > 0 ? `TRUNCATE ${tables.map(({ name }) => name).join(", ")}` : "",
      ...tables.filter(({ bytes }) => bytes > 0).map(refill),
      ...this.rewinds,
    ].join(";");
  }
}

async function rewindsOf(client: pg.Client): Promise<string[]> {
  const sequences = await client.query<{ name: string }>(
    "SELECT oid::regclass::text AS name FROM pg_class WHERE relkind = 'S'",
  );
  const rewinds: string[] = [];
  for (const { name } of sequences.rows) {
    const sql = `SELECT format('SELECT setval(%s, %s, %L)', tableoid, last_value, is_called) AS rewind FROM ${name}`;
    rewinds.push((await client.query<{ rewind: string }>(sql)).rows[0]!.rewind);
  }
  return rewinds;
}
