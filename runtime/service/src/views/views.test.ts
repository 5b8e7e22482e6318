import assert from "node:assert/strict";
import { Socket } from "node:net";
import { test } from "node:test";

import { storeViews } from "./views.ts";

test("a store has at most 100 watches, and the end of one makes room", async () => {
  const unused = (): never => assert.fail("only watches are requested here");
  let open = 0;
  const { run } = storeViews("store", {
    whenReadable: (then) => then(true),
    readerOf: () => "reader",
    locks: unused,
    list: unused,
    details: unused,
    value: unused,
    watch: () => {
      open++;
      return { take: () => ({ changes: [], isIncomplete: false }), close: () => void open-- };
    },
  }).find(({ path }) => path === "/views/store/watch")!;
  const watch = () => run({ path: "" }, { socket: new Socket(), headers: {} });
  const [first, ...others] = await Promise.all(Array.from({ length: 101 }, watch));
  assert.deepEqual([open, others.at(-1)!.type], [100, "refused"]);
  assert.ok(first?.type === "stream" && Symbol.asyncIterator in first.body);
  const lines = first.body[Symbol.asyncIterator]();
  await lines.next();
  await lines.return!();
  assert.deepEqual([(await watch()).type, open], ["stream", 100]);
});
