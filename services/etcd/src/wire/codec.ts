/**
 * Encodes and decodes etcd's messages with `@bufbuild/protobuf`, from the code that `tools/protobuf.mjs` generates.
 *
 * The library represents a 64-bit integer as a `bigint` or as a decimal string. Our store counts in numbers and writes
 * ids in hexadecimal, so this file converts between the two, in one place for all messages:
 *
 * - A 64-bit integer is a number. A received value beyond 2^53 − 1 is reduced to that limit.
 * - A 64-bit field with the option `jstype = JS_STRING` is an id. It is lower-case hexadecimal without leading zeros,
 *   and "" stands for 0.
 * - A oneof is `{ type, value }`, or undefined if none of its members is set.
 *
 * Maps and optional scalars are not converted, because etcd's API has none.
 */

import {
  create,
  type DescField,
  type DescMessage,
  type DescMethod,
  type DescService,
  type Message,
  type MessageShape,
  ScalarType,
  toBinary,
} from "@bufbuild/protobuf";
import { decode } from "@quorate/grpc";

/** Our spelling of the field names in which etcd writes an abbreviation in capitals. */
const SPELLINGS = {
  ID: "id",
  TTL: "ttl",
  clientURLs: "clientUrls",
  grantedTTL: "grantedTtl",
  memberID: "memberId",
  peerURLs: "peerUrls",
  targetID: "targetId",
} as const;

type Spelled<Name> = Name extends keyof typeof SPELLINGS ? (typeof SPELLINGS)[Name] : Name;

/**
 * A generated type in our representation. Every field is present: one that was omitted is 0, false, empty or undefined.
 */
export type Decoded<T> = T extends bigint | number
  ? number
  : T extends Message
    ? { readonly [K in Exclude<keyof T, keyof Message> as Spelled<K>]: Decoded<T[K]> }
    : T extends readonly (infer Item)[]
      ? readonly Decoded<Item>[]
      : T extends { case: infer Name; value?: infer Value }
        ? Name extends string
          ? { readonly type: Name; readonly value: Decoded<Value> }
          : undefined
        : T;

/** Encodes and decodes one type of message. */
export interface MessageCodec<T> {
  /** Creates a message with default values except for `values`. */
  readonly create: (values?: Partial<T>) => T;
  /**
   * Decodes a message. Its fields of bytes are views of `bytes`, not copies.
   * @throws ProtobufError if the bytes are not a valid message.
   */
  readonly decode: (bytes: Uint8Array) => T;
  readonly toBytes: (message: T) => Buffer;
}

/** A method of a service, with the codecs of its messages. */
export interface EtcdMethod<Request, Response> {
  /** The method's HTTP path, in the form `/package.Service/Method`. */
  readonly path: string;
  readonly schema: DescMethod;
  /** Whether the schema says that the call changes nothing, so that a client may repeat it. */
  readonly isRead: boolean;
  readonly request: MessageCodec<Request>;
  readonly response: MessageCodec<Response>;
}

/** The methods of a generated service, by their names in lowerCamelCase. */
export type MethodsOf<S extends DescService> = {
  readonly [K in keyof S["method"]]: EtcdMethod<
    Decoded<MessageShape<S["method"][K]["input"]>>,
    Decoded<MessageShape<S["method"][K]["output"]>>
  >;
};

/** The value `NO_SIDE_EFFECTS` of a method's option `idempotency_level`. */
const NO_SIDE_EFFECTS = 1;

/** Returns the methods of a generated service. */
export function methodsOf<S extends DescService>(service: S): MethodsOf<S> {
  const methods = service.methods.map((schema) => {
    const path = `/${service.typeName}/${schema.name}`;
    const isRead = (schema.idempotency as number) === NO_SIDE_EFFECTS;
    return [
      schema.localName,
      { path, schema, isRead, request: codecOf(schema.input), response: codecOf(schema.output) },
    ];
  });
  return Object.fromEntries(methods) as MethodsOf<S>;
}

/** Returns the codec of a generated message. */
export function codecOf<S extends DescMessage>(schema: S): MessageCodec<Decoded<MessageShape<S>>> {
  let defaults: Fields | undefined;
  const codec: MessageCodec<Fields> = {
    create: (values) => ({ ...(defaults ??= fromLibrary(schema, create(schema))), ...values }),
    decode: (bytes) => fromLibrary(schema, decode(schema, bytes)),
    toBytes: (message) => Buffer.from(toBinary<DescMessage>(schema, toLibrary(schema, message))),
  };
  // The cast is safe because the functions below convert values as `Decoded` converts their types.
  return codec as never;
}

type Fields = Record<string, unknown>;

function fromLibrary(schema: DescMessage, message: Fields): Fields {
  const ours: Fields = {};
  for (const member of schema.members) {
    const [name, content] = [spelled(member.localName), message[member.localName]];
    if (member.kind === "field") {
      ours[name] = convert(member, content, valueFromLibrary);
      continue;
    }
    const { case: type, value } = content as { case?: string; value: unknown };
    ours[name] = type && { type, value: valueFromLibrary(schema.field[type]!, value) };
  }
  return ours;
}

function toLibrary(schema: DescMessage, ours: Fields): Message {
  const message: Message & Fields = create(schema);
  for (const member of schema.members) {
    const content = ours[spelled(member.localName)];
    if (content === undefined) continue;
    if (member.kind === "field") {
      message[member.localName] = convert(member, content, valueToLibrary);
      continue;
    }
    const { type, value } = content as { type: string; value: unknown };
    message[member.localName] = { case: type, value: valueToLibrary(schema.field[type]!, value) };
  }
  return message;
}

function spelled(name: string): string {
  return (SPELLINGS as Record<string, string | undefined>)[name] ?? name;
}

/** Converts the value of a field, or each of its values if it is repeated. */
function convert(field: DescField, content: unknown, each: (field: DescField, value: unknown) => unknown): unknown {
  if (field.fieldKind === "list") return (content as unknown[]).map((value) => each(field, value));
  return content === undefined ? undefined : each(field, content);
}

function valueFromLibrary(field: DescField, value: unknown): unknown {
  if (field.message !== undefined) return fromLibrary(field.message, value as Fields);
  if (!isLong(field)) return value;
  if (typeof value === "string") return value === "0" ? "" : BigInt.asUintN(64, BigInt(value)).toString(16);
  return Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number(value), Number.MAX_SAFE_INTEGER));
}

function valueToLibrary(field: DescField, value: unknown): unknown {
  if (field.message !== undefined) return toLibrary(field.message, value as Fields);
  if (!isLong(field)) return value;
  if (typeof value !== "string") return BigInt(value as number);
  const bits = BigInt(`0x0${value}`);
  return String(field.scalar === ScalarType.INT64 ? BigInt.asIntN(64, bits) : bits);
}

function isLong({ scalar }: DescField): boolean {
  return scalar === ScalarType.INT64 || scalar === ScalarType.UINT64;
}
