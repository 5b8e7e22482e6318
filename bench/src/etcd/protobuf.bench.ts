/**
 * Processor time of our protobuf codecs and of `@bufbuild/protobuf` for etcd's messages, in binary and in JSON (decision
 * 0061). The library gets its schemas from the descriptors of our reflection service.
 */

import assert from "node:assert/strict";

import * as library from "@bufbuild/protobuf";
import { FileDescriptorProtoSchema } from "@bufbuild/protobuf/wkt";
import * as wire from "@quorate/etcd/wire";
import { describe, type DescribedMethod, fromJson, type MessageCodec, toJson } from "@quorate/grpc";

import { report, type Row } from "../report.ts";

const names = { nameOf: (_message: string, field: string) => field, enumOf: () => undefined };
const id = "694d77aa9e38260f";
const header = { clusterId: id, memberId: id, revision: 123_456, raftTerm: 3 };
const pair = { key: Buffer.alloc(24, "k"), value: Buffer.alloc(256, "v") };
const kv = { ...pair, createRevision: 1000, modRevision: 123_456, version: 3, lease: "" };
const kvs = Array.from({ length: 1000 }, () => kv);

report("microseconds for a message", [
  ...compare(wire.leaseKeepAliveRequest, { id }, 20_000),
  ...compare(wire.leaseKeepAliveResponse, { header, id, ttl: 10 }, 10_000),
  ...compare(wire.putRequestMessage, pair, 10_000),
  ...compare(wire.rangeResponseMessage, { header, kvs, count: kvs.length }, 10),
]);

function compare<T extends object>(codec: MessageCodec<T>, values: Partial<T>, count: number): Row[] {
  const schema = schemaOf(codec);
  const ours = codec.create(values);
  const bytes = codec.toBytes(ours);
  const theirs = library.fromBinary(schema, bytes);
  const json = library.toJson(schema, theirs);
  assert.ok(bytes.equals(library.toBinary(schema, theirs)));
  assert.deepEqual(toJson(codec, ours, names), json);
  const row = (work: string, own: () => unknown, other: () => unknown): Row => {
    const [a, b] = [microseconds(own, count), microseconds(other, count)];
    return { message: schema.name, work, ours: a.toFixed(2), library: b.toFixed(2), ratio: (b / a).toFixed(1) };
  };
  return [
    row(
      "decode",
      () => codec.decode(bytes),
      () => library.fromBinary(schema, bytes),
    ),
    row(
      "encode",
      () => codec.toBytes(ours),
      () => library.toBinary(schema, theirs),
    ),
    row(
      "bytes to JSON",
      () => JSON.stringify(toJson(codec, codec.decode(bytes), names)),
      () => library.toJsonString(schema, library.fromBinary(schema, bytes)),
    ),
    row(
      "JSON to bytes",
      () => codec.toBytes(fromJson(codec, json, names)),
      () => library.toBinary(schema, library.fromJson(schema, json)),
    ),
  ];
}

function schemaOf(codec: { readonly name: string }): library.DescMessage {
  // The cast is safe because `describe` only reads the codec's field definitions.
  const request = codec as DescribedMethod["request"];
  const method = { path: "/bench.Any/Call", request, response: request, clientStreams: false, serverStreams: false };
  const { files } = describe([method], names);
  const file = (name: string) => {
    const decoded = library.fromBinary(FileDescriptorProtoSchema, files.get(name)!);
    // Fill in the JSON names, which a .proto compiler would normally add.
    for (const field of decoded.messageType.flatMap((each) => each.field)) field.jsonName = field.name;
    return decoded;
  };
  return library.createFileRegistry(file("etcdserverpb.proto"), file).getMessage(codec.name)!;
}

/** Returns the CPU time of `work` in microseconds, from the fastest of five rounds. */
function microseconds(work: () => unknown, count: number): number {
  const rounds = Array.from({ length: 5 }, () => {
    const start = process.cpuUsage();
    for (let i = 0; i < count; i++) work();
    const { user, system } = process.cpuUsage(start);
    return (user + system) / count;
  });
  return Math.min(...rounds);
}
