/**
 * Describes services in the format of `google/protobuf/descriptor.proto`, so that tools such as grpcurl can call them
 * without .proto files. There is one file for each package.
 */

import {
  bool,
  enumeration,
  type Field,
  int32,
  nested,
  oneof,
  repeated,
  type ScalarKind,
  string,
  type MessageCodec,
} from "../protobuf/fields.ts";
import { codecOf, type JsonNames } from "../protobuf/json.ts";
import { message } from "../protobuf/message.ts";

export interface DescribedMethod {
  /** The method's HTTP path, in the form `/package.Service/Method`. */
  readonly path: string;
  readonly request: MessageCodec<object>;
  readonly response: MessageCodec<object>;
  /** Whether the client or the server sends more than one message. */
  readonly clientStreams: boolean;
  readonly serverStreams: boolean;
}

export interface Descriptors {
  /** The encoded descriptor files, by file name. */
  readonly files: ReadonlyMap<string, Buffer>;
  /** The file of each service, method and message, by full name. */
  readonly symbols: ReadonlyMap<string, string>;
}

const oneofType = message("google.protobuf.OneofDescriptorProto", { name: string(1) });
const enumValue = message("google.protobuf.EnumValueDescriptorProto", {
  name: string(1),
  // Wrap the field in a oneof so that 0 is encoded too. In proto2, 0 differs from an absent value, and Go tools reject
  // an enum value without a number.
  number: oneof({ given: int32(2) }),
});
const enumType = message("google.protobuf.EnumDescriptorProto", {
  name: string(1),
  value: repeated(nested(2, enumValue)),
});
const fieldType = message("google.protobuf.FieldDescriptorProto", {
  name: string(1),
  number: int32(3),
  label: enumeration(4),
  type: enumeration(5),
  typeName: string(6),
  // Wrap the field in a oneof so that index 0 is encoded too. In proto2, 0 differs from an absent value.
  oneof: oneof({ index: int32(9) }),
});
const messageType = message("google.protobuf.DescriptorProto", {
  name: string(1),
  field: repeated(nested(2, fieldType)),
  enumType: repeated(nested(4, enumType)),
  oneofDecl: repeated(nested(8, oneofType)),
});
const methodType = message("google.protobuf.MethodDescriptorProto", {
  name: string(1),
  inputType: string(2),
  outputType: string(3),
  clientStreaming: bool(5),
  serverStreaming: bool(6),
});
const serviceType = message("google.protobuf.ServiceDescriptorProto", {
  name: string(1),
  method: repeated(nested(2, methodType)),
});
const fileType = message("google.protobuf.FileDescriptorProto", {
  name: string(1),
  package: string(2),
  dependency: repeated(string(3)),
  messageType: repeated(nested(4, messageType)),
  service: repeated(nested(6, serviceType)),
  syntax: string(12),
});

type MessageType = ReturnType<typeof messageType.decode>;
type MethodType = ReturnType<typeof methodType.decode>;

const ENUM = 14;
const MESSAGE = 11;
const SCALARS: Readonly<Record<ScalarKind, number>> = {
  int64: 3,
  uint64: 4,
  id64: 4,
  int32: 5,
  bool: 8,
  string: 9,
  bytes: 12,
  uint32: 13,
};

/** The contents of one package, which becomes one descriptor file. */
class Package {
  readonly dependencies = new Set<string>();
  readonly messages = new Map<string, MessageType>();
  readonly services = new Map<string, MethodType[]>();
}

/**
 * Builds the descriptor files for these methods and their messages.
 * @param names - The names of fields and enums in the .proto files.
 */
