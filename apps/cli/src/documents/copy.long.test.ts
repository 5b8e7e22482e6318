import assert from "node:assert/strict";
import { test } from "node:test";

import { SharedText, textOf } from "@quorate/crdt/document";
import { temporaryDirectory } from "@quorate/testkit/cleanup";

import { addressIn, run, Running } from "../harness.fixture.ts";
import { withDocument } from "./copy.ts";

test("an export that is longer than a message and an entry of the log is imported", async (t) => {
  const flags = ["--data-dir", temporaryDirectory(t), "--port-base", "0", "--documents-anonymous"];
  const node = new Running(t, ["serve", "--name", "n1", "--services", "documents", ...flags]);
  const at = { endpoints: addressIn(await node.line((line) => line.startsWith("n1 serves")), "http") };
  await withDocument("a", at, (doc) => {
    for (const letter of "abc") doc.root("text", SharedText).insert(0, letter.repeat(3 << 20));
  });
  let exported: Uint8Array = new Uint8Array();
  let text = "";
  await withDocument("a", at, (doc) => ([exported, text] = [doc.encode(), textOf(doc)]));
  assert.ok(exported.length > 9 << 20);
  const { stdout } = await run(["documents", "import", "copy", "--endpoints", at.endpoints], {
    input: Buffer.from(exported),
  });
  assert.equal(stdout, "copy is stored\n");
  await withDocument("copy", at, (doc) => assert.ok(textOf(doc) === text));
});
