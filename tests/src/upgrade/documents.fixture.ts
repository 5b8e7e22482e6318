/** The documents of the upgrade tests, which are the same on a disk and in PostgreSQL. */

import assert from "node:assert/strict";
import type { TestContext } from "node:test";

import { atEnd } from "@quorate/testkit/cleanup";
import { CURRENT, FIRST_RELEASE, type Release } from "@quorate/testkit/releases";
import { until } from "@quorate/testkit/wait";
import { DocumentClient } from "quorate/documents";
import type { DocumentChange, Documents, DocumentsOptions } from "quorate/node";
import * as Y from "yjs";

import { keyFlags, startInstance, tokenOf } from "../documents/instance.fixture.ts";
import { entryOf } from "./entries.ts";
import { SILENT } from "./tables.fixture.ts";

/**
 * The documents whose names begin with `snapshot` are in a snapshot or a checkpoint, and the others only in the log
 * after it.
 */
const PLACES = ["snapshot", "log"] as const;
const paragraphOf = (text: string) => ({
  default: { type: "doc", content: [{ type: "paragraph", content: [{ type: "text", text }] }] },
});
const load: DocumentsOptions["load"] = ({ document }) =>
  document.endsWith("page") ? paragraphOf("template") : undefined;

export const HOOKS = {
  load,
  change: ({ document }: DocumentChange) => assert.ok(!document.endsWith("undelivered")),
} satisfies Partial<DocumentsOptions>;

/** Returns the update of an editor who types into an empty document. */
export function typed(text: string): Uint8Array {
  const doc = new Y.Doc();
  doc.getText("text").insert(0, text);
  return Y.encodeStateAsUpdate(doc);
}

export async function start(t: TestContext, release: Release, options: DocumentsOptions): Promise<Documents> {
  const node = entryOf(release, "quorate/node");
  const flags = { documentsChangeMs: 10, ...(release === CURRENT && { documentsAnonymous: true }), ...options.flags };
  const documents = await node.Documents.start({ logger: SILENT, timeoutMs: 30_000, ...options, flags });
  atEnd(t, () => documents.close({ timeoutMs: 0 }));
  return documents;
}

/** Writes what `checkSample` expects in one place, and a document that was created again after its deletion. */
export async function write(documents: Documents, release: Release, place: string): Promise<void> {
  const [content, page] = [documents.content(), `${place}/page`];
  await documents.content("ann").write(page, paragraphOf("a first draft"), { schema: 2 });
  await documents.keep(page, "draft");
  await documents.replace(page, paragraphOf("unwanted"));
  if (release !== FIRST_RELEASE) await documents.keep(page, "unwanted");
  await documents.content("bob").edit(page, () => paragraphOf("the final text"), { schema: 2 });
  const unwanted = (await content.versions(page))!.find(({ label }) => label === "unwanted");
  if (unwanted !== undefined) await documents.removeVersion(page, unwanted.timeMs);
  for (const name of [`${place}/deleted`, `${place}/again`]) {
    await content.write(name, { text: "secret" });
    await documents.delete(name);
  }
  await content.write(`${place}/again`, { text: "new" });
  for (const label of ["one", "two"]) await documents.keep(`${place}/again`, label);
  await documents.content("cy", { tenant: "acme" }).write(`${place}/undelivered`, { text: "precious" });
  await documents.revoke({ user: `${place}/eve` });
  await until(async () => (await documents.undelivered()).every(({ document }) => document.endsWith("undelivered")));
}

/**
 * Checks the deleted documents of {@link write}, and that two versions without an edit between them can be told apart.
 */
export async function checkDeletions(documents: Documents, release: Release): Promise<void> {
  const content = documents.content();
  for (const place of PLACES) {
    const [again, deleted] = [`${place}/again`, `${place}/deleted`];
    assert.deepEqual([await content.text(again), await content.text(deleted)], ["new", undefined]);
    const labelled = async () => (await content.versions(again))!.filter(({ label }) => label !== "");
    await documents.removeVersion(again, (await labelled())[1]!.timeMs);
    assert.deepEqual(
      (await labelled()).map(({ label }) => label),
      ["one"],
    );
    // Editors may open a name that the first release has deleted, until it is deleted again.
    if (release === FIRST_RELEASE) await documents.delete(deleted);
  }
}

/** Checks that this build finds all that {@link write} has written, and can go on with it. */
export async function checkSample(t: TestContext, options: DocumentsOptions): Promise<void> {
  const changes = new Map<string, DocumentChange>();
  const { documents, content, open, address } = await startInstance(t, {
    ...options,
    flags: keyFlags(t),
    load,
    change: (change) => changes.set(change.document, change),
  });
  for (const place of PLACES) {
    const page = `${place}/page`;
    assert.deepEqual(await content.json(page), paragraphOf("the final text"));
    await assert.rejects(content.write(page, {}, { schema: 1 }), /schema 2/);
    const [draft, ...others] = (await content.versions(page))!.filter(({ label }) => label !== "");
    assert.deepEqual([draft!.label, draft!.authors, others], ["draft", ["ann"], []]);
    await documents.restore(page, draft!.timeMs);
    assert.equal(await content.text(page), "a first draft");
    await assert.rejects(open(`${place}/deleted`, { token: tokenOf("ann") }), /document-deleted/);
    const { text, users, context } = await until(() => changes.get(`${place}/undelivered`));
    assert.deepEqual([text, users, context], ["precious", ["cy"], { tenant: "acme" }]);
    const readAs = (user: string) =>
      new DocumentClient({ endpoints: [address], token: tokenOf(`${place}/${user}`, 1) }).text(page);
    await assert.rejects(readAs("eve"), /revoked/);
    assert.equal(await readAs("ann"), "a first draft");
  }
}
