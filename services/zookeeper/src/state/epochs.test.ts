import assert from "node:assert/strict";
import { test } from "node:test";

import { copyState } from "@quorate/consensus";

import { encodeServerCommand, type ServerCommand } from "./commands.ts";
import { ZooKeeperStore } from "./store.ts";

const OPEN = { type: "open", timeoutMs: 1000, password: "", server: "n1" } as const;

/** The zxid after a command, in hexadecimal. */
function zxidOf(store: ZooKeeperStore, term: number, command: ServerCommand = OPEN): string {
  return store.apply(encodeServerCommand(command), { index: 1, timeMs: 0, term }).zxid.toString(16);
}

test("the first command of each term begins an epoch, also after a snapshot", () => {
  const store = new ZooKeeperStore();
  assert.equal(zxidOf(store, 3, { type: "lead" }), "100000000");
  assert.deepEqual(
    [3, 7, 7].map((term) => zxidOf(store, term)),
    ["100000001", "200000001", "200000002"],
  );
  assert.equal(zxidOf(store, 7, { type: "lead" }), "200000002");
  for (const [term, zxid] of [
    [7, "200000003"],
    [8, "300000001"],
  ] as const) {
    const copy = new ZooKeeperStore();
    copyState(store, copy);
    assert.equal(zxidOf(copy, term), zxid);
  }
});

test("a log without the command `lead` keeps its zxids, which are the ids of its sessions", () => {
  const store = new ZooKeeperStore();
  assert.deepEqual(
    [1, 2].map((term) => zxidOf(store, term)),
    ["100000001", "100000002"],
  );
});

test("zxids stay exact numbers after any number of elections", () => {
  const store = new ZooKeeperStore();
  zxidOf(store, 1, { type: "lead" });
  store.zxid = 2 ** 51;
  assert.equal(zxidOf(store, 2), "8000000000001");
});
