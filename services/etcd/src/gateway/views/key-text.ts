/** Keys as texts that people can read and type: a byte that is no visible character is `\xNN`, and a backslash is doubled. */

import { isUtf8 } from "node:buffer";

import type { Binary } from "../../wire/binary.ts";

export function textOf(key: Binary): string {
  const bytes = Buffer.from(key, "latin1");
  if (!isUtf8(bytes)) return key.replaceAll(/[^ -~]|\\/g, escaped);
  return bytes.toString().replaceAll(/[\p{C}\\]/gu, (character) => escaped(utf8Of(character)));
}

/** The reverse of {@link textOf}. Other backslashes stand for themselves. */
export function keyOf(text: string): Binary {
  return utf8Of(text).replaceAll(/\\(?:\\|x([\da-f]{2}))/gi, (_, hex: string = "5c") =>
    String.fromCharCode(Number.parseInt(hex, 16)),
  );
}

function utf8Of(text: string): Binary {
  return Buffer.from(text).toString("latin1");
}

function escaped(bytes: Binary): string {
  if (bytes === "\\") return "\\\\";
  return Buffer.from(bytes, "latin1").toString("hex").replaceAll(/../g, "\\x$&");
}
