/**
 * Tells from a statement's text how it depends on snapshots and locks. This is no SQL parser: a statement that we do not
 * recognise is assumed to read, write and lock. Stored functions and triggers are invisible here.
 */

import { mariaDbKeyword } from "../participants/keywords.ts";
import { QUOTED } from "./statements.ts";

export interface Effects {
  /** Whether the statement only reads, and leaves no lock or other state in its transaction. */
  readonly isPlainRead: boolean;
  /** Whether the statement touches no rows, as `SET` and `SAVEPOINT` do. */
  readonly isControl: boolean;
  /** Whether its outcome does not depend on a snapshot, as with an `INSERT` of given values. */
  readonly ignoresSnapshot: boolean;
  /** How often InnoDB reads from a snapshot for it. 2 stands for "perhaps several times". */
  readonly snapshotReads: 0 | 1 | 2;
  /** Whether InnoDB may lock the gaps between rows for it at `REPEATABLE READ`, which keeps others from inserting. */
  readonly locksGaps: boolean;
  /** The table that it writes, in lower case and without its schema, if it is one of the usual writing statements. */
  readonly written: string | undefined;
}

const CONTROL = /^(SET|RESET|SHOW|SAVEPOINT|RELEASE|ROLLBACK|LOCK)$/;
const QUERY = /^(SELECT|WITH|VALUES|TABLE|)$/;
const LOCKING = /\bFOR\s+(UPDATE|SHARE|NO\s+KEY|KEY\s+SHARE)\b|\bLOCK\s+IN\s+SHARE\b/i;
/** Matches the parts of a query that leave something in its transaction other than row locks. */
const LASTING = /\bINTO\b|advisory|pg_notify|set_config/i;
/** Matches the queries with which ORMs test and configure a connection. They read no table. */
const HOUSEKEEPING = /^\s*(SELECT\s+(1|(set_config\([^()]*,\s*false\)[\s,]*)+))?[\s;]*$/i;
const WRITE =
  /\b(?:(?:INSERT|REPLACE|MERGE)\s+(?:IGNORE\s+)?INTO|DELETE\s+FROM|(?<!(?:FOR|KEY|DO)\s+)UPDATE)\s+(?:ONLY\s+)?(?:[\w"`$]+\.)?["`]?([\w$]+)/i;
const NOTHING: Effects = {
  isPlainRead: false,
  isControl: false,
  ignoresSnapshot: false,
  snapshotReads: 0,
  locksGaps: false,
  written: undefined,
};

export function effectsOf(sql: string): Effects {
  const keyword = mariaDbKeyword(sql);
  const code = sql.replace(QUOTED, " ");
  const selects = code.match(/\bSELECT\b/gi)?.length ?? 0;
  const written = WRITE.exec(code)?.[1]?.toLowerCase();
  const unknown: Effects = { ...NOTHING, snapshotReads: 2, locksGaps: true, written };
  if (/;\s*\S/.test(code)) return unknown;
  if (HOUSEKEEPING.test(code)) return { ...NOTHING, isPlainRead: true, ignoresSnapshot: true };
  if (CONTROL.test(keyword) && selects === 0) {
    return { ...NOTHING, isControl: true, isPlainRead: keyword === "SHOW" };
  }
  if (keyword === "INSERT" && selects === 0) return { ...NOTHING, ignoresSnapshot: true, written };
  // InnoDB writes to the latest rows. Only a subquery may read from the snapshot.
  if (/^(INSERT|REPLACE|UPDATE|DELETE)$/.test(keyword)) {
    return { ...NOTHING, locksGaps: true, snapshotReads: selects > 0 ? 1 : 0, written };
  }
  if (!QUERY.test(keyword) || written !== undefined) return unknown;
  // A locking clause does not extend to subqueries, which still read from the snapshot.
  if (LOCKING.test(code))
    return { ...NOTHING, locksGaps: true, snapshotReads: selects > 1 ? 1 : 0 };
  return { ...NOTHING, isPlainRead: !LASTING.test(code), snapshotReads: 1 };
}

/** Returns the names of the settings that a PostgreSQL statement changes until the end of its transaction. */
export function localSettingsOf(sql: string): readonly string[] {
  const pattern =
    /(?:^|;)\s*SET\s+LOCAL\s+(TIME\s+ZONE|SESSION\s+AUTHORIZATION|[\w."]+)|\bset_config\(\s*'([\w.]+)'\s*,(?:'[^']*'|\([^()]*\)|[^'()])*?,\s*true\s*\)/gi;
  return [...sql.matchAll(pattern)].map(([, name, quoted]) =>
    (name ?? quoted!.replace(/\w+/g, '"$&"'))
      .replace(/^TIME\s+ZONE$/i, "timezone")
      .replace(/^SESSION\s+AUTHORIZATION$/i, "session_authorization"),
  );
}
