import assert from "node:assert/strict";
import { test } from "node:test";

import { Doc, SharedText } from "@quorate/crdt/document";
import { temporaryDirectory } from "@quorate/testkit/cleanup";

import { addressIn, ask, run, Running } from "../harness.fixture.ts";

test("a text is imported, restored and deleted, and a missing one is not exported as empty", async (t) => {
  const flags = ["--data-dir", temporaryDirectory(t), "--port-base", "0"];
  const node = new Running(t, ["serve", "--name", "n1", "--services", "documents", ...flags]);
  const endpoint = addressIn(await node.line((line) => line.startsWith("n1 serves")), "http");
  const at = ["--endpoints", endpoint];
  const documents = (...args: string[]) => ask("documents", ...args, ...at);
  const write = (input: string) => {
    return run(["documents", "import", "notes", "--text", "text", ...at], { input });
  };

  await write("old");
  await documents("keep", "notes", "first");
  await write("new");
  assert.equal((await documents("export", "notes", "--text", "text")).stdout, "new");
  const [time] = /^\d\S+/m.exec((await documents("versions", "notes")).stdout)!;
  await documents("restore", "notes", time);
  assert.equal((await documents("export", "notes", "--text", "text")).stdout, "old");
  assert.equal((await documents("export", "notes", "--json")).stdout, '{"text":"old"}\n');
  await documents("remove-version", "notes", time);
  assert.doesNotMatch((await documents("versions", "notes")).stdout, /first/);
  assert.match((await documents("remove-version", "notes", time)).stderr, /no version of that time/);

  const misspelled = await documents("export", "notes", "--text", "txet");
  assert.equal(misspelled.status, 2);
  assert.match(misspelled.stderr, /no text in "txet"; its roots are "text"/);

  assert.match((await documents("delete", "notes", "--context", "acme")).stderr, /--context must be JSON/);
  await documents("delete", "notes", "--context", '{"tenant":"acme"}');
  assert.equal((await documents("ls")).stdout, "there are no documents\n");
  assert.match((await documents("export", "notes")).stderr, /document-deleted/);
  await write("again");
  assert.equal((await documents("export", "notes", "--text", "text")).stdout, "again");

  const backup = Buffer.from(await (await fetch(`http://${endpoint}/documents/notes`)).arrayBuffer());
  await documents("delete", "notes");
  await run(["documents", "import", "notes", ...at], { input: backup });
  assert.equal((await documents("export", "notes", "--text", "text")).stdout, "again");

  await write("other");
  const importing = (input: Uint8Array) => run(["documents", "import", "notes", ...at], { input: Buffer.from(input) });
  assert.match((await importing(backup)).stderr, /notes has deleted or overwritten some of this content/);
  const doc = new Doc({ client: 1 });
  doc.root("title", SharedText).insert(0, "Menu");
  const [whole, known] = [doc.encode(), doc.stateVector()];
  doc.root("title", SharedText).insert(4, "s");
  assert.match((await importing(doc.encode(known))).stderr, /only a part of a document/);
  for (let round = 0; round < 2; round++) assert.equal((await importing(whole)).stdout, "notes is stored\n");
  assert.deepEqual(JSON.parse((await documents("export", "notes", "--json")).stdout), { text: "other", title: "Menu" });
});
