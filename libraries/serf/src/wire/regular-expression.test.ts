import assert from "node:assert/strict";
import { test } from "node:test";

import * as fc from "fast-check";

import { find } from "./regular-expression.ts";

for (const [expression, text, expected] of [
  ["web", "my-web-1", true],
  ["^web$", "my-web-1", false],
  ["^(web|db)-[0-9]+$", "db-12", true],
  ["^(?:web|db|)$", "", true],
  ["(?i)WEB", "web", true],
  ["^\\d{2}$", "12", true],
  ["^\\d{2,}$", "1", false],
  ["^[^a-c]{1,3}$", "xyz", true],
  ["^[]a-]+$", "]-a", true],
  ["a{", "a{", true],
  ["\\.", "x", false],
  ["^.*?-.*-.*$", "a-b-c", true],
  ["", "", true],
  ["^[[:alpha:]]+\\b", "web-1", true],
  ["(?P<role>(?i:WEB))", "web", true],
  ["(?i)^\\D$", "a", true],
  ["^é$", "é", true],
] as const) {
  const found = expected ? "is found in" : "is not found in";
  test(`${JSON.stringify(expression)} ${found} ${JSON.stringify(text)}`, () => {
    assert.equal(find(expression, text), expected);
  });
}

for (const expression of [
  "(",
  ")",
  "a**",
  "+",
  "[",
  "[b-a]",
  "\\1",
  "(?=a)",
  "a{3,2}",
  "(x{999}){999}",
  "x{600}y{600}",
  "(abcdefghijklmnopqrstuvwxyz){999}",
  "\\",
]) {
  test(`${JSON.stringify(expression)} is invalid or too large`, () => {
    assert.equal(find(expression, "aaa"), undefined);
  });
}

test("an expression matches the same texts as on the host", async () => {
  const leaf = fc.constantFrom("a", "b", ".", "[ab]", "[^a]", "\\w", "^", "$", "\\d");
  const { tree } = fc.letrec<{ tree: string }>((tie) => ({
    tree: fc.oneof(
      { maxDepth: 4 },
      leaf,
      fc.tuple(tie("tree"), tie("tree")).map(([a, b]) => `${a}${b}`),
      fc.tuple(tie("tree"), tie("tree")).map(([a, b]) => `(${a}|${b})`),
      fc
        .tuple(tie("tree"), fc.constantFrom("*", "+", "?", "{2}", "{1,2}", "{0,}"))
        .map(([a, times]) => `(?:${a})${times}`),
    ),
  }));
  const text = fc.string({ unit: fc.constantFrom("a", "b", "1"), maxLength: 6 });
  await fc.assert(
    fc.property(tree, text, (expression, subject) => {
      assert.equal(find(expression, subject), new RegExp(expression).test(subject));
    }),
    { numRuns: 1500 },
  );
});
