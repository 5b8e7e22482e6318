/**
 * Converts one protobuf message to JSON in parts, so that neither the encoded message nor the JSON is ever in memory as
 * a whole.
 */

import type { DescMessage } from "@bufbuild/protobuf";
import { invariant } from "@quorate/kernel";

import { jsonOfBinary } from "./json.ts";

const VARINT = 0;
const DELIMITED = 2;

/** A protobuf message whose conversion to JSON has begun, and will continue when more of its bytes arrive. */
interface Open {
  readonly schema: DescMessage;
  /** Byte offset of this message's end, counted from the start of the outermost message. */
  readonly end: number;
  /** The JSON property of this message that was written last. */
  last: { readonly name: string; readonly isList: boolean } | undefined;
}

export class JsonParts {
  /** The messages that have been begun but not finished, from the outermost to the innermost. */
  private readonly open: Open[];
  /** Total length in bytes of the parts converted so far. */
  private offset = 0;

  /** @param length - Length of the whole encoded message in bytes. It must be more than 0. */
  constructor(schema: DescMessage, length: number) {
    this.open = [{ schema, end: length, last: undefined }];
  }

  get isComplete(): boolean {
    return this.open.length === 0;
  }

  /**
   * Returns the JSON text for the next part of the message. A part must end between two fields, at any depth of
   * nesting. The items of a repeated field must be adjacent, and no field may have a fixed-width wire type.
   */
  convert(part: Uint8Array): string {
    let text = this.offset === 0 ? "{" : "";
    for (let at = 0; at < part.length;) {
      const message = this.open.at(-1)!;
      const limit = Math.min(part.length, message.end - this.offset);
      const { tag, content, end } = fieldAt(part, at);
      if (end > limit) {
        text += this.enter(message, tag >>> 3, this.offset + end);
        at = content;
        continue;
      }
      const start = at;
      at = endOfRun(part, end, limit, tag);
      text += this.members(message, part.subarray(start, at));
      while (this.open.at(-1)?.end === this.offset + at) {
        text += this.open.pop()!.last?.isList === true ? "]}" : "}";
      }
    }
    this.offset += part.length;
    return text;
  }

  /** Converts a run of complete fields that all have the same field number. */
  private members(message: Open, fields: Uint8Array): string {
    return Object.entries(jsonOfBinary(message.schema, fields))
      .map(([name, value]) => {
        const [text, isList] = [JSON.stringify(value), Array.isArray(value)];
        return beginMember(message, name, isList) + (isList ? text.slice(1, -1) : text);
      })
      .join("");
  }

  /** Begins a nested message that continues in later parts. */
  private enter(outer: Open, number: number, end: number): string {
    const field = outer.schema.fields.find((each) => each.number === number);
    invariant(field?.message !== undefined, "a part ends between two fields");
    this.open.push({ schema: field.message, end, last: undefined });
    return `${beginMember(outer, field.name, field.fieldKind === "list")}{`;
  }
}

/** Returns the JSON text that precedes a value: the property's name, or only a comma if the value continues a list. */
function beginMember(message: Open, name: string, isList: boolean): string {
  const { last } = message;
  if (last?.name === name) return ",";
  message.last = { name, isList };
  const separator = last === undefined ? "" : last.isList ? "]," : ",";
  return `${separator}"${name}":${isList ? "[" : ""}`;
}

/**
 * Skips the consecutive fields with this tag, beginning at `start`, and returns the position after them. A field that
 * extends beyond `limit` is not skipped.
 */
function endOfRun(bytes: Uint8Array, start: number, limit: number, tag: number): number {
  let at = start;
  while (at < limit) {
    const next = fieldAt(bytes, at);
    if (next.tag !== tag || next.end > limit) break;
    at = next.end;
  }
  return at;
}

/** The tag of a field, and the positions of its content and its end. */
function fieldAt(bytes: Uint8Array, start: number): { tag: number; content: number; end: number } {
  let at = start;
  const varint = (): number => {
    let value = 0;
    for (let weight = 1; ; weight *= 0x80) {
      const byte = bytes[at++] ?? 0;
      value += (byte & 0x7f) * weight;
      if (byte < 0x80) return value;
    }
  };
  const tag = varint();
  const type = tag & 7;
  invariant(type === VARINT || type === DELIMITED, "no field has a fixed width");
  const length = varint();
  return { tag, content: at, end: type === DELIMITED ? at + length : at };
}
