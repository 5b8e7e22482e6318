/** Tests server reflection with the official gRPC client and its descriptor loader. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { credentials, loadPackageDefinition, type ServiceClientConstructor } from "@grpc/grpc-js";
import { loadFileDescriptorSetFromBuffer } from "@grpc/proto-loader";
import { GrpcConnection } from "@quorate/grpc/client";
import { Writer } from "@quorate/kernel";
import type { Address } from "@quorate/net";

import { ProtoReader, writeBytes, writeKey } from "../wire/proto.ts";
import { TestCluster } from "./harness.fixture.ts";

// The tags of two fields of a ServerReflectionRequest. The test encodes by hand, so that it does not share our schema.
const [FILE_CONTAINING_SYMBOL, LIST_SERVICES] = [0x22, 0x3a];

/** Returns the contents of a message's fields with this tag. */
function fieldsOf(message: Uint8Array, wanted: number): Uint8Array[] {
  const reader = new ProtoReader(message, 0, message.length);
  const found = [];
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === wanted) found.push(reader.view());
    else reader.skip(tag);
  }
  return found;
}

/** Asks one question, and returns the items of the answer, which is the response's field with the tag `answer`. */
async function ask({ host, port }: Address, version: string, question: number, text: string, answer: number) {
  const connection = await GrpcConnection.open(`${host}:${port}`, { timeoutMs: 10_000 });
  const path = `/grpc.reflection.${version}.ServerReflection/ServerReflectionInfo`;
  const same = (bytes: Uint8Array) => bytes;
  const stream = connection.stream({ path, request: { toBytes: same }, response: { decode: same } }, {});
  const request = new Writer();
  writeKey(request, question, text);
  stream.send(request.view());
  try {
    for await (const response of stream.responses) return fieldsOf(fieldsOf(response, answer)[0]!, 0x0a);
    throw new Error("the call has ended without an answer");
  } finally {
    connection.close();
  }
}

test("a client without .proto files can call the methods that reflection describes", async () => {
  const cluster = await TestCluster.start(["n1"]);
  try {
    const member = await cluster.leader();
    const listed = await ask(member.address, "v1alpha", LIST_SERVICES, "*", 0x32);
    const services = new Set(listed.map((service) => Buffer.from(fieldsOf(service, 0x0a)[0]!).toString()));
    for (const service of ["KV", "Watch", "Lease", "Auth", "Maintenance", "Cluster"]) {
      assert.ok(services.has(`etcdserverpb.${service}`), service);
    }
    assert.ok(services.has("grpc.health.v1.Health"));
    const descriptors = new Writer();
    for (const symbol of ["etcdserverpb.KV.Txn", "etcdserverpb.Maintenance"]) {
      const files = await ask(member.address, "v1", FILE_CONTAINING_SYMBOL, symbol, 0x22);
      // Both answers include header.proto, which the loader must see only once.
      for (const file of symbol.endsWith("Txn") ? files : files.slice(0, 1)) writeBytes(descriptors, 0x0a, file);
    }
    const types = loadFileDescriptorSetFromBuffer(Buffer.from(descriptors.view()), { longs: Number });
    const { etcdserverpb } = loadPackageDefinition(types) as unknown as {
      readonly etcdserverpb: Record<string, ServiceClientConstructor>;
    };
    assert.equal(etcdserverpb["Maintenance"]?.service["Snapshot"]?.responseStream, true);
    const { host, port } = member.address;
    const client = new etcdserverpb["KV"]!(`${host}:${port}`, credentials.createInsecure());
    const call = (method: string, request: object): Promise<Record<string, unknown>> =>
      new Promise((resolve, reject) => {
        const onAnswer = (error: Error | null, result: Record<string, unknown>): void =>
          error === null ? resolve(result) : reject(error);
        (client[method] as (...args: unknown[]) => void).call(client, request, onAnswer);
      });
    const key = Buffer.from("reflected");
    await call("Put", { key, value: Buffer.from("1") });
    const compare = [{ key, target: "VERSION", result: "EQUAL", version: 1 }];
    const success = [{ request_range: { key } }];
    const { succeeded, responses } = await call("Txn", { compare, success });
    assert.equal(succeeded, true);
    const [first] = responses as readonly { readonly response_range: { readonly count: number } }[];
    assert.equal(first?.response_range.count, 1);
    client.close();
  } finally {
    await cluster.close();
  }
});
