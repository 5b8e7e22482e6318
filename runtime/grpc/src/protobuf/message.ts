/**
 * Codecs for Protocol Buffers messages, created from a description of their fields.
 *
 * Decoding follows the encoding specification: the last of several scalars wins, repeated occurrences of a nested
 * message are merged, repeated scalars may be packed or not, unknown fields are skipped. Encoding writes the values
 * that differ from the defaults of proto3, in the order of the field numbers, and repeated scalars packed. Maps,
 * fixed-size and floating-point kinds and sint are not supported: to add a kind, add a method to Reader and Writer.
 */

import { compile, type Compiled } from "./compile.ts";
import { ProtobufError } from "./error.ts";
import { noBytes, type ValueOf, type Fields, type MessageCodec } from "./fields.ts";
import { Reader } from "./reader.ts";
import { Writer } from "./writer.ts";

/** The type of a message with these fields. */
export type MessageOf<F> = { readonly [K in keyof F]: ValueOf<F[K]> };

/** Messages with deeper nesting are rejected. */
const maxDepth = 100;
const maxFieldNumber = 0x1fffffff;

const reader = new Reader();
const shared = new Writer();

/**
 * Creates the codec of a message.
 *
 * @example
 * interface Point { readonly x: number; readonly label: string }
 * const point: MessageCodec<Point> = message("demo.Point", { x: int64(1), label: string(2) });
 */
export function message<F extends Fields>(name: string, fields: F): MessageCodec<MessageOf<F>> {
  checkFields(name, fields);
  // Compile the codec on first use, because a program uses only a few of the message types that it declares.
  let compiled: Compiled | undefined;
  const ready = (): Compiled => {
    if (compiled === undefined) {
      compiled = compile(fields, () => new ProtobufError("too deep", name), noBytes);
      Object.assign(codec, compiled);
    }
    return compiled;
  };
  const codec: MessageCodec<object> & Compiled = {
    name,
    fields,
    make: () => ready().make(),
    merge: (...values) => ready().merge(...values),
    encode: (...values) => ready().encode(...values),
    create: (values) => Object.assign(codec.make(), values),
    decode: (bytes, start = 0, end = bytes.length) => {
      const decoded = codec.make();
      reader.open(bytes, start, end);
      codec.merge(decoded, reader, maxDepth);
      reader.close();
      return decoded;
    },
    toBytes: (value) => {
      codec.encode(value, shared.reset());
      return shared.copy();
    },
  };
  // The cast is safe because the compiled functions were generated from these fields.
  return codec as unknown as MessageCodec<MessageOf<F>>;
}

/**
 * Checks a message's field names and numbers. It throws a TypeError, because an invalid description is a bug in the
 * calling code.
 */
function checkFields(name: string, fields: Fields): void {
  const numbers = new Set<number>();
  for (const [fieldName, field] of Object.entries(fields)) {
    if (fieldName === "__proto__") throw new TypeError(`${name}: a field cannot be __proto__`);
    for (const { number } of field.members === undefined ? [field] : Object.values(field.members)) {
      if (!Number.isInteger(number) || number < 1 || number > maxFieldNumber) {
        throw new TypeError(`${name}.${fieldName}: ${number} is not a field number`);
      }
      if (numbers.has(number)) throw new TypeError(`${name}: duplicate field ${number}`);
      numbers.add(number);
    }
  }
}
