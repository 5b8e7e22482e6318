/**
 * Finds the statements with which the application would end a PostgreSQL transaction by itself, as in `…; COMMIT`. That
 * would commit one branch without the others. The server refuses a commit within a procedure or a `DO` block, and its
 * DDL is transactional. But it cannot be told to refuse these statements, so we split a query by its lexical rules
 * ("Lexical Structure" in its manual). For MariaDB and MySQL, see mariadb-branch.ts.
 */

const LETTER = String.raw`A-Za-z_\x80-\uffff`;
/**
 * Matches a comment or its beginning, a string, a quoted name, a word, or any other character.
 * @param escaping - Matches the prefix of a string in which a backslash escapes a quote.
 */
const tokensWith = (escaping: string): RegExp =>
  new RegExp(
    String.raw`--[^\r\n]*|/\*|${escaping}(?:'[^'\\]*(?:\\[^][^'\\]*)*')+|'[^']*'|"[^"]*"|(\$[${LETTER}\d]*\$)[^]*?\1|[${LETTER}][${LETTER}\d$]*|\S`,
    "g",
  );
const [STANDARD_TOKEN, ESCAPING_TOKEN] = [tokensWith("[eE]"), tokensWith("[eE]?")];
const ENDING_WORD = /\b(COMMIT|END|ROLLBACK|ABORT|PREPARE)\b/i;
const ENDING = /^(COMMIT|END|ABORT|PREPARE TRANSACTION|ROLLBACK(?!( WORK| TRANSACTION)? TO\b))\b/;

/**
 * Returns the keywords, such as `COMMIT`, of the first statement in `query` that would end the transaction.
 * @param hasEscapes - Whether the session has `standard_conforming_strings` off.
 */
export function endingIn(query: string, hasEscapes: boolean = false): string | undefined {
  if (!ENDING_WORD.test(query)) return undefined;
  const tokens = hasEscapes ? ESCAPING_TOKEN : STANDARD_TOKEN;
  /** The first three tokens of each statement. */
  const statements: string[][] = [[]];
  tokens.lastIndex = 0;
  for (let match = tokens.exec(query); match !== null; match = tokens.exec(query)) {
    const [token, last] = [match[0], statements.at(-1)!];
    if (token === "/*") tokens.lastIndex = endOfComment(query, tokens.lastIndex);
    else if (token === ";") statements.push([]);
    else if (last.length < 3 && !token.startsWith("--")) last.push(token.toUpperCase());
  }
  return statements.map((first) => ENDING.exec(first.join(" "))?.[0]).find(Boolean);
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
