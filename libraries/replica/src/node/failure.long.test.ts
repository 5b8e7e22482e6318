/** Tests an embedded node whose disk fails. An uncaught error would fail these tests. */

import assert from "node:assert/strict";
import fs from "node:fs";
import { test, type TestContext } from "node:test";

import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import { open } from "@quorate/package/consensus";
import { Documents, Node } from "@quorate/package/node";

/**
 * The ways to embed a node. Each function starts one without `onFatal`, and returns a function that writes to its log.
 */
const STARTS: Record<string, (t: TestContext, dataDir: string) => Promise<() => Promise<unknown>>> = {
  async Node(t, dataDir) {
    const node = new Node({ name: "n1", dataDir });
    const counter = node.replicate("counter", { initial: { n: 0 }, apply: (state, n: number) => (state.n += n) });
    await node.start();
    atEnd(t, () => node.close());
    return () => counter.execute(1);
  },
  async Documents(t, dataDir) {
    const documents = await Documents.start({ dataDir, authenticate: () => undefined });
    atEnd(t, () => documents.close());
    return () => documents.revoke("ann");
  },
  async open(t, dataDir) {
    const machine = { apply: (n: number) => n, snapshot: () => [], restore() {} };
    const replica = await open({ name: "a", members: { a: "127.0.0.1:0" }, dataDir, machine });
    atEnd(t, () => replica.close());
    return () => replica.execute(1);
  },
};

for (const [name, start] of Object.entries(STARTS)) {
  test(`${name} prints the failure of its disk and rejects calls, and the program goes on`, async (t) => {
    const write = await start(t, temporaryDirectory(t));
    await until(() => write().then(() => true));
    const printed = t.mock.method(console, "error", () => {});
    const broken = t.mock.method(fs, "write", (...args: unknown[]) => {
      // The last argument is the callback.
      setImmediate(args.at(-1) as (error: Error) => void, Object.assign(new Error("broken"), { code: "EIO" }));
    });
    await assert.rejects(write());
    await until(() => printed.mock.calls.some(({ arguments: [text] }) => /has stopped/.test(String(text))));
    broken.mock.restore();
    await assert.rejects(write());
  });
}
