/** Recognises the statements that concern a connection rather than data: transaction control and session settings. */

import { mariaDbKeyword, postgresKeywords } from "../participants/keywords.ts";

export type DatabaseType = "postgres" | "mariadb";

/** The isolation levels, from the weakest to the strictest. */
export const LEVELS = ["READ UNCOMMITTED", "READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"] as const;

export type Level = (typeof LEVELS)[number];

export interface Modes {
  readonly level?: Level;
  readonly isReadOnly?: boolean;
}

export type Statement =
  | { readonly type: "begin"; readonly modes: Modes }
  /** `SET TRANSACTION`. */
  | { readonly type: "modes"; readonly modes: Modes }
  | { readonly type: "commit" | "rollback" }
  /** `SET` or `RESET` for the session. A later statement with the same `name` replaces it. */
  | { readonly type: "setting"; readonly name: string; readonly sql: string }
  /** A statement that begins a transaction in a way that a savepoint cannot emulate. */
  | { readonly type: "unsupported" }
  | { readonly type: "query"; readonly sql: string };

/** Matches SQL strings and comments. */
export const QUOTED: RegExp = /'(?:[^'\\]|\\.)*'|--.*|\/\*(?!M?!)[^]*?\*\//g;
const FIRST_WORDS = /^(BEGIN|START|COMMIT|END|ROLLBACK|ABORT|SET|RESET|DISCARD)$/;
const MODE = `(?:ISOLATION LEVEL (?:${LEVELS.join("|")})|READ ONLY|READ WRITE|(?:NOT )?DEFERRABLE)`;
const BEGIN = new RegExp(`^(BEGIN( WORK| TRANSACTION)?|START TRANSACTION)( ${MODE})*$`);
const MODES = new RegExp(`^SET TRANSACTION( ${MODE})+$`);
const SETTING =
  /^(?:(?:RE)?SET|DISCARD(?= ALL)) (?:SESSION |@@SESSION\.|@@)?(?!(?:LOCAL|CONSTRAINTS|STATEMENT|GLOBAL|PERSIST|PASSWORD|TRANSACTION SNAPSHOT)\b)([\w."]+)/;

export function classify(type: DatabaseType, sql: string): Statement {
  const isControl = FIRST_WORDS.test(mariaDbKeyword(sql));
  if (isControl) {
    const words = sql
      .replace(QUOTED, " ")
      .replace(/[\s,]+/g, " ")
      .toUpperCase();
    const parts = words.split(";").flatMap((part) => part.trim() || []);
    const single = parts.length === 1 ? controlOf(parts[0]!) : undefined;
    if (single !== undefined) return single;
    if (type === "mariadb" && /^ ?SET .*\bAUTOCOMMIT ?= ?(0|OFF|FALSE)\b/.test(words)) {
      return { type: "unsupported" };
    }
    if (/^ ?START TRANSACTION .*WITH CONSISTENT SNAPSHOT/.test(words)) return { type: "unsupported" };
    const names = parts.map((part) => SETTING.exec(part)?.[1]);
    if (!names.includes(undefined)) return { type: "setting", name: names.join(), sql };
  }
  const mayBegin = type === "postgres" && (isControl || sql.includes(";"));
  const begins = mayBegin && postgresKeywords(sql).some((words) => /^(BEGIN|START)\b/.test(words));
  return begins ? { type: "unsupported" } : { type: "query", sql };
}

/** Returns the isolation level that a text names, in SQL's spelling or in that of a server's variable. */
export function levelIn(text: string): Level | undefined {
  const words = text.toUpperCase().replaceAll("-", " ");
  return LEVELS.find((each) => words.includes(each));
}

function controlOf(words: string): Statement | undefined {
  if (/^(COMMIT|END)( WORK| TRANSACTION)?$/.test(words)) return { type: "commit" };
  if (/^(ROLLBACK|ABORT)( WORK| TRANSACTION)?$/.test(words)) return { type: "rollback" };
  const type = BEGIN.test(words) ? "begin" : MODES.test(words) ? "modes" : undefined;
  const level = levelIn(words);
  const isReadOnly = words.includes("READ ONLY");
  return type && { type, modes: { ...(level && { level }), ...(isReadOnly && { isReadOnly }) } };
}

/**
 * If a PostgreSQL query has the form `BEGIN; …; COMMIT`, returns the inner statements. Otherwise returns the query
 * unchanged.
 */
export function withoutTransaction(sql: string): string {
  return /^\s*BEGIN\s*;([^]*;)\s*COMMIT[\s;]*$/i.exec(sql)?.[1] ?? sql;
}
