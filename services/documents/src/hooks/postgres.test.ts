/** What the hooks transfer and merge. The SQL is tested against PostgreSQL elsewhere. */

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
  queries = 0;
  private writes = 0;

  set(name: string, data: Uint8Array): void {
    this.rows.set(name, { data, xmin: `${++this.writes}` });
  }

  async query(sql: string, [name, second, xmin]: unknown[]): Promise<{ rows: unknown[] }> {
    await Promise.resolve();
    this.queries++;
    if (Array.isArray(name)) {
      const all = (name as string[]).map((each, at) => ({ xmin: this.rows.get(each)?.xmin, places: [at + 1] }));
      return { rows: all.filter((row) => row.xmin !== undefined) };
    }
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
  const running = change({ document, update: typed(doc, " three") });
  table.set(document, earlier);
  await running;
  assert.equal(withContent({ update: table.rows.get(document)!.data }).text, "one two three");
});

test("rows that are in use are transferred only when they change, even if they exceed the cache", async () => {
  const [table, data] = [new Table(), new Uint8Array(10 << 20)];
  const { load } = postgresHooks(table);
  const names = Array.from({ length: 7 }, (_, at) => `page ${at}`);
  for (const name of names) table.set(name, data);
  const loadAll = () => Promise.all(names.map((name) => load({ document: name })));
  const held = await loadAll();
  assert.ok((await loadAll()).every((row, at) => row === held[at]));
  assert.equal(table.transfers, names.length);
  table.set(names[0]!, Uint8Array.of(0, 0));
  assert.equal((await loadAll())[0]!.length, 2);
  assert.equal(table.transfers, names.length + 1);
});

test("documents that are loaded again together share one query, and only a changed row takes another", async () => {
  const table = new Table();
  const { load } = postgresHooks(table);
  const names = ["same", "changed", "removed", "missing", "created"];
  const loadAll = () => Promise.all(names.map(async (name) => (await load({ document: name }))?.[0]));
  for (const name of names.slice(0, 3)) table.set(name, Uint8Array.of(1));
  await loadAll();
  table.queries = 0;
  assert.deepEqual([await loadAll(), table.queries], [[1, 1, 1, undefined, undefined], 1]);
  for (const name of ["changed", "created"]) table.set(name, Uint8Array.of(2));
  table.rows.delete("removed");
  assert.deepEqual([await loadAll(), table.queries], [[1, 2, undefined, undefined, 2], 1 + 1 + 3]);
});
