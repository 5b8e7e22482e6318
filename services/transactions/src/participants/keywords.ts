/**
 * Finds the leading keywords of SQL statements, so that a branch can refuse statements that would end its transaction.
 */

const LETTER = String.raw`A-Za-z_\x80-\uffff`;
/** Matches PostgreSQL's comments, strings, quoted names, semicolons and words. */
const TOKEN = new RegExp(
  String.raw`--[^\r\n]*|/\*|'[^']*'|"[^"]*"|(\$[${LETTER}\d]*\$)[^]*?\1|;|([${LETTER}][${LETTER}\d$]*)`,
  "g",
);
const ENDING_WORD = /\b(COMMIT|END|ROLLBACK|ABORT|PREPARE)\b/i;
const ENDING = /^(COMMIT|END|ABORT|PREPARE TRANSACTION|ROLLBACK(?!( WORK| TRANSACTION)? TO\b))\b/;

/**
 * Returns the first word of a MariaDB statement, in capitals. Comments that begin with `!` or `M!` count as code,
 * because the server executes them.
 */
export function mariaDbKeyword(statement: string): string {
  return /^(?:\s|(?:--|#).*|\/\*M?!\d*|\*\/|\/\*[^]*?\*\/)*(\w*)/.exec(statement)![1]!.toUpperCase();
}

/**
 * Returns the first three words of each statement in a PostgreSQL query, in capitals, such as `ROLLBACK TO SAVEPOINT`.
 */
export function postgresKeywords(query: string): readonly string[] {
  const statements: string[][] = [[]];
  TOKEN.lastIndex = 0;
  for (let match = TOKEN.exec(query); match !== null; match = TOKEN.exec(query)) {
    const [token, , word] = match;
    const words = statements.at(-1)!;
    if (token === "/*") TOKEN.lastIndex = endOfComment(query, TOKEN.lastIndex);
    else if (token === ";") statements.push([]);
    else if (word !== undefined && words.length < 3) words.push(word.toUpperCase());
  }
  return statements.filter((words) => words.length > 0).map((words) => words.join(" "));
}

/** Whether a PostgreSQL query may contain a statement that ends the transaction. When in doubt, the answer is true. */
export function mayEndTransaction(query: string): boolean {
  if (!ENDING_WORD.test(query)) return false;
  // A query with `\'` cannot be tokenised reliably, because the session's settings decide whether that quote ends a
  // string.
  return query.includes("\\'") || postgresKeywords(query).some((words) => ENDING.test(words));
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
