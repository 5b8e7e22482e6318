import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";

import { WebSocket } from "ws";

import { HttpPort } from "../http-port.ts";
import { textFrame } from "./frames.ts";
import { WebSocketPort, type WebSocketPortOptions } from "./websocket-port.ts";

const pages = { origins: ["https://app.example"], remedy: "ask" };

/** The first thing that a client from this origin receives. */
async function greeting(origin: string, options: Partial<WebSocketPortOptions> = {}): Promise<string> {
  const sockets = new WebSocketPort({
    pages,
    messageBytes: 100,
    onConnection: (client) => client.write(textFrame("héllo")),
    ...options,
  });
  const http = new HttpPort({ handler: () => assert.fail(), onUpgrade: sockets.accept });
  const { port } = await http.listen({ host: "127.0.0.1", port: 0 });
  const client = new WebSocket(`ws://127.0.0.1:${port}`, { origin });
  const first = await Promise.race([once(client, "message"), once(client, "close")]).then(
    ([value]) => String(value),
    String,
  );
  sockets.terminate();
  await http.close();
  return first;
}

test("programs and listed pages connect, other pages get a status or a close code", async () => {
  assert.equal(await greeting(""), "héllo");
  assert.equal(await greeting("https://app.example"), "héllo");
  assert.match(await greeting("https://app.example.net"), /403/);
  assert.equal(await greeting("null", { forbiddenCode: 4403 }), "4403");
});

test("pages of the same host and extensions connect only where they are allowed", async () => {
  const cases = { allowsOwnHost: "http://localhost:5173", extensions: "moz-extension://wallet" };
  for (const [option, origin] of Object.entries(cases)) {
    const allowed = { pages: { ...pages, [option]: true } };
    assert.match(await greeting(origin), /403/);
    assert.equal(await greeting(origin, allowed), "héllo");
    assert.match(await greeting("https://other.example", allowed), /403/);
  }
});
