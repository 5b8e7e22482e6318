import assert from "node:assert/strict";
import { test } from "node:test";

import { retainedBy } from "@quorate/testkit/memory";

import { create, type Operation, TestClient } from "./requests.fixture.ts";

const COUNT = 20_000;
const entry = (id: string) => ({ permissions: 31, scheme: "digest", id });

const SHAPES: Readonly<Record<string, (i: number) => Operation>> = {
  "empty nodes": (i) => create(`/${i}`),
  "small data": (i) => create(`/${i}`, { data: "x".repeat(200) }),
  "long paths beyond Latin-1": (i) => create(`/${i}${"ж".repeat(500)}`),
  "an access control list for each node": (i) => create(`/${i}`, { acl: [entry(`${i}:ж`)] }),
  "long access control lists": (i) => {
    return create(`/${i}`, { acl: ["a", "b", "c", "d", "e"].map((id) => entry(`${id}:${i}`)) });
  },
  "a lock for each node": (i) => {
    return i % 2 === 0 ? create(`/${i}`) : create(`/${i - 1}/lock-`, { flags: 3 });
  },
};

for (const [shape, operation] of Object.entries(SHAPES)) {
  test(`the quota covers the memory of a tree with ${shape}`, (t) => {
    const client = new TestClient();
    const bytes = retainedBy(() => {
      for (let i = 0; i < COUNT; i++) assert.equal(client.do(operation(i)).code, 0);
    });
    const { memoryBytes } = client.store;
    t.diagnostic(`${bytes} bytes, estimated as ${memoryBytes}`);
    assert.ok(bytes <= memoryBytes);
  });
}
