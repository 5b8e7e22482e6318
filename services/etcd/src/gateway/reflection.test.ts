/** Tests server reflection with the official gRPC client and its descriptor loader. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { credentials, loadPackageDefinition, type ServiceClientConstructor } from "@grpc/grpc-js";
import { loadFileDescriptorSetFromBuffer } from "@grpc/proto-loader";
import { bytes, message, type MessageCodec, nested, repeated, string } from "@quorate/grpc";

import { type EtcdClient, TestCluster } from "./harness.fixture.ts";

interface Question {
  readonly fileContainingSymbol: string;
  readonly listServices: string;
}
const question: MessageCodec<Question> = message("Question", {
  fileContainingSymbol: string(4),
  listServices: string(7),
});
const files = message("Files", { file: repeated(bytes(1)) });
const names = message("Names", { service: repeated(nested(1, message("Name", { name: string(1) }))) });
const answer = message("Answer", { files: nested(4, files), names: nested(6, names) });

async function ask(client: EtcdClient, version: string, request: Partial<Question>) {
  const path = `/grpc.reflection.${version}.ServerReflection/ServerReflectionInfo`;
  const call = client.open(path, question, answer);
  call.write(question.create(request));
  const response = await new Promise<ReturnType<typeof answer.decode>>((resolve, reject) => {
    call.on("data", resolve);
    call.on("error", reject);
  });
  call.end();
  return response;
}

test("a client without .proto files can call the methods that reflection describes", async () => {
  const cluster = await TestCluster.start(["n1"]);
  try {
    const member = await cluster.leader();
    const own = cluster.client(member);
    const listed = await ask(own, "v1alpha", { listServices: "*" });
    const services = listed.names?.service.map(({ name }) => name);
    for (const service of ["KV", "Watch", "Lease", "Auth", "Maintenance", "Cluster"]) {
      assert.ok(services?.includes(`etcdserverpb.${service}`), service);
    }
    assert.ok(services?.includes("grpc.health.v1.Health"));
    const found = await ask(own, "v1", { fileContainingSymbol: "etcdserverpb.KV.Txn" });
    const types = loadFileDescriptorSetFromBuffer(files.toBytes(found.files!), { longs: Number });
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
