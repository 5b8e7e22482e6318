import assert from "node:assert/strict";
import { test } from "node:test";

import { Keyspace } from "./keyspace.ts";
import { type PreparedRead, PreparedTable, type PreparedWork } from "./prepared.ts";
import { prepare } from "./preparing.ts";

function workOf(tx: string, reads: readonly PreparedRead[], keys: readonly string[]): PreparedWork {
  const writes = keys.map((key) => ({ key, value: undefined, lease: "" }));
  return { tx, attempt: "1", reads, writes };
}

test("a locked range is examined once for all keys of a transaction", () => {
  const keyspace = new Keyspace();
  let examined = 0;
  const range = {
    key: "r",
    revision: 1,
    get rangeEnd(): string {
      examined++;
      return "s";
    },
  };
  keyspace.prepared.add(workOf("t", [range], []));
  examined = 0;
  const keys = Array.from({ length: 100 }, (_, i) => `a${i}`);
  assert.equal(prepare(keyspace, workOf("u", [], keys)), true);
  assert.equal(examined, 1);
});

test("a transaction is blocked exactly if one of its reads or writes is", () => {
  const keys = ["a", "a\0", "b", "c", "\xff"];
  const ranges = keys.flatMap((key) => {
    return ["", "\0", ...keys].map((rangeEnd) => ({ key, rangeEnd, revision: 1 }));
  });
  const works = [
    ...ranges.flatMap((first) => ranges.map((second) => workOf("t", [first, second], []))),
    ...keys.flatMap((first) => keys.map((second) => workOf("t", [], [first, second]))),
  ];
  const writing = works.filter(({ writes }) => writes.length > 0);
  const check = (held: PreparedWork, work: PreparedWork): void => {
    const table = new PreparedTable();
    table.add(held);
    const expected =
      work.reads.some(({ key, rangeEnd }) => table.blocksRead(key, rangeEnd)) ||
      work.writes.some(({ key }) => table.blocksWrite(key));
    assert.equal(table.blocks(work), expected);
  };
  for (const first of works) {
    for (const second of writing) {
      check(first, second);
      check(second, first);
    }
  }
});
