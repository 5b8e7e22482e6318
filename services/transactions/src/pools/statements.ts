/**
 * Recognises the statements that concern a connection rather than data: transaction control, savepoints and session
 * settings. Every other statement is treated alike, whatever it does.
 */

import { type Level, levelIn, type Setting } from "../participants/database-branch.ts";
import { type DatabaseType, firstWord, mayBeSeveral, statementsOf, type Tokenized } from "../participants/keywords.ts";

export interface Modes {
  readonly level?: Level;
  readonly isReadOnly?: boolean;
}

/**
 * A change of a setting. `local` lasts until the end of the transaction, and `reset` returns to the value from the login.
 * `unknown` is a session setting whose name or value the statement computes, so that we cannot repeat it. Its
 * `sql` is empty, and so is that of a computed local setting.
 */
export interface Change extends Setting {
  readonly type: "set" | "local" | "reset" | "unknown";
}

/** What a statement does to its connection. */
export type Step = Change | { readonly type: "savepoint" | "release" | "rollback"; readonly name: string };

/** A query to send. It has the type `setting` if it consists only of statements that configure the session. */
export interface Query {
  readonly type: "query" | "setting";
  readonly sql: string;
  readonly steps: readonly Step[];
}

export type Statement =
  | Query
  /** `BEGIN` or `SET TRANSACTION`. */
  | { readonly type: "begin" | "modes"; readonly modes: Modes }
  | { readonly type: "commit" }
  | { readonly type: "rollback" }
  /** A statement that begins or ends a transaction in a way that a savepoint cannot emulate. */
  | { readonly type: "unsupported" };

const CONTROL = /^(BEGIN|START|COMMIT|END|ROLLBACK|ABORT|SAVEPOINT|RELEASE|SET|RESET|DISCARD|)$/;
const MODE = String.raw`(?: ,)? (?:ISOLATION LEVEL (?:READ \w+|REPEATABLE READ|SERIALIZABLE)|READ ONLY|READ WRITE|(?:NOT )?DEFERRABLE)`;
const BEGIN = new RegExp(`^(BEGIN( WORK| TRANSACTION)?|START TRANSACTION)(${MODE})*$`);
const MODES = new RegExp(`^SET TRANSACTION(${MODE})+$`);
const ASSIGN = String.raw`["\x60]?\s*(?::?\s*=|\sTO\s)\s*(?:E?'|")?`;
const LEVEL = new RegExp(String.raw`ISOLATION(?:\s+LEVEL\s+|${ASSIGN})(SERIALIZABLE|RE\w+[ -]\w+)`, "i");
const ACCESS = new RegExp(
  String.raw`\bREAD\s+(?:(?<only>ONLY)|WRITE)|_READ_ONLY${ASSIGN}(?:(?<on>ON|1|T|TRUE|YES)|OFF|0|F|FALSE|NO)\b`,
  "i",
);
const UNSUPPORTED =
  /^(BEGIN(?! NOT ATOMIC)|START TRANSACTION|SET TRANSACTION (?!SNAPSHOT)\w+|SET .*\bAUTOCOMMIT (: )?= (0|OFF|FALSE))\b/;
const SAVEPOINT = /^(SAVEPOINT|RELEASE|ROLLBACK(?=(?: \w+)? TO ))(?: WORK| TRANSACTION)?(?: TO)?(?: SAVEPOINT)? (.+)/;
const POSTGRES_SETTING =
  /^(SET|RESET|DISCARD(?= ALL)) (LOCAL |SESSION (?!AUTHORIZATION))?(?!CONSTRAINTS|TRANSACTION )(TIME ZONE|SESSION AUTHORIZATION|\S+(?: \. \S+)*)/;
