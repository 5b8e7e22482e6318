import assert from "node:assert/strict";
import { test } from "node:test";

import { METHODS } from "@quorate/etcd/wire";
import { GrpcConnection } from "@quorate/grpc/client";

import { Endpoints } from "./endpoints.ts";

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
