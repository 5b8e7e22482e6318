#!/bin/sh
# Software:  @tiptap/y-tiptap 3.3.1 and y-prosemirror 1.3.7 (npm), which keep a document of ProseMirror in Yjs
# Expected:  A document that is valid in its schema comes back from Yjs as it went in, or the conversion fails.
# Seen:      Both keep the marks of text only. The link around an inline image is dropped without an error, and so are the
#            attributes of the top node.
# Hurts:     Content that is moved into a shared document loses its linked images and formatted mentions. No server can
#            give them back, since the update does not contain them.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @tiptap/y-tiptap@3.3.1 y-prosemirror@1.3.7 prosemirror-schema-basic@1.2.5 yjs@13.6.33

cat >marks.mjs <<'END'
import assert from "node:assert/strict";
import { Schema } from "prosemirror-model";
import { marks, nodes } from "prosemirror-schema-basic";

const doc = { ...nodes.doc, attrs: { language: { default: "en" } } };
const schema = new Schema({ nodes: { ...nodes, doc }, marks });
const link = [schema.mark("link", { href: "/shop" })];
const line = [schema.text("Buy", link), schema.node("image", { src: "cart.png" }, undefined, link)];
const before = schema.node("doc", { language: "de" }, schema.node("paragraph", null, line));
before.check();
for (const name of ["@tiptap/y-tiptap", "y-prosemirror"]) {
  const { prosemirrorToYDoc, yXmlFragmentToProseMirrorRootNode } = await import(name);
  const fragment = prosemirrorToYDoc(before, "default").getXmlFragment("default");
  const after = yXmlFragmentToProseMirrorRootNode(fragment, schema);
  console.log(`${name}: ${before} in ${before.attrs.language} became ${after} in ${after.attrs.language}`);
  assert.equal(String(after), 'doc(paragraph(link("Buy"), image))');
  assert.equal(after.attrs.language, "en");
}
END
node marks.mjs
