/**
 * Runs the examples of docs/guides/documents-server.md with the real frameworks. Each application has WebSockets of its
 * own at `/chat`, which must keep working beside the documents.
 */

import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { HocuspocusProvider, HocuspocusProviderWebsocket } from "@hocuspocus/provider";
import { ownAddress } from "@quorate/testkit/addresses";
import { peerFile } from "@quorate/testkit/peers/installed";
import { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";
import { WebSocket } from "ws";
import { WebsocketProvider } from "y-websocket";
import * as Y from "yjs";

import { codeOf, filesOf } from "../package/documented-code.ts";

/** The guide's module from which the examples import `documents`. Its hook admits only the token "secret". */
const DOCUMENTS = filesOf("docs/guides/documents-server.md")
  .get("documents.ts")!
  .replace("quorate/node", import.meta.resolve("quorate/node"));

const examples = codeOf("docs/guides/documents-server.md").filter((code) => /^\/\/ [\w-]+\.ts\n.*"\/chat"/s.test(code));

/** Starts an example in a folder with the frameworks, and resolves to its URL once its chat answers. */
async function start(t: TestContext, code: string): Promise<string> {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-frameworks-"));
  const host = ownAddress();
  fs.symlinkSync(peerFile("frameworks", "node_modules"), path.join(directory, "node_modules"));
  fs.writeFileSync(path.join(directory, "package.json"), '{ "type": "module" }');
  fs.writeFileSync(path.join(directory, "documents.ts"), DOCUMENTS);
  const local = code
    .replace("listen(3000)", `listen(3000, "${host}")`)
    .replace("port: 3000", `port: 3000, host: "${host}"`);
  fs.writeFileSync(path.join(directory, "server.ts"), `${local}\nconsole.log("listens");`);
  const program = new Program(process.execPath, ["server.ts"], {}, { cwd: directory });
  t.after(async () => {
    await program.killed();
    fs.rmSync(directory, { recursive: true });
  });
  await program.prints(/listens/);
  const url = `ws://${host}:3000`;
  await until("the chat greets", () =>
    firstMessage(`${url}/chat`).then(
      (text) => text === "Welcome",
      () => false,
    ),
  );
  return url;
}

async function firstMessage(url: string): Promise<string> {
  const socket = new WebSocket(url);
  const [message] = await once(socket, "message");
  socket.close();
  return String(message);
}

test("the guide has examples for Express, Fastify and ws", () => {
  const names = examples.map((code) => code.slice(3, code.indexOf(".ts")));
  assert.deepEqual(names, ["express", "fastify", "fastify-route", "express-route", "ws-route"]);
});

for (const code of examples) {
  test(`editors sync beside a chat in ${code.slice(3, code.indexOf("\n"))}`, async (t) => {
    const url = `${await start(t, code)}/documents`;
    const [ann, bob] = [new Y.Doc(), new Y.Doc()];
    const name = "team/my notes";
    // The cast is safe, because the `ws` class has the interface of a browser's WebSocket.
    const WebSocketPolyfill = WebSocket as unknown as typeof globalThis.WebSocket;
    const first = new WebsocketProvider(url, name, ann, {
      WebSocketPolyfill,
      disableBc: true,
      params: { token: "secret" },
    });
    const websocketProvider = new HocuspocusProviderWebsocket({ url, WebSocketPolyfill });
    const second = new HocuspocusProvider({ websocketProvider, name, document: bob, token: "secret" });
    second.attach();
    t.after(() => {
      for (const each of [first, second, websocketProvider, ann, bob]) each.destroy();
    });
    // The text is long enough for clients to compress it, if the server has offered compression.
    ann.getText("text").insert(0, "a".repeat(5000));
    bob.getText("text").insert(0, "b");
    await until(() => [ann, bob].every((doc) => doc.getText("text").length === 5001));

    const [stranger] = await once(new WebSocket(`${url}/notes?token=wrong`), "close");
    const [foreign] = await once(
      new WebSocket(`${url}/notes?token=secret`, { origin: "https://evil.example" }),
      "close",
    );
    assert.deepEqual([stranger, foreign], [4401, 4403]);
  });
}
