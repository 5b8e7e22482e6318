/** Reads the small text files that people write: configurations, tokens, passwords and imported texts. */

import { readFileSync } from "node:fs";

/**
 * Turns the whole content of a file, or of standard input, into text. It skips a byte order mark, which some editors
 * write. It refuses bytes that are not UTF-8, because a replacement character would change a name or a secret silently.
 * @param source - Where the bytes come from, for the error's message: a path, or "standard input".
 * @throws Error with the code `EILSEQ`, so that callers can treat it like any other failure to read a file.
 */
export function decodeText(bytes: Uint8Array, source: string): string {
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  } catch (cause) {
    // A text that is too long for a string has another error, which says so.
    if ((cause as { readonly code?: string }).code !== "ERR_ENCODING_INVALID_ENCODED_DATA") throw cause;
    const error = new Error(`${source} is not UTF-8 text; save it as UTF-8, or convert it with iconv`, { cause });
    throw Object.assign(error, { code: "EILSEQ", syscall: "read", path: source });
  }
}

/**
 * Reads a file with {@link decodeText}.
 * @throws Error of the file system, or with the code `EILSEQ` if the file is not UTF-8.
 */
export function readTextFile(file: string): string {
  return decodeText(readFileSync(file), file);
}
