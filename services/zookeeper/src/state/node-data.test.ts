import assert from "node:assert/strict";
import { test } from "node:test";

import { OPEN_ACL } from "./acl.ts";
import type { FullRecord } from "./data-tree.ts";
import { Code } from "./errors.ts";
import { check, create, multi, remove, setData, TestClient } from "./requests.fixture.ts";

const large = (letter: string): string => `\u00ff${letter}`.repeat(5000);

test("large data takes no memory in the tree, and only getData reads it", (t) => {
  const client = new TestClient();
  const { store } = client;
  const read = t.mock.method(store.values, "read");
  const before = store.memoryBytes;
  client.do(create("/a", { data: large("a") }));
  client.do(create("/b", { data: large("b"), flags: 1 }));
  client.do(setData("/a", large("c")));
  assert.ok(store.memoryBytes - before < 2000);
  assert.deepEqual([store.storedBytes, client.stat("/a")?.dataLength], [20_000, 10_000]);
  const source = store.snapshot();
  assert.ok(source.next()!.length < 1000);
  source.close();
  client.close();
  assert.equal(read.mock.callCount(), 0);
  assert.equal(client.data("/a"), large("c"));
  new TestClient(store).do(setData("/a", "small"));
  assert.deepEqual([store.values.count, store.storedBytes], [0, 0]);
});

test("a multi keeps only its final large values on disk, and a failed one keeps the earlier values", () => {
  const client = new TestClient();
  for (const name of ["a", "b"]) client.do(create(`/${name}`, { data: large(name) }));
  const changes = [
    setData("/a", large("1")),
    setData("/a", large("2")),
    remove("/b"),
    create("/b", { data: large("3") }),
    remove("/b"),
  ];
  const state = () => [client.data("/a"), client.store.values.count, client.store.storedBytes];
  client.do(multi(...changes, check("/a", 7)));
  assert.deepEqual([...state(), client.data("/b")], [large("a"), 2, 20_000, large("b")]);
  assert.equal(client.do(multi(...changes)).code, Code.ok);
  assert.deepEqual(state(), [large("2"), 1, 10_000]);
});

test("an import releases the values of the former tree, and of an import that was abandoned", () => {
  const client = new TestClient();
  client.do(create("/old", { data: large("o") }));
  const rest = { acl: OPEN_ACL, lifetime: undefined, longs: [1, 1, 1, 1, 1], ints: [0, 0, 0] };
  const node = (name: string): FullRecord => ({ path: `/${name}`, data: large(name), ...rest });
  client.serve({ type: "load", part: "first", records: [node("a")] });
  client.serve({ type: "load", part: "first", records: [node("b")] });
  client.serve({ type: "load", part: "last", records: [node("c")] });
  assert.deepEqual([client.store.values.count, client.data("/b")], [2, large("b")]);
});
