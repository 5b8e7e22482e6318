/**
 * The little of PostgreSQL's wire protocol that a proxy needs ("Message Formats" in its manual). A message is a letter
 * for its type, a length of four bytes that counts itself, and a body. Only a client's first message has no letter.
 */

/** Cuts a stream of bytes into messages. */
export class Framer {
  private rest: Buffer = Buffer.alloc(0);

  push(bytes: Buffer): void {
    this.rest = this.rest.length === 0 ? bytes : Buffer.concat([this.rest, bytes]);
  }

  /** Returns the next message, if all of it has arrived. */
  next(hasType: boolean = true): Buffer | undefined {
    const { rest } = this;
    const start = Number(hasType);
    if (rest.length < start + 4) return undefined;
    const end = start + Math.max(4, rest.readUInt32BE(start));
    if (rest.length < end) return undefined;
    this.rest = rest.subarray(end);
    return rest.subarray(0, end);
  }
}

export function typeOf(message: Buffer): string {
  return String.fromCodePoint(message[0]!);
}

export function encode(type: string, body: string | Buffer = ""): Buffer {
  const message = Buffer.concat([Buffer.from(`${type}    `), Buffer.from(body)]);
  message.writeUInt32BE(message.length - 1, 1);
  return message;
}

/** Returns the zero-terminated strings with which a message's body begins. */
export function stringsOf(message: Buffer, start: number = 5): string[] {
  return message.toString("utf8", start).split("\0");
}

/** Returns a field of an error or a notice: `C` is its SQLSTATE, and `M` its text. */
export function fieldOf(message: Buffer, field: "C" | "M"): string {
  return (
    stringsOf(message)
      .find((each) => each.startsWith(field))
      ?.slice(1) ?? ""
  );
}

export function errorMessage(severity: "ERROR" | "FATAL", code: string, text: string): Buffer {
  return encode("E", `S${severity}\0V${severity}\0C${code}\0M${text}\0\0`);
}

/** Returns a row's columns or a statement's parameters, whose count stands at `start`. NULL becomes `undefined`. */
export function valuesOf(message: Buffer, start: number = 5): (Buffer | undefined)[] {
  let at = start + 2;
  return Array.from({ length: message.readUInt16BE(start) }, () => {
    const length = message.readInt32BE(at);
    at += 4 + Math.max(0, length);
    return length < 0 ? undefined : message.subarray(at - length, at);
  });
}

/** Turns a setting such as `work_mem=1MB` into a flag for a login's `options` parameter. */
export function settingFlag(setting: string): string {
  return `-c ${setting.replaceAll(/[\s\\]/g, "\\$&")}`;
}