/** Matches one assignment of MariaDB's `SET`, and captures a user variable with a literal value, or a system variable. */
const MARIADB_ASSIGNMENT =
  /^(?:(@ \w+) (?:: )?= (?:'[^']*'|[-\d. ]+|NULL|TRUE|FALSE)$|(?:SESSION |LOCAL |@ @ (?:(?:SESSION|LOCAL) \. )?)?(?!PASSWORD)(\w+|`\w+`) (?:: )?= )/;
/** The settings for which `SET` has a syntax of its own. */
const ALIASES: Readonly<Record<string, string>> = {
  SESSIONAUTHORIZATION: "SESSION_AUTHORIZATION",
  SCHEMA: "SEARCH_PATH",
};
/** PostgreSQL's `SET` takes the value of these settings as a list of names, and not as one string. */
const LISTS = /^(search_path|temp_tablespaces)$/i;

/** The statements that ORMs send for each transaction, which need not be tokenised again and again. */
const USUAL = new Map(
  ["BEGIN", "START TRANSACTION", "COMMIT", "ROLLBACK"].flatMap((text) =>
    [text, text.toLowerCase(), `${text};`].map((sql) => [sql, controlOf("mariadb", text)] as const),
  ),
);

/** @param values - The parameters of a statement for PostgreSQL. ORMs often pass the arguments of `set_config` that way. */
export function classify(type: DatabaseType, sql: string, values: readonly unknown[] = []): Statement {
  const usual = USUAL.get(sql);
  if (usual !== undefined) return usual;
  if (!CONTROL.test(firstWord(sql)) && !mayBeSeveral(sql) && !/set_config/i.test(sql)) {
    return { type: "query", sql, steps: [] };
  }
  const parts = statementsOf(type, sql);
  const texts = parts.map(({ tokens }) => tokens.join(" "));
  const control = texts.length === 1 ? controlOf(type, texts[0]!) : undefined;
  if (control !== undefined) return control;
  if (texts.some((text) => UNSUPPORTED.test(text))) return { type: "unsupported" };
  const steps = parts.map((part, index) =>
    stepOf(type, texts[index]!, parts.length === 1 && type === "mariadb" ? sql : part.sql),
  );
  const isSetting = steps.length > 0 && steps.every((step) => step?.type === "set" || step?.type === "reset");
  // MariaDB's settings outlast a rollback, so the branch must know each of them before it is sent.
  if (type === "mariadb" && !isSetting && steps.some((step) => step?.type === "set")) return { type: "unsupported" };
  const all = parts.flatMap((part, index) => steps[index] ?? (type === "postgres" ? callsIn(part, values) : []));
  return { type: isSetting ? "setting" : "query", sql, steps: all };
}

/** Returns the isolation level and the access mode that a statement sets, unless their values are computed. */
export function modesIn(text: string): Modes {
  const level = levelIn(LEVEL.exec(text)?.[1] ?? "");
  const access = ACCESS.exec(text)?.groups;
  return { ...(level && { level }), ...(access && { isReadOnly: (access["only"] ?? access["on"]) !== undefined }) };
}

/**
 * Builds the change that gives a setting of PostgreSQL a value. It uses `SET` instead of `set_config`, because a
 * `SELECT` would take the transaction's snapshot.
 */
export function postgresChange(name: string, value: string, type: "set" | "local" = "set"): Change {
  const names = value.match(/"(?:[^"]|"")*"|[^\s,]+/g) ?? [""];
  const items = LISTS.test(name) ? names.map((each) => unquoted(each, '"') ?? each.toLowerCase()) : [value];
  const literals = items.map((each) => `E'${each.replace(/['\\]/g, "$&$&")}'`);
  const sql = `SET "${name.replaceAll('"', '""')}" = ${literals.join(", ")}`;
  return { type, names: [name.toUpperCase()], sql };
}

/**
 * If a PostgreSQL query has the form `BEGIN; …; COMMIT`, returns the inner statements. Otherwise returns the query
 * unchanged.
 */
export function withoutTransaction(sql: string): string {
  return /^\s*BEGIN\s*;([^]*;)\s*COMMIT[\s;]*$/i.exec(sql)?.[1] ?? sql;
}

/**
 * Splits a PostgreSQL query that consists of settings and one statement of transaction control, as Sequelize sends them
 * with `prependSearchPath`. Returns the two parts in the order in which to run them, or undefined for any other query.
 */
export function splitAtControl(sql: string): readonly string[] | undefined {
  const parts = mayBeSeveral(sql) && firstWord(sql) === "SET" ? statementsOf("postgres", sql) : [];
  const last = parts.at(-1);
  const control = parts.length > 1 ? controlOf("postgres", last!.tokens.join(" ")) : undefined;
  if (control === undefined) return undefined;
  const settings = parts
    .slice(0, -1)
    .map((part) => part.sql)
    .join("; ");
  if (classify("postgres", settings).type !== "setting") return undefined;
  // The modes must come before a transaction's first statement.
  return control.type === "modes" ? [last!.sql, settings] : [settings, last!.sql];
}

function controlOf(database: DatabaseType, text: string): Statement | undefined {
  if (/^(COMMIT|END)( WORK| TRANSACTION)?$/.test(text)) return { type: "commit" };
  if (/^(ROLLBACK|ABORT)( WORK| TRANSACTION)?$/.test(text)) return { type: "rollback" };
  // In PostgreSQL, the scope makes no difference to the modes.
  const plainText = database === "postgres" ? text.replace(/^SET (LOCAL|SESSION) /, "SET ") : text;
  const isModes =
    MODES.test(plainText) || (database === "postgres" && /^SET TRANSACTION_(ISOLATION|READ_ONLY) /.test(plainText));
  const type = BEGIN.test(text) ? "begin" : isModes ? "modes" : undefined;
  return type && { type, modes: modesIn(text) };
}

