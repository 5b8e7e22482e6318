/**
 * Converts binary keys to text that people can read and type. A byte that is not a visible character becomes `\xNN`,
 * and a backslash is doubled.
 */

import { isUtf8 } from "node:buffer";

import type { Binary } from "../../wire/binary.ts";

const ESCAPES = Array.from({ length: 256 }, (_, byte) =>
  byte === 0x5c ? "\\\\" : `\\x${byte.toString(16).padStart(2, "0")}`,
);

export function textOf(key: Binary): string {
  const bytes = Buffer.from(key, "latin1");
  if (!isUtf8(bytes)) return key.replaceAll(/[^ -[\]-~]+/g, escaped);
  return bytes.toString().replaceAll(/[\p{C}\\]+/gu, (characters) => escaped(utf8Of(characters)));
}

/** The reverse of {@link textOf}. A backslash that does not begin an escape stands for itself. */
export function keyOf(text: string): Binary {
  return utf8Of(text).replaceAll(/\\(?:\\|x([\da-f]{2}))/gi, (_, hex: string = "5c") =>
    String.fromCharCode(Number.parseInt(hex, 16)),
  );
}

function utf8Of(text: string): Binary {
  return Buffer.from(text).toString("latin1");
}

function escaped(bytes: Binary): string {
  let text = "";
  for (let at = 0; at < bytes.length; at++) text += ESCAPES[bytes.charCodeAt(at)];
  return text;
}
