/** Changes of JSON that merge with what others have edited since the read. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import type { Json } from "@quorate/crdt/document";
import { Random } from "@quorate/kernel";
import * as Y from "yjs";

import type { Editable } from "../client/content.ts";
import { DocumentContent } from "../client/index.ts";
import { type ServiceOptions, startDocuments } from "../service.fixture.ts";

async function start(t: TestContext, options: ServiceOptions = {}) {
  const { server, url, documents } = await startDocuments(t, options);
  const editable = `${url.replace("ws:", "http:")}/page?as=editable`;
  return {
    server,
    documents,
    content: new DocumentContent(server.trusted(undefined)),
    get: async () => (await (await fetch(editable)).json()) as Editable,
    put: async (body: unknown) => (await fetch(editable, { method: "PUT", body: JSON.stringify(body) })).status,
  };
}

function paragraphOf(line: string): Y.XmlElement {
  const paragraph = new Y.XmlElement("paragraph");
  paragraph.insert(0, [new Y.XmlText(line)]);
  return paragraph;
}

const WORDS = "the a to and of we call pay rent plan meeting budget review send draft today".split(" ");

test("an edit removes the paragraph that it means, whatever a user has typed, added and removed since the read", async (t) => {
  const { content } = await start(t);
  const cases = Array.from({ length: 120 }, async (_, seed) => {
    const [random, name, doc] = [new Random(seed), `page ${seed}`, new Y.Doc()];
    const sentence = () =>
      Array.from({ length: 1 + random.below(7) }, () => WORDS[random.below(WORDS.length)]).join(" ");
    const page = doc.getXmlFragment("default");
    const paragraphs = Array.from(new Set(Array.from({ length: 5 }, sentence)), paragraphOf);
    const some = (): Y.XmlElement => paragraphs[random.below(paragraphs.length)]!;
    const remove = (paragraph: Y.XmlElement): void => {
      if (page.toArray().includes(paragraph)) page.delete(page.toArray().indexOf(paragraph));
    };
    page.push(paragraphs);
    await content.apply(name, Y.encodeStateAsUpdate(doc));
    const removed = some();
    await content.edit(name, async (json) => {
      for (const word of [" first", " second"]) {
        const text = some().get(0) as Y.XmlText;
        text.insert(text.length, word);
      }
      if (seed % 3 > 0) page.insert(random.below(page.length + 1), [paragraphOf(sentence())]);
      if (seed % 3 > 1) remove(some());
      await content.apply(name, Y.encodeStateAsUpdate(doc));
      (json["default"] as { content: Json[] }).content.splice(paragraphs.indexOf(removed), 1);
      return json;
    });
    remove(removed);
    const lines = page.toArray().map((paragraph) => ((paragraph as Y.XmlElement).get(0) as Y.XmlText).toJSON());
    assert.equal(await content.text(name), lines.join("\n"), name);
  });
  await Promise.all(cases);
});

test("an edit of a card that a user has removed does not reach the card that took its place", async (t) => {
  const [{ content }, doc] = [await start(t), new Y.Doc()];
  const cards = doc.getArray("cards");
  const add = (title: string) => {
    cards.push([new Y.Map(Object.entries({ title, done: false }))]);
    return content.apply("page", Y.encodeStateAsUpdate(doc));
  };
  await add("call Ann");
  await content.edit("page", async () => {
    cards.delete(0);
    await add("book a flight");
    return { cards: [{ title: "call Ann", done: true }] };
  });
  assert.deepEqual(await content.json("page"), { cards: [{ title: "book a flight", done: false }] });
});

test("an edit is stored even if the log has lost edits that it was based on", async (t) => {
  const [one, other] = await Promise.all([start(t), start(t)]);
  await one.content.write("page", { text: "the password is hunter2 budget" });
  assert.equal(await other.put({ ...(await one.get()), content: { text: "the budget approved" } }), 200);
  assert.equal(await other.content.text("page"), "the budget approved");
  await one.content.apply("page", (await other.content.read("page"))!);
  assert.equal(await one.content.text("page"), "the budget approved");
});

test("an edit creates a new document, but only a write creates a deleted one again", async (t) => {
  const [{ content, server }, doc] = [await start(t), new Y.Doc()];
  // A value of the highest client id wins against every concurrent one, even after it was deleted.
  doc.clientID = 2 ** 32 - 1;
  doc.getMap("meta").set("title", "old");
  await content.apply("deleted", Y.encodeStateAsUpdate(doc));
  const deleteMeanwhile = async () => (await server.administration.delete("deleted"), { meta: { title: "late" } });
  await assert.rejects(content.edit("deleted", deleteMeanwhile), { code: "refused", message: /was deleted/ });
  assert.equal(await content.json("deleted"), undefined);
  await content.write("deleted", {});
  for (const name of ["new", "deleted"]) {
    await content.edit(name, (json) => ({ meta: { title: JSON.stringify(json) } }));
    assert.deepEqual(await content.json(name), { meta: { title: "{}" } });
  }
});

test("an edit writes nothing if its function returns no content, or its signal has aborted", async (t) => {
  const [{ content }, stop] = [await start(t), new AbortController()];
  await content.write("page", { text: "one" });
  await assert.rejects(content.edit("page", (() => {}) as never), /must return the new content/);
  const cancelled = content.edit("page", () => (stop.abort(), {}), { signal: stop.signal });
  await assert.rejects(cancelled, { code: "cancelled", outcome: "never" });
  assert.equal(await content.text("page"), "one");
});

test("a request with a base still needs write access, and its base must be a valid document within the limits", async (t) => {
  let access: "read" | "write" = "read";
  const { content, documents, get, put } = await start(t, { hooks: { authenticate: () => ({ user: "ann", access }) } });
  await content.write("page", { text: "one" });
  const { base } = await get();
  assert.equal(await put({ base, content: {} }), 403);
  access = "write";
  for (const body of [null, { base }, { content: {} }, { base: "", content: {} }, { base: "AQID", content: {} }]) {
    assert.equal(await put(body), 400);
  }
  t.mock.getter(documents, "openLimit", () => 1);
  assert.equal(await put({ base, content: {} }), 400);
  assert.equal(await content.text("page"), "one");
});

test("edit and json take the type of the content", async (t) => {
  interface Menu {
    dishes: string[];
  }
  const { content } = await start(t);
  await content.write("menu", { dishes: ["Soup"] });
  await content.edit<Menu>("menu", (json) => ({ dishes: [...json.dishes, "Dessert"] }));
  assert.equal((await content.json<Menu>("menu"))?.dishes.join(), "Soup,Dessert");
});