/** @param text - The statement's tokens, joined by spaces. */
function stepOf(type: DatabaseType, text: string, sql: string): Step | undefined {
  const [, verb, name] = SAVEPOINT.exec(text) ?? [];
  // The cast is safe because the pattern allows only these three words.
  if (name !== undefined) return { type: verb!.toLowerCase() as "savepoint", name: plain(name) };
  if (type === "mariadb") {
    const names = text.startsWith("SET ") ? mariaDbNames(text.slice(4)) : undefined;
    return names && { type: "set", names, sql };
  }
  const [, command, scope, words] = POSTGRES_SETTING.exec(text) ?? [];
  if (words === undefined) return undefined;
  const names = [ALIASES[plain(words)] ?? plain(words)];
  if (scope === "LOCAL ") return { type: "local", names, sql };
  return { type: command !== "SET" || text.endsWith(" DEFAULT") ? "reset" : "set", names, sql };
}

/** Returns what MariaDB's `SET` assigns, or undefined unless all of it belongs to the session and can be repeated. */
function mariaDbNames(text: string): readonly string[] | undefined {
  if (text.startsWith("ROLE ")) return ["ROLE"];
  if (text.startsWith("SESSION TRANSACTION ")) return ["TRANSACTION"];
  // A value from a table could be another one when the statement is repeated.
  if (/\( SELECT .* FROM /.test(text)) return undefined;
  let flat = text.replace(/'(?:[^'\\]|\\.|'')*'|"(?:[^"\\]|\\.)*"/g, "''");
  for (let last = ""; last !== flat;) [last, flat] = [flat, flat.replace(/\([^()]*\)/g, "")];
  const names = flat.split(" , ").flatMap((part) => {
    if (/^(NAMES|CHARSET|CHARACTER SET) /.test(part)) {
      return ["CHARACTER_SET_CLIENT", "CHARACTER_SET_RESULTS", "COLLATION_CONNECTION"];
    }
    const [, user, system] = MARIADB_ASSIGNMENT.exec(part) ?? [];
    return plain(user ?? system ?? "");
  });
  return names.includes("") ? undefined : names;
}

/** Returns the changes that a PostgreSQL statement makes by calling `set_config`. */
function callsIn({ tokens }: Tokenized, values: readonly unknown[]): readonly Change[] {
  if (tokens[0] === "CREATE") return [];
  // With any of these words, the statement may call the function for no row at all.
  const isCertain = tokens[0] === "SELECT" && !tokens.some((token) => /^(FROM|WHERE|CASE)$/.test(token));
  return tokens.flatMap((token, index): Change | [] => {
    if (token !== "SET_CONFIG" || tokens[index + 1] !== "(") return [];
    const [name, value, scope] = argumentsAt(tokens, index + 2).map((each) => constantOf(each, values));
    const isLocal = /^(t|true|y|yes|on|1)$/i.test(scope ?? "");
    if (isCertain && typeof name === "string" && value !== undefined && scope !== undefined) {
      if (value === null)
        return { type: isLocal ? "local" : "reset", names: [name.toUpperCase()], sql: toDefault(name) };
      return postgresChange(name, value, isLocal ? "local" : "set");
    }
    return { type: isLocal ? "local" : "unknown", names: [name?.toUpperCase() ?? ""], sql: "" };
  });
}

/** Returns the tokens of each argument of a call, whose first argument begins at `start`. */
function argumentsAt(tokens: readonly string[], start: number): readonly (readonly string[])[] {
  const found: string[][] = [[]];
  let depth = 0;
  for (const token of tokens.slice(start)) {
    depth += token === "(" ? 1 : token === ")" ? -1 : 0;
    if (depth < 0) break;
    if (token === "," && depth === 0) found.push([]);
    else found.at(-1)!.push(token);
  }
  return found;
}

/** Returns the value of an argument that is a literal or a parameter, perhaps with a cast. */
function constantOf([first = "", ...rest]: readonly string[], values: readonly unknown[]): string | null | undefined {
  if (!/^(::\w+)*$/.test(rest.join(""))) return undefined;
  if (first === "NULL") return null;
  if (!/^\$\d+$/.test(first)) return /^(TRUE|FALSE|\d+)$/.test(first) ? first.toLowerCase() : unquoted(first, "'");
  const value = values[Number(first.slice(1)) - 1];
  if (["string", "number", "bigint", "boolean"].includes(typeof value)) return String(value);
  return value === null || value === undefined ? null : undefined;
}

function toDefault(name: string): string {
  return `SET "${name.replaceAll('"', '""')}" TO DEFAULT`;
}

function unquoted(token: string, mark: string): string | undefined {
  return token.startsWith(mark) ? token.slice(1, -1).replaceAll(mark + mark, mark) : undefined;
}

function plain(name: string): string {
  return name.replace(/["` ]/g, "").toUpperCase();
}
