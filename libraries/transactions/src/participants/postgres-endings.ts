/**
 * Finds the statements with which the application would end a PostgreSQL transaction by itself, as in `…; COMMIT`. That
 * would commit one branch without the others. For MariaDB and MySQL, see mariadb-branch.ts.
 */

const LETTER = String.raw`A-Za-z_\x80-\uffff`;
/** Matches a comment or its beginning, a string, a quoted name, a word, or any other character. */
const TOKEN = new RegExp(
  String.raw`--[^\r\n]*|/\*|[eE](?:'[^'\\]*(?:\\[^][^'\\]*)*')+|'[^']*'|"[^"]*"|(\$[${LETTER}\d]*\$)[^]*?\1|[${LETTER}][${LETTER}\d$]*|\S`,
  "g",
);
const ENDING_WORD = /\b(COMMIT|END|ROLLBACK|ABORT|PREPARE)\b/i;
const ENDING = /^(COMMIT|END|ABORT|PREPARE TRANSACTION|ROLLBACK(?!( WORK| TRANSACTION)? TO\b))\b/;

/** Returns the keywords, such as `COMMIT`, of the first statement in `query` that would end the transaction. */
export function endingIn(query: string): string | undefined {
  if (!ENDING_WORD.test(query)) return undefined;
  /** The first three tokens of each statement. */
  const statements: string[][] = [[]];
  TOKEN.lastIndex = 0;
  for (let match = TOKEN.exec(query); match !== null; match = TOKEN.exec(query)) {
    const [token, last] = [match[0], statements.at(-1)!];
    if (token === "/*") TOKEN.lastIndex = endOfComment(query, TOKEN.lastIndex);
    else if (token === ";") statements.push([]);
    else if (last.length < 3 && !token.startsWith("--")) last.push(token.toUpperCase());
  }
  return statements.map((tokens) => ENDING.exec(tokens.join(" "))?.[0]).find(Boolean);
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
