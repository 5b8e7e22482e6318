/**
 * Makes other people's text safe to show. A key, a lock's name or a value can contain control characters, with which
 * its writer could command the terminal, or forge lines of a table.
 */

/** Control characters, Unicode's line separators, and the marks that change the direction of the text that follows. */
const UNPRINTABLE = /[\p{Cc}\u2028-\u202E\u2066-\u2069]/gu;
const NAMED: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };

/** Escapes a text that has to stay on one line. */
export function printable(text: string): string {
  return text.replaceAll(
    UNPRINTABLE,
    (found) => NAMED[found] ?? `\\u${found.codePointAt(0)!.toString(16).padStart(4, "0")}`,
  );
}

/** Escapes a text, but keeps its line breaks and tabs. */
export function printableLines(text: string): string {
  return text.replaceAll(/\r\n|([^\n\t\r]+|\r)/g, (all, piece?: string) =>
    piece === undefined ? all : printable(piece),
  );
}

/** Escapes stored data for a terminal. A pipe or a file gets it unchanged, because a program may read it there. */
export function shown(
  data: string | Uint8Array,
  { interactive }: { readonly interactive: boolean },
  escape: (text: string) => string = printableLines,
): Uint8Array {
  const bytes = typeof data === "string" ? Buffer.from(data) : data;
  return interactive ? Buffer.from(escape(new TextDecoder().decode(bytes))) : bytes;
}
