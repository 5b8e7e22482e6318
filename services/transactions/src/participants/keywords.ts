/**
 * Splits SQL into statements and tokens, so that we can see the statements that begin and end transactions, and those
 * that configure a connection. This is no parser: nothing here tells what a statement reads, writes or locks.
 */

export type DatabaseType = "postgres" | "mariadb";

export interface Tokenized {
  /** The statement's text, without the comments around it and without its semicolon. */
  readonly sql: string;
  /** Its words in capitals, and its strings, quoted names and punctuation as they were written. */
  readonly tokens: readonly string[];
}

const LETTER = String.raw`A-Za-z_\x80-\uffff`;
const WORD = String.raw`(?<word>[${LETTER}][${LETTER}\d$]*)`;
const quoted = (mark: string): string => `(?:${mark}[^${mark}]*${mark})+`;
const escaped = (mark: string): string => String.raw`(?:${mark}[^${mark}\\]*(?:\\[^][^${mark}\\]*)*${mark})+`;
const TOKENS: Readonly<Record<DatabaseType, RegExp>> = {
  postgres: new RegExp(
    String.raw`(?<comment>--[^\r\n]*|/\*)|[eE]${escaped("'")}|${quoted("'")}|${quoted('"')}|(?<tag>\$[${LETTER}\d]*\$)[^]*?\k<tag>|${WORD}|\$?\d+|\S`,
    "g",
  ),
  // MariaDB executes the comments that begin with `!` or `M!`, so only their marks are skipped.
  mariadb: new RegExp(
    String.raw`(?<comment>(?:--(?=\s)|#).*|/\*M?!\d*|\*/|/\*[^]*?\*/)|${escaped("'")}|${escaped('"')}|${quoted("`")}|${WORD}|\d+|\S`,
    "g",
  ),
};
const ENDING_WORD = /\b(COMMIT|END|ROLLBACK|ABORT|PREPARE)\b/i;
const ENDING = /^(COMMIT|END|ABORT|PREPARE TRANSACTION|ROLLBACK(?!( WORK| TRANSACTION)? TO\b))\b/;

export function statementsOf(type: DatabaseType, query: string): readonly Tokenized[] {
  const pattern = TOKENS[type];
  const statements: Tokenized[] = [];
  let tokens: string[] = [];
  let [start, end] = [0, 0];
  const finish = (): void => {
    if (tokens.length > 0) statements.push({ sql: query.slice(start, end), tokens });
    tokens = [];
  };
  pattern.lastIndex = 0;
  for (let match = pattern.exec(query); match !== null; match = pattern.exec(query)) {
    const { comment, word } = match.groups!;
    if (comment === "/*") pattern.lastIndex = endOfComment(query, pattern.lastIndex);
    else if (match[0] === ";") finish();
    else if (comment === undefined) {
      if (tokens.push(word?.toUpperCase() ?? match[0]) === 1) start = match.index;
      end = pattern.lastIndex;
    }
  }
  finish();
  return statements;
}

/** Whether a query may consist of several statements. When in doubt, the answer is true. */
export function mayBeSeveral(query: string): boolean {
  return /;\s*\S/.test(query);
}

/**
 * Returns the first word of a query, in capitals. Comments that begin with `!` or `M!` count as code, because MariaDB
 * executes them.
 */
export function firstWord(query: string): string {
  return /^(?:\s|(?:--|#).*|\/\*M?!\d*|\*\/|\/\*[^]*?\*\/)*(\w*)/.exec(query)![1]!.toUpperCase();
}

/** Returns the keywords with which a PostgreSQL statement ends its transaction, such as `COMMIT`, if it does. */
export function endingOf({ tokens }: Tokenized): string | undefined {
  return ENDING.exec(tokens.slice(0, 3).join(" "))?.[0];
}

/** Whether a PostgreSQL query may contain a statement that ends the transaction. When in doubt, the answer is true. */
export function mayEndTransaction(query: string): boolean {
  if (!ENDING_WORD.test(query)) return false;
  // A query with `\'` cannot be tokenised reliably, because the session's settings decide whether that quote ends a
  // string.
  return query.includes("\\'") || statementsOf("postgres", query).some((each) => endingOf(each) !== undefined);
}

/** The position after the comment that is open at `start`. Comments of PostgreSQL may be nested. */
function endOfComment(query: string, start: number): number {
  let depth = 1;
  for (const { 0: mark, index } of query.slice(start).matchAll(/\/\*|\*\//g)) {
    depth += mark === "/*" ? 1 : -1;
    if (depth === 0) return start + index + mark.length;
  }
  return query.length;
}
