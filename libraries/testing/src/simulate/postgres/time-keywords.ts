/**
 * Lets `CURRENT_TIMESTAMP` and its like follow virtual time in statements. They are keywords, which the server
 * evaluates without consulting the catalog, so `clock.ts` cannot replace them as it replaces `now()`. Instead,
 * `clock.ts` creates a function for each keyword, and we turn the keyword into a call of that function. Both have the
 * same name, so that the name of a result column does not change.
 */

import { encode, typeOf } from "./wire.ts";

/** The type of each keyword's value. */
export const TIME_KEYWORDS: Readonly<Record<string, string>> = {
  current_timestamp: "timestamptz",
  localtimestamp: "timestamp",
  current_date: "date",
  current_time: "timetz",
  localtime: "time",
};

const MENTION = /current_(time|date)|localtime|'now'::text/i;
/** What follows `'now'::text` in the casts that TypeORM writes for the keywords, such as `('now'::text)::date`. */
const TYPEORM_CAST = /^\)::(date|time)/i;
/** Matches a comment, a string, a quoted name, a word or a sign. `'now'::text` counts as one token. */
const TOKEN =
  /--.*|\/\*[^]*?\*\/|'now'::text(?=\))|e(?:'(?:[^'\\]|\\[^])*')+|(?:'[^']*')+|"[^"]*"|(\$\w*\$)[^]*?\1|[\w\x80-\uffff][\w$\x80-\uffff]*|\S/gi;
const COMMENT = /^(--|\/\*)/;
/** A string that follows one of these words is code. Between `EXECUTE` and its string, there may be `format(`. */
const BEFORE_CODE = new Set(["as", "do", "plpgsql", "execute"]);
const OTHER_LANGUAGE = /\blanguage\s+['"]?pl(?!pgsql)/i;
/** A word that follows a number, a string, a quoted name or a closing bracket is an alias, even if it is a keyword. */
const OPERAND = /^(\d|e?'|["$)\]])/;
/** `DISTINCT ON (…)` and `OPERATOR (…)` are the exceptions, in which an expression follows a closing bracket. */
const BRACKET_BEFORE_EXPRESSION = /\b(distinct\s+on|operator)\s*\(/i;
/**
 * Matches two tokens that end with a column's or a type's name, such as `SELECT day` or `+ day`. The next word is then
 * an alias too. The excluded words are those that can stand in that place and are followed by an expression.
 */
const BARE_NAME = /^(select|distinct|[,.:+|/-]) (?!(not|case|distinct|all|variadic|from|where|having)$)[a-z_]/;

/** Replaces the keywords in SQL, also in the bodies of functions and `DO` blocks, but in no other strings. */
export function withVirtualTime(sql: string): string {
  if (!MENTION.test(sql)) return sql;
  const [hasCode, isBracketAmbiguous] = [!OTHER_LANGUAGE.test(sql), BRACKET_BEFORE_EXPRESSION.test(sql)];
  let [previous, lastTwo, mayBeCode] = ["", "", false];
  return sql.replaceAll(TOKEN, (token: string, tag: string | undefined, at: number) => {
    if (COMMENT.test(token)) return token;
    const [word, before, isCode] = [token.toLowerCase(), previous, hasCode && mayBeCode];
    const followsName = BARE_NAME.test(lastTwo);
    [previous, lastTwo] = [word, `${before} ${word}`];
    mayBeCode =
      BEFORE_CODE.has(word) ||
      (before === "execute" && word === "format") ||
      (mayBeCode && before === "format" && word === "(");
    if (isCode && tag !== undefined) return tag + withVirtualTime(token.slice(tag.length, -tag.length)) + tag;
    if (isCode && token.startsWith("'"))
      return `'${withVirtualTime(token.slice(1, -1).replaceAll("''", "'")).replaceAll("'", "''")}'`;
    if (word === "'now'::text" && TYPEORM_CAST.test(sql.slice(at + token.length))) return "now()";
    if (!Object.hasOwn(TIME_KEYWORDS, word)) return token;
    const isName = before === "as" || before === "." || (before === ")" ? !isBracketAmbiguous : OPERAND.test(before));
    if (isName || followsName) return token;
    return /^\s*\(/.test(sql.slice(at + token.length)) ? `"${word}"` : `"${word}"()`;
  });
}

/** Applies {@link withVirtualTime} to a client's Query or Parse message, and returns any other as it is. */
export function messageWithVirtualTime(message: Buffer): Buffer {
  const type = typeOf(message);
  if (type !== "Q" && type !== "P") return message;
  // A Parse message has the statement's name before its text. Latin-1 keeps the bytes of any encoding.
  const start = type === "P" ? message.indexOf(0, 5) + 1 : 5;
  const end = message.indexOf(0, start);
  const sql = message.toString("latin1", start, end);
  const changed = withVirtualTime(sql);
  if (changed === sql) return message;
  return encode(
    type,
    Buffer.concat([message.subarray(5, start), Buffer.from(changed, "latin1"), message.subarray(end)]),
  );
}
