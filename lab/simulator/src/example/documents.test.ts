import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { conformance } from "@quorate/kernel/conformance";

/** The root of the repository, relative to the compiled file. */
const ROOT = new URL("../../../../", import.meta.url);

/**
 * The documents to check. Each of their TypeScript blocks must quote a marked region of a source file, and the line
 * above the block names that region.
 */
const DOCUMENTS = [
  "docs/guides/lab.md",
  "docs/internals/adding-a-protocol.md",
  "protocols/kernel/README.md",
  "lab/simulator/README.md",
  "protocols/clocks/README.md",
  "protocols/crdt/README.md",
  "protocols/consensus/README.md",
];

function read(path: string): string {
  return readFileSync(new URL(path, ROOT), "utf8");
}

/** The lines between `// region: name` and `// endregion`, without their common indentation. */
function region(path: string, name: string): string {
  const lines = read(path).split("\n");
  const start = lines.findIndex((line) => line.trim() === `// region: ${name}`);
  assert.notEqual(start, -1, `${path} has no region ${name}`);
  const length = lines.slice(start).findIndex((line) => line.trim() === "// endregion");
  const body = lines.slice(start + 1, start + length);
  const indent = lines[start]!.indexOf("//");
  return body.map((line) => line.slice(indent)).join("\n");
}

for (const path of DOCUMENTS) {
  test(`the code in ${path} is a region of a source file`, () => {
    const text = read(path);
    const marked = [...text.matchAll(/<!-- (\S+)#(\S+) -->\n+```ts\n([^]*?)\n```/g)];
    const blocks = text.match(/^```ts/gm) ?? [];
    assert.equal(marked.length, blocks.length, "every block names its region");
    assert.ok(blocks.length > 0);
    for (const [, source, name, block] of marked) {
      assert.equal(block, region(source!, name!), `${source}#${name}`);
    }
  });
}

test("every rule that the conformance suite tests is documented", () => {
  const rules = [...read("protocols/kernel/PROTOCOL.md").matchAll(/^## (K\d+) /gm)].map(([, rule]) => rule);
  assert.deepEqual(
    rules,
    rules.map((_, i) => `K${i + 1}`),
    "numbered without a gap",
  );
  for (const { rule, title } of conformance) assert.ok(rules.includes(rule), `${rule}: ${title}`);
});
