/** The content of the stored samples of a document log, which is the same on a disk and in PostgreSQL. */

import assert from "node:assert/strict";
import type { TestContext } from "node:test";

import { until } from "@quorate/testkit/wait";
import { DocumentClient } from "quorate/documents";
import type { DocumentChange, DocumentsOptions } from "quorate/node";

import { keyFlags, startInstance, tokenOf } from "./instance.fixture.ts";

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

/** @param compact - Resolves when all that has been written so far is in a snapshot. */
export async function writeSample(
  t: TestContext,
  options: DocumentsOptions,
  compact: (write: (name: string, text: string) => Promise<void>) => Promise<unknown>,
): Promise<void> {
  const change = ({ document }: DocumentChange) => assert.ok(!document.endsWith("undelivered"));
  const { documents, content } = await startInstance(t, { ...options, load, change });
  for (const place of PLACES) {
    const page = `${place}/page`;
    await documents.content("ann").write(page, paragraphOf("a first draft"), { schema: 2 });
    await documents.keep(page, "draft");
    await documents.replace(page, paragraphOf("unwanted"));
    await documents.keep(page, "unwanted");
    await documents.content("bob").edit(page, () => paragraphOf("the final text"), { schema: 2 });
    await documents.removeVersion(
      page,
      (await content.versions(page))!.find(({ label }) => label === "unwanted")!.timeMs,
    );
    await content.write(`${place}/deleted`, { text: "secret" });
    await documents.delete(`${place}/deleted`);
    await documents.content("cy", { tenant: "acme" }).write(`${place}/undelivered`, { text: "precious" });
    await documents.revoke({ user: `${place}/eve` });
    await until(async () => (await documents.undelivered()).every(({ document }) => document.endsWith("undelivered")));
    if (place === "snapshot") await compact((name, text) => content.write(name, { text }));
  }
  await documents.close({ timeoutMs: 500 });
}

/** Checks that this build finds all that {@link writeSample} has written, and can go on with it. */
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
