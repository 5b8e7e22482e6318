/**
 * Lets a database follow virtual time. Each database has its own catalog, so we can rename the built-in `now()` and its
 * relatives in ours, and create functions with their names, without touching any other database or the application's
 * SQL.
 *
 * The server still knows the real time at which each transaction and statement began, so our functions only translate.
 * Whenever virtual time has moved, we record a _tick_ before the server gets more work: the real time, and the virtual
 * time that holds from then on. `now()` is the virtual time of the last tick before its transaction really began. So we
 * need not know where transactions begin, and a session has no state of ours that a `ROLLBACK` or `RESET` could undo.
 *
 * The ticks are rows of a table. The latest one is also kept in two sequences, because a statement that has waited for
 * a lock, or whose transaction has an old snapshot, cannot see new rows, whereas sequences ignore transactions.
 */

import { QuorateError } from "@quorate/calls";
import type pg from "pg";

import { ORIGIN_MS } from "../host-clock.ts";
import type { Backend } from "./backend.ts";
import { TIME_KEYWORDS } from "./time-keywords.ts";
import { fieldOf } from "./wire.ts";

/** Only the current run needs its ticks, but emptying their table is too slow to do before each short run. */
const MAX_TICKS = 10_000;

/**
 * Our objects are in `pg_catalog`, so that migration tools and `snapshot.ts` do not take them for the application's.
 */
const STORAGE = `
  SET LOCAL allow_system_table_mods = on;
  SET LOCAL search_path = pg_catalog;
  CREATE UNLOGGED TABLE quorate_ticks (real_us bigint PRIMARY KEY, virtual_ms bigint) WITH (autovacuum_enabled = off);
  CREATE SEQUENCE quorate_real_us MINVALUE 0;
  CREATE SEQUENCE quorate_virtual_ms;
  SELECT setval('quorate_real_us', 0), setval('quorate_virtual_ms', ${ORIGIN_MS});
  GRANT SELECT ON quorate_ticks, quorate_real_us, quorate_virtual_ms TO PUBLIC`;

/**
 * If our transactions were serializable, which a database's settings can ask for, they would conflict with the hosts'.
 */
const PREPARE_TICK = `
  SET default_transaction_isolation = 'read committed';
  PREPARE tick (bigint) AS INSERT INTO pg_catalog.quorate_ticks VALUES (
    setval('quorate_real_us', (extract(epoch FROM quorate_real_clock_timestamp()) * 1000000)::bigint),
    setval('quorate_virtual_ms', $1))`;

/**
 * Replaces a built-in function by one that translates its result. Ours keep the volatility, on which query plans
 * depend.
 */
const translated = (name: string, volatility: string): string => `
  ALTER FUNCTION ${name} RENAME TO quorate_real_${name};
  CREATE FUNCTION ${name}() RETURNS timestamptz ${volatility} PARALLEL SAFE LANGUAGE plpgsql AS $$
  DECLARE us bigint := extract(epoch FROM quorate_real_${name}()) * 1000000;
  BEGIN
    IF us >= pg_sequence_last_value('quorate_real_us') THEN
      RETURN to_timestamp(pg_sequence_last_value('quorate_virtual_ms') / 1000.0);
    END IF;
    RETURN to_timestamp(virtual_ms / 1000.0) FROM quorate_ticks WHERE real_us <= us ORDER BY real_us DESC LIMIT 1;
  END $$`;

const FUNCTIONS = `
  ${translated("now", "STABLE")};
  ${translated("transaction_timestamp", "STABLE")};
  ${translated("statement_timestamp", "STABLE")};
  ${translated("clock_timestamp", "VOLATILE")};
  ALTER FUNCTION timeofday RENAME TO quorate_real_timeofday;
  CREATE FUNCTION timeofday() RETURNS text RETURN to_char(clock_timestamp(), 'Dy Mon DD HH24:MI:SS.US YYYY TZ');
  CREATE OR REPLACE FUNCTION age(timestamptz) RETURNS interval STABLE RETURN age(now()::date::timestamptz, $1);
  CREATE OR REPLACE FUNCTION age(timestamp) RETURNS interval STABLE RETURN age(now()::date::timestamp, $1)`;

/** The functions that `time-keywords.ts` calls. Their optional argument is the number of fractional digits. */
const KEYWORDS = Object.entries(TIME_KEYWORDS).map(
  ([keyword, type]) => `
  CREATE FUNCTION "${keyword}"(digits int = 6) RETURNS ${type} STABLE PARALLEL SAFE
  RETURN pg_catalog."timestamptz"(now(), digits)::${type}`,
);

