#!/bin/sh
# Software:  @hocuspocus/extension-webhook 4.1.0 with @hocuspocus/server 4.8.0 and @hocuspocus/transformer 4.7.0 (npm)
# Expected:  The webhook only reads a document. A Y.Map or Y.Text beside the editor's fragment is reported, or left out.
# Seen:      With its default transformer it opens every root as an XML fragment. A map is reported as an empty document of
#            ProseMirror, and from then on `getMap` of that name throws in the server. With a Y.Text, such as a title, no
#            change of the document is reported at all; only the console shows an error.
# Hurts:     Settings or a title beside the text are common. The back end's copy goes stale, and the server's own code fails
#            depending on whether a webhook has run since the document was loaded.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
micromamba create -q -y -p "$dir/node" -c conda-forge nodejs=22 >/dev/null
PATH=$dir/node/bin:$PATH
npm install --silent --no-audit --no-fund @hocuspocus/server@4.8.0 @hocuspocus/extension-webhook@4.1.0 \
  @hocuspocus/transformer@4.7.0 y-prosemirror@1.3.7 yjs@13.6.33

cat >roots.mjs <<'END'
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { setTimeout } from "node:timers/promises";
import { Webhook } from "@hocuspocus/extension-webhook";
import { Hocuspocus } from "@hocuspocus/server";
import * as Y from "yjs";

const reported = {};
const receiver = createServer(async (request, response) => {
  const { payload } = await json(request);
  reported[payload.documentName] = payload.document;
  response.end();
}).listen(0, "127.0.0.1");
await once(receiver, "listening");
const url = `http://127.0.0.1:${receiver.address().port}`;
const server = new Hocuspocus({ extensions: [new Webhook({ url, debounce: false })] });

async function edit(name, addRoot) {
  const client = new Y.Doc();
  client.getXmlFragment("default").push([new Y.XmlElement("paragraph")]);
  addRoot(client);
  const { document } = await server.openDirectConnection(name);
  Y.applyUpdate(document, Y.encodeStateAsUpdate(client));
  await setTimeout(1500);
  console.log(`${name}: ${JSON.stringify(reported[name])}`);
  return document;
}
await edit("alone", () => {});
const withMap = await edit("map", (doc) => doc.getMap("settings").set("language", "en"));
await edit("text", (doc) => doc.getText("title").insert(0, "Plan"));
assert.ok(reported.alone);
assert.deepEqual(reported.map.settings, { type: "doc", content: [] });
assert.throws(() => withMap.getMap("settings"), /already been defined with a different constructor/);
console.log("getMap throws after the webhook");
assert.equal(reported.text, undefined);
process.exit(0);
END
node roots.mjs
