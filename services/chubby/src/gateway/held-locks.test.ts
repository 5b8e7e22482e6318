import assert from "node:assert/strict";
import { test } from "node:test";

import { encode } from "@quorate/kernel";
import { Cell, type CellOp, commandCodec } from "@quorate/chubby-protocol";

import { heldLocks } from "./held-locks.ts";

test("a client sees a lock only if it may read the file and list all directories above it", () => {
  const cell = new Cell();
  const execute = (op: CellOp): unknown => cell.apply(encode(commandCodec, { epoch: 1, op }));
  execute({ type: "lead" });
  execute({ type: "begin", session: "a" });
  let handle = 0;
  const create = (path: string, read: string, isDirectory: boolean = false): void => {
    const acl = { read, write: "", change: "" };
    const file = { path, acl, isDirectory, isEphemeral: false, contents: Buffer.alloc(0) };
    const client = { session: "a", handle: ++handle, principals: [], interests: [] };
    execute({ type: "open", create: "may", rights: ["write"], lockDelayMs: 0, ...client, ...file });
  };
  create("/closed", "team", true);
  create("/closed/open", "", true);
  for (const [path, read] of Object.entries({ "/a": "", "/b": "team", "/closed/open/c": "" })) {
    create(path, read);
    const onHandle = { session: "a", handle, sequence: 1 };
    execute({ type: "acquire", mode: "exclusive", isPatient: false, ...onHandle });
  }
  const namesFor = (...principals: readonly string[]): readonly string[] =>
    heldLocks(cell, principals, { filter: "", from: 0 }).locks.map(({ name }) => name);
  assert.deepEqual(namesFor("eve"), ["/a"]);
  assert.deepEqual(namesFor("operator"), ["/a", "/b", "/closed/open/c"]);
});