export function describe(methods: readonly DescribedMethod[], names: JsonNames): Descriptors {
  const packages = new Map<string, Package>();
  const symbols = new Map<string, string>();
  /** Registers a service or message in `symbols`, and returns its package. */
  const packageOf = (name: string): Package => {
    const [own] = divide(name);
    symbols.set(name, fileOf(own));
    const found = packages.get(own) ?? new Package();
    packages.set(own, found);
    return found;
  };
  const add = (codec: MessageCodec<object>): void => {
    if (symbols.has(codec.name)) return;
    const home = packageOf(codec.name);
    for (const used of codecsIn(codec)) {
      add(used);
      const [own] = divide(codec.name);
      const [other] = divide(used.name);
      if (other !== own) home.dependencies.add(fileOf(other));
    }
    home.messages.set(codec.name, describeMessage(codec, names));
  };
  for (const { path, request, response, clientStreams, serverStreams } of methods) {
    const [service = "", name = ""] = path.slice(1).split("/");
    const home = packageOf(service);
    symbols.set(`${service}.${name}`, fileOf(divide(service)[0]));
    for (const codec of [request, response]) {
      add(codec);
      const [own] = divide(codec.name);
      if (own !== divide(service)[0]) home.dependencies.add(fileOf(own));
    }
    const listed = home.services.get(service) ?? [];
    home.services.set(service, listed);
    listed.push({
      name,
      inputType: `.${request.name}`,
      outputType: `.${response.name}`,
      clientStreaming: clientStreams,
      serverStreaming: serverStreams,
    });
  }
  const files = new Map(Array.from(packages, ([name, content]) => [fileOf(name), encodeFile(name, content)]));
  return { files, symbols };
}

/** Splits a full name into its package and its short name: `etcdserverpb.KV` → `etcdserverpb`, `KV`. */
function divide(name: string): readonly [string, string] {
  const dot = name.lastIndexOf(".");
  return [name.slice(0, dot), name.slice(dot + 1)];
}

function fileOf(name: string): string {
  return `${name}.proto`;
}

function encodeFile(name: string, { dependencies, messages, services }: Package): Buffer {
  return fileType.toBytes({
    name: fileOf(name),
    package: name,
    dependency: [...dependencies],
    messageType: [...messages.values()],
    service: Array.from(services, ([service, method]) => ({ name: divide(service)[1], method })),
    syntax: "proto3",
  });
}

/** The fields of a message, those of its oneofs included. */
function fieldsOf(codec: MessageCodec<object>) {
  const oneofs: string[] = [];
  const fields = Object.entries(codec.fields).flatMap(([name, field]) => {
    if (field.members === undefined) return [{ name, field, index: -1 }];
    const index = oneofs.push(name) - 1;
    return Object.entries(field.members).map(([each, member]) => ({ name: each, field: member, index }));
  });
  return { fields, oneofs };
}

function codecsIn(codec: MessageCodec<object>): readonly MessageCodec<object>[] {
  const { fields } = fieldsOf(codec);
  return fields.flatMap(({ field }) => (field.codec === undefined ? [] : [codecOf(field)]));
}

function describeMessage(codec: MessageCodec<object>, names: JsonNames): MessageType {
  const { fields, oneofs } = fieldsOf(codec);
  const enums = fields.flatMap(({ name }) => {
    const values = names.enumOf(codec.name, name);
    if (values === undefined) return [];
    const value = values.map((each, number) => {
      return { name: each, number: { type: "given", value: number } as const };
    });
    return [{ name: enumNameOf(name), value }];
  });
  return {
    name: divide(codec.name)[1],
    field: fields.map(({ name, field, index }) => ({
      name: names.nameOf(codec.name, name),
      number: field.number,
      label: field.shape.startsWith("repeated") ? 3 : 1,
      type: typeOf(codec.name, name, field, names),
      typeName: typeNameOf(codec.name, name, field, names),
      oneof: index < 0 ? undefined : { type: "index", value: index },
    })),
    enumType: enums,
    oneofDecl: oneofs.map((name) => ({ name: names.nameOf(codec.name, name) })),
  };
}

function typeOf(within: string, name: string, field: Field<unknown>, names: JsonNames): number {
  if (field.codec !== undefined) return MESSAGE;
  return names.enumOf(within, name) === undefined ? SCALARS[field.scalar] : ENUM;
}

/** The full name of a message or enum; "" for a scalar. */
function typeNameOf(within: string, name: string, field: Field<unknown>, names: JsonNames): string {
  if (field.codec !== undefined) return `.${codecOf(field).name}`;
  return names.enumOf(within, name) === undefined ? "" : `.${within}.${enumNameOf(name)}`;
}

/**
 * Derives an enum's name from the name of the field that uses it. The enum is declared inside the message, so the name
 * only has to be unique there.
 */
function enumNameOf(field: string): string {
  return field.slice(0, 1).toUpperCase() + field.slice(1);
}