/**
 * An event trigger that replaces the keywords in columns' defaults after each change to the schema. It is needed
 * because a `setup` function's migrations reach the server without passing `time-keywords.ts`, and Prisma and Knex use
 * the keywords as defaults. TypeORM writes casts such as `('now'::text)::date`, which we first turn into a keyword.
 *
 * We work on the server's own rendering of a default, because there a word in capitals and outside of quotes is always
 * a keyword. The replacement ends with a type's name, so the `(3)` of `CURRENT_TIMESTAMP(3)` becomes that type's
 * precision. The replica role keeps our `ALTER TABLE` from firing the trigger again.
 */
const DEFAULTS = `
  CREATE FUNCTION quorate_replace_defaults() RETURNS event_trigger LANGUAGE plpgsql
  SECURITY DEFINER SET search_path = pg_catalog SET session_replication_role = replica AS $$
  DECLARE command text;
  BEGIN
    FOR command IN
      SELECT format('ALTER TABLE ONLY %s ALTER %I SET DEFAULT %s', adrelid::regclass, attname,
        string_agg(coalesce('now()::' || type, token[1]), '' ORDER BY position))
      FROM pg_attrdef JOIN pg_attribute ON (attrelid, attnum) = (adrelid, adnum),
        regexp_replace(pg_get_expr(adbin, adrelid), $re$[(]'now'::text[)](?=::(date|time))$re$, 'CURRENT_TIMESTAMP', 'g')
          AS expression,
        regexp_matches(expression, $re$'[^']*'|"[^"]*"|[[:alnum:]_]+|.$re$, 'g')
          WITH ORDINALITY AS tokens (token, position)
        LEFT JOIN (VALUES ('CURRENT_TIMESTAMP', 'timestamptz'), ('LOCALTIMESTAMP', 'timestamp'), ('CURRENT_DATE', 'date'),
          ('CURRENT_TIME', 'timetz'), ('LOCALTIME', 'time')) AS keywords (keyword, type) ON keyword = token[1]
      WHERE adbin::text ~ 'SQLVALUEFUNCTION|COERCEVIAIO' GROUP BY adrelid, attname HAVING count(type) > 0
    LOOP EXECUTE command; END LOOP;
  END $$;
  CREATE EVENT TRIGGER quorate_replace_defaults ON ddl_command_end EXECUTE FUNCTION quorate_replace_defaults()`;

export class DatabaseClock {
  /** The virtual time of this run's latest tick. */
  private lastMs: number | undefined;
  private ticks = 0;
  private backend!: Backend;

  /**
   * Prepares an empty database. This must come before `setup`, because defaults and views refer to functions by their
   * OIDs.
   */
  static async install(client: pg.Client): Promise<DatabaseClock> {
    if ((await client.query("SELECT WHERE current_setting('is_superuser')::bool")).rowCount === 0) {
      const text = `simulate needs a role with SUPERUSER to let now() follow virtual time in its own database, and the role "${client.user}" lacks that right. Use a superuser on a server for tests. If your code never reads the database's time, pass clock: "real" in the postgres option, with which nothing expires during a run.`;
      throw new QuorateError("refused", text, "never");
    }
    await client.query([STORAGE, FUNCTIONS, ...KEYWORDS, DEFAULTS].join(";"));
    return new DatabaseClock();
  }

  /**
   * Prepares the clock for a new run. Call it only after the previous run's sessions have ended.
   * @param backend - The connection through which the clock is set. Nothing else may use it until the run ends.
   */
  async start(backend: Backend): Promise<void> {
    [this.backend, this.lastMs] = [backend, undefined];
    if (this.ticks >= MAX_TICKS) {
      this.ticks = 0;
      await this.ask("TRUNCATE pg_catalog.quorate_ticks");
    }
    await this.ask(PREPARE_TICK);
  }

  /** Sets the clock to `nowMs` after the start of the run. No statement may be running, unless it waits for a lock. */
  set(nowMs: number): Promise<void> | undefined {
    if (nowMs === this.lastMs) return undefined;
    this.lastMs = nowMs;
    this.ticks++;
    return this.ask(`EXECUTE tick(${ORIGIN_MS + nowMs})`);
  }

  private async ask(sql: string): Promise<void> {
    const { backend } = this;
    await backend.ask(sql);
    const [error] = backend.output;
    if (error !== undefined || backend.isClosed)
      throw new Error(
        `simulate cannot set the database's clock: ${error ? fieldOf(error, "M") : "its connection has ended"}`,
      );
  }
}
