import assert from "node:assert/strict";
import { test } from "node:test";
import { inflateSync } from "node:zlib";

import * as Y from "yjs";

import { contentOf, Doc, type Json, SharedArray, textOf, writeContent } from "../index.ts";

/** Builds a document the way a server holds it: from updates, without opening any root. */
function received(write: (source: Y.Doc) => void): Doc {
  const source = new Y.Doc();
  write(source);
  const doc = new Doc({ client: 0 });
  doc.apply(Y.encodeStateAsUpdate(source));
  return doc;
}

test("the kind of each root follows from its content, and stays open", () => {
  const doc = received((source) => {
    source.getText("title").insert(0, "Plan", { bold: true });
    source.getArray("tags").push(["a", [1], new Y.Text("b")]);
    const meta = source.getMap("meta");
    meta.set("picture", Uint8Array.of(1, 2, 255));
    meta.set("count", { large: 2n ** 60n, none: undefined });
    meta.set("gone", 1);
    meta.delete("gone");
    source.getText("emptied").insert(0, "x");
    source.getText("emptied").delete(0, 1);
  });
  assert.deepEqual(contentOf(doc), {
    meta: { count: { large: "1152921504606846976", none: null }, picture: "AQL/" },
    tags: ["a", [1], "b"],
    title: "Plan",
  });
  assert.deepEqual([textOf(doc), textOf(doc, "tags"), textOf(doc, "none")], ["Plan", "", ""]);
  doc.root("title", SharedArray);
});

test("XML is a document of ProseMirror, with one node for text with the same marks", () => {
  const doc = received((source) => {
    const [heading, paragraph] = [new Y.XmlElement("heading"), new Y.XmlElement("paragraph")];
    const text = new Y.XmlText("acd");
    source.getXmlFragment("default").push([heading, paragraph]);
    heading.setAttribute("level", "2");
    heading.push([new Y.XmlText("Title")]);
    paragraph.push([text, new Y.XmlElement("hardBreak"), new Y.XmlText("e")]);
    text.insert(1, "b");
    text.format(0, 3, { "comment--AbCd1234": { id: 7 }, bold: {} });
  });
  const marks = [{ type: "bold" }, { type: "comment", attrs: { id: 7 } }];
  assert.deepEqual(contentOf(doc)["default"], {
    type: "doc",
    content: [
      { type: "heading", attrs: { level: "2" }, content: [{ type: "text", text: "Title" }] },
      {
        type: "paragraph",
        content: [
          { type: "text", text: "abc", marks },
          { type: "text", text: "d" },
          { type: "hardBreak" },
          { type: "text", text: "e" },
        ],
      },
    ],
  });
  assert.equal(textOf(doc), "Title\nabcd\ne");
});

/**
 * A deflated update written by @lexical/yjs 0.53.0. It has a paragraph with bold text, a link and a line break, and a
 * list.
 */
const LEXICAL = `eJxtkr1v2zAQxXn+kpJ2qdZqyMgtQ6BVYwCtSjahODAg6wihJYOmq2ZwpgD6t4uLVVtHaaPuyN97707wC0QEK9e2fiMFiA2i
f98b6G72yqmtU/tXKseIv1u3Ux5Ogr4jxIN/twY6MbTrRpvmf3uNqGsHH3T+jujNX/84fv7tXHsaEJEAAVJAfFFfUZsqgXDM
henBrtVmaMaI2nhVWziJT4hXT8bc9fCD0MkEnYzQXzc4OmHohKOTlX+tDz38pJmlV7StmzeqBK5Tjk6DcaWjcaUz40qDcQ1P
js5Ct7hXA9ErtzX+DFkjOmPP5wjR194a+IgEpJRUTmYhA8OSG5ZsFpLPQq7vKHZ/Zj9cfyBbN+bFGfXWwwO1solsFshmXDZj
shmXzZZN2/UgaAP5eAMHIucBOefkPNhAPtpAPrOBfLoBeuLVFrrF0V4ElBt+pvwWkaw8f7navBytNT4ip1JAcbEb053amx1V
A8sFt1wElouR5WLGcjG1TMQ/yh4NnCASUJDRcrKUMvBRch8lW0rJl1Iu28b0UFDKajZlFdArTq+ClNUoZTWTspqmrK4pF5GA
ilLqSUod+NDch2YpNU+pl75rxT8IA1zI`;

test("a document of Lexical has a line for each block, and the attributes of each text", () => {
  const doc = new Doc({ client: 0 });
  doc.apply(inflateSync(Buffer.from(LEXICAL, "base64")));
  assert.equal(textOf(doc, "root"), "See this link\nnow\none\ntwo");
  const json = JSON.stringify(contentOf(doc)["root"]);
  assert.match(json, /"content":\[\{"type":"paragraph"/);
  assert.match(json, /\{"type":"text","attrs":\{[^}]*"__format":1,[^}]*\},"text":"this"\}/);
  const edited = JSON.parse(json.replace('"this"', '"that"')) as { content: Json[] };
  edited.content.push(edited.content[0]!);
  doc.become(1);
  writeContent(doc, { root: edited });
  assert.deepEqual(contentOf(doc), { root: edited });
});

test("types that are nested too deeply are rejected before the stack overflows", () => {
  const doc = received((source) => {
    let parent: Y.XmlFragment = source.getXmlFragment("default");
    for (let level = 0; level < 600; level++) {
      const child = new Y.XmlElement("p");
      parent.push([child]);
      parent = child;
    }
  });
  assert.throws(() => contentOf(doc), { code: "too-large" });
  assert.throws(() => textOf(doc), { code: "too-large" });
});
