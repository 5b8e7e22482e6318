/** What the hooks transfer and overwrite. The SQL is tested against PostgreSQL elsewhere. */

import assert from "node:assert/strict";
import { test } from "node:test";

import * as Y from "yjs";

import { postgresHooks } from "./postgres.ts";
import { withContent } from "./readable.ts";

/** A table that answers the statements of the hooks. */
class Table {
  readonly rows = new Map<string, { readonly data: Uint8Array; readonly xmin: string }>();
  /** How many rows were sent with their content. */
  transfers = 0;
  private writes = 0;

  set(name: string, data: Uint8Array): void {
    this.rows.set(name, { data, xmin: `${++this.writes}` });
  }

  async query(sql: string, [name, second, xmin]: unknown[]): Promise<{ rows: unknown[] }> {
    await Promise.resolve();
    const isSelect = sql.startsWith("SELECT");
    if (!isSelect && xmin !== this.rows.get(name as string)?.xmin) return { rows: [] };
    if (!isSelect) this.set(name as string, second as Uint8Array);
    const row = this.rows.get(name as string);
    if (row === undefined) return { rows: [] };
    if (!isSelect || second === row.xmin) return { rows: [{ xmin: row.xmin, data: null }] };
    this.transfers++;
    return { rows: [{ xmin: row.xmin, data: Buffer.from(row.data).toString("base64") }] };
  }
}

/** Appends text to a document, and returns its whole state. */
function typed(doc: Y.Doc, text: string): Uint8Array {
  doc.getText("text").insert(doc.getText("text").length, text);
  return Y.encodeStateAsUpdate(doc);
}

const document = "page";

test("a change is stored at once, whatever has happened to its row meanwhile", async () => {
  const [table, doc] = [new Table(), new Y.Doc()];
  const { load, change } = postgresHooks(table);
  const earlier = typed(doc, "one");
  table.set(document, typed(doc, " two"));
  await load({ document });
  const running = change({ document, update: typed(doc, " three"), version: 1 });
  table.set(document, earlier);
  await running;
  assert.equal(withContent({ update: table.rows.get(document)!.data }).text, "one two three");
});

test("a row is overwritten unread only by a later version than all that it has", async () => {
  const [table, doc] = [new Table(), new Y.Doc()];
  const { change } = postgresHooks(table);
  const changes = ["a", "b", "c", "d"].map((text, version) => ({ document, update: typed(doc, text), version }));
  for (const version of [0, 3]) await change(changes[version]!);
  assert.equal(table.transfers, 0);
  for (const version of [1, 2]) await change(changes[version]!);
  assert.equal(withContent({ update: table.rows.get(document)!.data }).text, "abcd");
});

test("a row with edits that the document lacks stays, until the document has them or is deleted", async () => {
  const [table, ours, theirs] = [new Table(), new Y.Doc(), new Y.Doc()];
  const { change } = postgresHooks(table);
  const text = () => withContent({ update: table.rows.get(document)!.data }).text;
  await change({ document, update: typed(ours, "a"), version: 1 });
  Y.applyUpdate(theirs, table.rows.get(document)!.data);
  table.set(document, typed(theirs, "b"));
  await assert.rejects(change({ document, update: typed(ours, "b"), version: 2 }), /edits that the document lacks/);
  assert.equal(text(), "ab");
  Y.applyUpdate(ours, table.rows.get(document)!.data);
  await change({ document, update: typed(ours, "c"), version: 3 });
  assert.equal(text(), "abbc");

  table.set(document, typed(new Y.Doc(), "never imported"));
  await assert.rejects(change({ document, update: typed(ours, "d"), version: 4 }), /edits that the document lacks/);
  ours.getText("text").delete(0, 5);
  await change({ document, update: typed(ours, ""), version: 5, isDeleted: true });
  assert.equal(text(), "");
});

test("a late call does not undo a deletion", async () => {
  const [table, doc] = [new Table(), new Y.Doc()];
  const late = { document, update: typed(doc, "secret"), version: 1 };
  doc.getText("text").delete(0, 5);
  for (const change of [late, { document, update: typed(doc, ""), version: 2 }, late])
    await postgresHooks(table).change(change);
  assert.equal(withContent({ update: table.rows.get(document)!.data }).text, "t");
});

test("the export of a deleted document inserts no row", async () => {
  const table = new Table();
  await postgresHooks(table).change({ document, update: typed(new Y.Doc(), ""), version: 1, isDeleted: true });
  assert.equal(table.rows.size, 0);
});
