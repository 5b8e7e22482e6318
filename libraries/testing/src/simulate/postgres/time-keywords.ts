/**
 * Lets `CURRENT_TIMESTAMP` and its like follow virtual time in statements. They are keywords, which the server
 * evaluates without a look at the catalog, so `clock.ts` cannot replace them as it replaces `now()`. Instead, it
 * creates a function with each keyword's name, and we turn the keyword into a call of that. A result column therefore
 * keeps its name.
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

const MENTION = /current_(time|date)|localtime/i;
/**
 * Matches comments, strings, quoted names and words. A word that follows `AS` or a dot is a name even if it is a
 * keyword, so the match includes them. The groups are a dollar quote's tag, a plain word, and the bracket after it.
 */
const TOKEN =
  /--.*|\/\*[^]*?\*\/|e(?:'(?:[^'\\]|\\[^])*')+|'[^']*'|"[^"]*"|(\$\w*\$)[^]*?\1|(?:\bas\s+|\.\s*)(?:current_|local)\w+|([\w\x80-\uffff][\w$\x80-\uffff]*)(\s*\()?/gi;

/** Replaces the keywords in SQL, except within strings, such as the body of a function. */
export function withVirtualTime(sql: string): string {
  if (!MENTION.test(sql)) return sql;
  return sql.replaceAll(TOKEN, (token, _tag, word: string = "", bracket: string = "()") =>
    Object.hasOwn(TIME_KEYWORDS, word.toLowerCase()) ? `"${word.toLowerCase()}"${bracket}` : token,
  );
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
