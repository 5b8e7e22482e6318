/** Races between the `change` hook and an application that replaces a row. The SQL is tested against PostgreSQL elsewhere. */

import assert from "node:assert/strict";
import { test } from "node:test";

import * as Y from "yjs";

import { postgresHooks } from "./postgres.ts";
import { withContent } from "./readable.ts";

/** A table with at most one row, which answers the three statements of the hooks. */
class Table {
  data: Uint8Array | undefined;
  private xmin = 0;

  set(data: Uint8Array | undefined): void {
    this.data = data;
    this.xmin++;
  }

  async query(sql: string, [, written, xmin]: unknown[]): Promise<{ rows: unknown[] }> {
    await Promise.resolve();
    const isSelect = sql.startsWith("SELECT");
    if (sql.startsWith("UPDATE") && xmin !== `${this.xmin}`) return { rows: [] };
    if (!isSelect) this.set(written as Uint8Array);
    if (this.data === undefined) return { rows: [] };
    return { rows: [{ xmin: `${this.xmin}`, data: Buffer.from(this.data).toString("base64") }] };
  }
}

/** Appends text to a document, and returns its whole state. */
function typed(doc: Y.Doc, text: string): Uint8Array {
  doc.getText("text").insert(doc.getText("text").length, text);
  return Y.encodeStateAsUpdate(doc);
}

const document = "page";

for (const kind of ["other content", "a backup", "nothing"] as const) {
  test(`a running change does not write into a row that was replaced by ${kind}`, async () => {
    const [table, doc] = [new Table(), new Y.Doc()];
    const { load, change } = postgresHooks(table);
    const rows = { "other content": typed(new Y.Doc(), "new"), "a backup": typed(doc, "one"), nothing: undefined };
    table.set(typed(doc, " two"));
    await load({ document });
    const update = typed(doc, " three");
    const running = change({ document, update });
    table.set(rows[kind]);
    await assert.rejects(running, /was replaced/);
    assert.equal(table.data, rows[kind]);

    // If the application does not call `unload`, the node retries, and the edit must not be lost.
    await change({ document, update });
    assert.match(withContent({ update: table.data! }).text!, /one two three/);
  });
}

test("a change that includes the replacement is stored at once", async () => {
  const [table, doc] = [new Table(), new Y.Doc()];
  const { change } = postgresHooks(table);
  await change({ document, update: typed(new Y.Doc(), "old") });
  table.set(typed(doc, "new"));
  await change({ document, update: typed(doc, "er") });
  assert.equal(withContent({ update: table.data! }).text, "newer");
});
