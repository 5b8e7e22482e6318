import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { Doc, SharedText } from "@quorate/crdt/document";
import { DocumentClient } from "@quorate/documents/client";
import { temporaryDirectory } from "@quorate/testkit/cleanup";

import { addressIn, ask, run, Running } from "../harness.fixture.ts";

test("a text is imported, restored and deleted, and a missing one is not exported as empty", async (t) => {
  const flags = ["--name", "n1", "--services", "documents", "--data-dir", temporaryDirectory(t), "--port-base", "0"];
  const refused = await run(["serve", ...flags]);
  assert.equal(refused.status, 1);
  assert.match(refused.stderr, /who gets in.*--documents-anonymous/);
  const node = new Running(t, ["serve", ...flags, "--documents-anonymous"]);
  const endpoint = addressIn(await node.line((line) => line.startsWith("n1 serves")), "http");
  const at = ["--endpoints", endpoint];
  const documents = (...args: string[]) => ask("documents", ...args, ...at);
  const write = (input: string | Buffer) => {
    return run(["documents", "import", "notes", "--text", "text", ...at], { input });
  };

  await write("old");
  await documents("keep", "notes", "first");
  await write("\ufeffnew");
  const latin = await write(Buffer.from("café", "latin1"));
  assert.equal(latin.status, 2);
  assert.match(latin.stderr, /standard input is not UTF-8/);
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
  assert.match((await write("again")).stderr, /document-deleted/);
  assert.equal((await documents("ls")).stdout, "there are no documents\n");
});

test("an import gives a document exactly the export's content, and a refused one leaves it deleted", async (t) => {
  const [directory, key] = [temporaryDirectory(t), "k".repeat(32)];
  writeFileSync(join(directory, "key"), key);
  const flags = [
    "--data-dir",
    join(directory, "data"),
    "--port-base",
    "0",
    "--documents-key-file",
    join(directory, "key"),
  ];
  const node = new Running(t, ["serve", "--name", "n1", "--services", "documents", ...flags]);
  const endpoint = addressIn(await node.line((line) => line.startsWith("n1 serves")), "http");
  const [at, name] = [["--endpoints", endpoint], "a/50% off?"];
  const tokenOf = (claims: object): string => {
    const text = [{ alg: "HS256" }, claims]
      .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
      .join(".");
    return `${text}.${createHmac("sha256", key).update(text).digest("base64url")}`;
  };
  const [writer, reader] = [tokenOf({ documents: "*", access: "write" }), tokenOf({ documents: "*", access: "read" })];
  const importing = (input: Uint8Array, token = writer, ...more: string[]) =>
    run(["documents", "import", name, ...at, ...more], { input: Buffer.from(input), env: { QUORATE_TOKEN: token } });
  const stored = async () => {
    const doc = new Doc({ client: 0 });
    doc.apply((await new DocumentClient({ endpoints: [endpoint], token: writer }).read(name))!);
    return [doc.root("text", SharedText).toDelta(), doc.root("title", SharedText).toString()];
  };

  const doc = new Doc({ client: 1 });
  const text = doc.root("text", SharedText);
  text.insert(0, "Menu", { bold: true });
  const [backup, known, expected] = [doc.encode(), doc.stateVector(), [text.toDelta(), ""]];
  text.format(0, 4, { bold: null });
  doc.root("title", SharedText).insert(0, "Later");
  await new DocumentClient({ endpoints: [endpoint], token: writer }).apply(name, doc.encode());
  assert.equal((await importing(backup)).stdout, `${name} is stored\n`);
  assert.deepEqual(await stored(), expected);

  await ask("documents", "delete", name, ...at);
  assert.match((await importing(backup, reader)).stderr, /may only read/);
  assert.match((await importing(doc.encode(known))).stderr, /only a part of a document/);
  for (const input of ["", "plain text"])
    assert.match((await importing(Buffer.from(input))).stderr, /not a Yjs update/);
  assert.equal((await ask("documents", "ls", ...at)).stdout, "there are no documents\n");

  for (let round = 0; round < 2; round++) {
    assert.equal((await importing(backup, writer, "--schema", "2")).status, 0);
    assert.deepEqual(await stored(), expected);
  }
  assert.match((await importing(doc.encode())).stderr, /edited with schema 2/);
  assert.deepEqual(await stored(), expected);
});
