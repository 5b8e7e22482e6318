import assert from "node:assert/strict";
import { test } from "node:test";

import { printableLines } from "./printable.ts";
import { table } from "./table.ts";
import { painter, wantsColour } from "./terminal.ts";
import { counted, duration } from "./units.ts";

test("columns have minimal widths, and numbers are aligned to the right", () => {
  const text = table(
    [{ title: "NODE" }, { title: "TERM", align: "right" }, { title: "ROLE" }],
    [
      ["n1", "7", { text: "leader", colour: "cyan" }],
      ["node-2", "12345"],
    ],
    painter(false),
  );
  assert.equal(text, "NODE     TERM  ROLE\nn1          7  leader\nnode-2  12345\n");
});

test("colour does not change the width of a column", () => {
  const cells = [[{ text: "ok", colour: "green" } as const, "x"]];
  const text = table([{ title: "A" }, { title: "B" }], cells, painter(true));
  assert.ok(text.includes("\u001B[32mok\u001B[39m  x"));
});

test("a table escapes control characters, also in coloured cells, and keeps its columns aligned", () => {
  const rows = [
    ["a\n\u009B\u202Eä", "x"],
    [{ text: "\u001B[2J", colour: "red" } as const, "y"],
  ];
  const lines = table([{ title: "A" }, { title: "B" }], rows, painter(false)).split("\n");
  assert.deepEqual(lines.slice(1), [String.raw`a\n\u009b\u202eä  x`, String.raw`\u001b[2J         y`, ""]);
});

test("a text of several lines keeps its line breaks and tabs, but no carriage return that overwrites a line", () => {
  assert.equal(printableLines("a\tb\r\nc\n\rd\u007F"), "a\tb\r\nc\n\\rd\\u007f");
});

test("colours are used only on terminals, unless NO_COLOR is set", () => {
  assert.ok(wantsColour(true, {}));
  assert.ok(wantsColour(true, { NO_COLOR: "" }));
  assert.ok(!wantsColour(true, { NO_COLOR: "1" }));
  assert.ok(!wantsColour(true, { TERM: "dumb" }));
  assert.ok(!wantsColour(false, {}));
});

test("durations and counts are formatted with their units", () => {
  assert.deepEqual(
    [850, 12_000, 184_000, 7_500_000, 273_600_000].map((ms) => duration(ms)),
    ["850 ms", "12 s", "3 min 4 s", "2 h 5 min", "3 d 4 h"],
  );
  assert.equal(counted(1, "node"), "1 node");
  assert.equal(counted(0, "key"), "0 keys");
});
