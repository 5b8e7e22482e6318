import assert from "node:assert/strict";
import { test } from "node:test";

import { encode } from "@quorate/kernel";
import { Cell, type CellOp, commandCodec, INTERESTS, type OpenOp, RIGHTS } from "@quorate/chubby-protocol";
import { retainedBy } from "@quorate/testkit/memory";

const COUNT = 9000;
const session = "s".repeat(32);

function open(handle: number, path: string, more: Partial<OpenOp> = {}): CellOp {
  const file = { isDirectory: false, isEphemeral: false, contents: Uint8Array.of(1) };
  const use = { rights: RIGHTS, interests: INTERESTS, lockDelayMs: 0, principals: [] };
  const rest = { ...file, ...use, acl: undefined, ...more };
  return { type: "open", session, handle, path, create: "may", ...rest };
}

const close: CellOp = { type: "close", session, handle: 1 };
const long = (i: number): string => `/${"ж".repeat(250)}/${"ж".repeat(240)}${i}`;
const name = (i: number): string => `${i}`.padEnd(100, "x");

const SHAPES: Readonly<Record<string, (i: number) => readonly CellOp[]>> = {
  sessions: (i) => [{ type: "begin", session: `${i}`.padEnd(32, "x") }],
  "a directory for each file": (i) => [open(1, `/${i}/file`), close],
  "long paths beyond Latin-1": (i) => [open(1, long(i)), close],
  "access control lists": (i) => {
    return [open(1, `/${i}`, { acl: { read: name(i), write: name(i), change: name(i) } }), close];
  },
  "held locks": (i) => [
    open(i, long(i)),
    { type: "acquire", session, handle: i, sequence: 1, mode: "exclusive", isPatient: true },
  ],
};

for (const [shape, operations] of Object.entries(SHAPES)) {
  test(`the quota covers the memory of a cell with ${shape}`, (t) => {
    const cell = new Cell();
    const apply = (op: CellOp): void => {
      assert.notEqual(cell.apply(encode(commandCodec, { epoch: 0, op })).type, "refused");
    };
    apply({ type: "begin", session });
    const bytes = retainedBy(() => {
      for (let i = 0; i < COUNT; i++) for (const op of operations(i)) apply(op);
    });
    t.diagnostic(`${bytes} bytes, estimated as ${cell.memoryBytes}`);
    assert.ok(bytes <= cell.memoryBytes);
  });
}
