#!/bin/sh
# Software:  @slate-yjs/core 1.0.2, slate 0.103.0, yjs 13.6.33 (npm)
# Expected:  Editors that have received the same Yjs updates show the same text and formatting, however the updates were
#            batched.
# Seen:      Ann types "Do " before "not pay" and makes "not" bold. If Bob receives the two edits separately, he sees
#            what she sees. If he receives them in one update, he sees "Do not" in bold. His Yjs document is right.
# Cause:     The parts of a change are applied from back to front. The inserted text is compared with the formatting that
#            its neighbour had before the change, and is then inserted into that neighbour, which is already bold.
# Hurts:     After a reconnection, or with a provider that batches updates, users see different formatting in one
#            document, without an error.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @slate-yjs/core@1.0.2 slate@0.103.0 yjs@13.6.33

cat >try.mjs <<'END'
import { slateNodesToInsertDelta, withYjs, YjsEditor, yTextToSlateElement } from "@slate-yjs/core";
import { createEditor, Text, Transforms } from "slate";
import * as Y from "yjs";

const show = (root) => root.children[0].children.map((leaf) => (leaf.bold ? `[${leaf.text}]` : leaf.text)).join("");
const point = (offset) => ({ path: [0, 0], offset });

async function edit(batched) {
  const docs = [new Y.Doc(), new Y.Doc()];
  const roots = docs.map((doc) => doc.get("content", Y.XmlText));
  const sync = async () => {
    Y.applyUpdate(docs[1], Y.encodeStateAsUpdate(docs[0]));
    await new Promise((resolve) => setTimeout(resolve, 10));
  };
  roots[0].applyDelta(slateNodesToInsertDelta([{ children: [{ text: "not pay" }] }]));
  await sync();
  const [ann, bob] = roots.map((root) => withYjs(createEditor(), root));
  for (const editor of [ann, bob]) YjsEditor.connect(editor);

  Transforms.insertText(ann, "Do ", { at: point(0) });
  YjsEditor.flushLocalChanges(ann);
  if (!batched) await sync();
  Transforms.setNodes(ann, { bold: true }, { at: { anchor: point(3), focus: point(6) }, match: Text.isText, split: true });
  YjsEditor.flushLocalChanges(ann);
  await sync();

  const seen = { ann: show(ann), bob: show(bob), bobStored: show(yTextToSlateElement(roots[1])) };
  console.log({ batched }, seen);
  return `${Object.values(seen)}`;
}

const right = "Do [not] pay";
const [separate, batched] = [await edit(false), await edit(true)];
process.exit(separate === `${right},${right},${right}` && batched === `${right},[Do not] pay,${right}` ? 0 : 1);
END
timeout 60 node try.mjs
