import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { METHODS } from "@quorate/etcd/wire";
import { Status } from "@quorate/grpc";
import { GrpcConnection } from "@quorate/grpc/client";

import { Batches } from "./batches.ts";
import { Endpoints } from "./endpoints.ts";
import { TXN } from "./txn.ts";

test("many streams are divided among connections to one node, below its limit of resets", async (t) => {
  const opened: { readonly endpoint: string; streams: number; isDraining: boolean }[] = [];
  t.mock.method(GrpcConnection, "open", (endpoint: string) => {
    const use = { endpoint, streams: 0, isDraining: false };
    opened.push(use);
    const stream = (): void => void use.streams++;
    return Promise.resolve({ isOpen: true, stream, drain: () => (use.isDraining = true) });
  });
  const anonymous = { tls: undefined, user: undefined, password: undefined };
  const endpoints = new Endpoints({ ...anonymous, endpoints: ["a:1", "b:1"], timeoutMs: 1000 });
  for (let i = 0; i < 1500; i++) await endpoints.stream(METHODS.watch);
  const { endpoint } = opened[0]!;
  assert.deepEqual(opened, [
    { endpoint, streams: 1000, isDraining: true },
    { endpoint, streams: 500, isDraining: false },
  ]);
});

/** Returns a client whose first connection fails each call with this status, and whose later ones succeed. */
function failingOnce(t: TestContext, code: number, message: string, isUnknown: boolean): Endpoints {
  // A second mock on top of the first would outlast the test, and break the files that share this process.
  t.mock.reset();
  let opened = 0;
  t.mock.method(GrpcConnection, "open", async () => {
    const status = opened++ === 0 ? { code, message, isUnknown } : { response: { revision: 2, results: [] } };
    return { isOpen: true, unary: async () => status, drain: () => {} };
  });
  const anonymous = { tls: undefined, user: undefined, password: undefined };
  return new Endpoints({ ...anonymous, endpoints: ["a:1", "b:1"], timeoutMs: 60_000 });
}

test("a write goes to the next member after a learner's refusal, whichever status that has", async (t) => {
  // These are the statuses of etcd 3.5, of 3.6 and 3.7, and of the proxy.
  for (const code of [Status.unavailable, Status.failedPrecondition, Status.unknown]) {
    const isUnknown = code !== Status.failedPrecondition;
    const endpoints = failingOnce(t, code, "etcdserver: rpc not supported for learner", isUnknown);
    assert.equal((await endpoints.call(TXN, {})).revision, 2);
  }
});

test("a write that may have happened is not repeated, and says so", async (t) => {
  for (const [status, message, code] of [
    [Status.resourceExhausted, "etcdserver: mvcc: database space exceeded", "refused"],
    [Status.resourceExhausted, "grpc: trying to send message larger than max (9 vs. 8)", "refused"],
    [Status.unavailable, "etcdserver: request timed out", "unavailable"],
    [Status.unavailable, "etcdserver: this member serves no client: no leader", "unavailable"],
  ] as const) {
    const endpoints = failingOnce(t, status, message, status === Status.unavailable);
    await assert.rejects(endpoints.call(TXN, {}), { code, outcome: "unknown" });
  }
});

test("a batch that etcd may have applied at its quota is not sent again", async (t) => {
  const batches = new Batches(
    failingOnce(t, Status.resourceExhausted, "etcdserver: mvcc: database space exceeded", false),
  );
  const call = t.mock.method(Endpoints.prototype, "call");
  const write = () => assert.rejects(batches.write({ operations: [] }), { outcome: "unknown" });
  await Promise.all([write(), write()]);
  assert.equal(call.mock.callCount(), 1);
});
