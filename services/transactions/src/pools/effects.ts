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
  /** How many times InnoDB reads from a snapshot to execute the statement. 2 stands for "perhaps several times". */
  readonly snapshotReads: 0 | 1 | 2;
  /**
   * Whether the statement may make InnoDB lock the gaps between rows at `REPEATABLE READ`, which blocks others'
   * inserts.
   */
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
const UNLOCK = /\b(pg_advisory_unlock\w*|RELEASE_LOCK|RELEASE_ALL_LOCKS)\s*\(/i;
const SET_LOCAL = /(?:^|;)\s*SET\s+LOCAL\s+(TIME\s+ZONE|SESSION\s+AUTHORIZATION|[\w."]+)/gi;
/** Matches a call of `set_config` whose last argument is true, and captures the setting's name. */
const SET_CONFIG =
  /\bset_config\(\s*'([\w.]+)'(?:::\w+)?\s*,(?:'[^']*'|\([^()]*\)|[^'()])*?,\s*(?:true|'t(?:rue)?')(?:::\w+)?\s*\)/gi;
const WORD = /^[\w.]+$/;
/** The settings for which `SET` has a syntax of its own. */
const ALIASES: Readonly<Record<string, string>> = {
  "time zone": "timezone",
  "session authorization": "session_authorization",
  schema: "search_path",
};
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
  // InnoDB writes to the latest rows. Only a subquery or a joined table may be read from the snapshot.
  if (/^(INSERT|REPLACE|UPDATE|DELETE)$/.test(keyword)) {
    const readsOthers = selects > 0 || /\bJOIN\b/i.test(code);
    return { ...NOTHING, locksGaps: true, snapshotReads: readsOthers ? 1 : 0, written };
  }
  if (!QUERY.test(keyword) || written !== undefined) return unknown;
  // A locking clause does not extend to subqueries, which still read from the snapshot.
  if (LOCKING.test(code)) return { ...NOTHING, locksGaps: true, snapshotReads: selects > 1 ? 1 : 0 };
  return { ...NOTHING, isPlainRead: !LASTING.test(code), snapshotReads: 1 };
}

/** Whether a statement releases an advisory lock that belongs to the session. */
export function releasesSessionLock(sql: string): boolean {
  return UNLOCK.test(sql) && UNLOCK.test(sql.replace(QUOTED, " "));
}

/**
 * Returns the names of the settings that a PostgreSQL statement changes until the end of its transaction.
 * @param values - The statement's parameters. ORMs often pass the arguments of `set_config` that way.
 */
export function localSettingsOf(sql: string, values: readonly unknown[] = []): readonly string[] {
  if (!/\bLOCAL\b|set_config/i.test(sql)) return [];
  const inlined = sql.replace(/\$(\d+)/g, (parameter, number: string) => {
    const value = values[Number(number) - 1];
    const isWord = typeof value === "boolean" || (typeof value === "string" && WORD.test(value));
    return isWord ? `'${value}'` : parameter;
  });
  const set = [...sql.replace(QUOTED, " ").matchAll(SET_LOCAL)].map(([, name]) => {
    const words = name!.toLowerCase().replace(/\s+/, " ");
    return ALIASES[words] ?? words;
  });
  const configured = [...inlined.matchAll(SET_CONFIG)].map(([, name]) => name!.toLowerCase());
  return [...set, ...configured].map((name) => name.replaceAll('"', ""));
}
