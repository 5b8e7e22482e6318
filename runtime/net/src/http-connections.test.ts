import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import net from "node:net";
import { test } from "node:test";

import { HttpConnections, type HttpHandler, type HttpOptions } from "./http-connections.ts";
import { PeerWarnings } from "./peer-warnings.ts";
import { Port } from "./port.ts";

async function serve(handler: HttpHandler, onUpgrade?: HttpOptions["onUpgrade"]) {
  const warned: string[] = [];
  const warnings = new PeerWarnings((_from, text) => warned.push(text));
  const connections = new HttpConnections({ handler, onUpgrade, warnings, headMs: 500 });
  const port = new Port({ onConnection: (incoming) => connections.accept(incoming), warnings });
  const address = await port.listen({ host: "127.0.0.1", port: 0 });
  const close = async (): Promise<void> => {
    connections.close();
    await port.close();
  };
  return { address, warned, close, port };
}

test("requests are answered, and an error of a handler closes only its connection", async () => {
  const { address, warned, close } = await serve(async (request, response) => {
    if (request.url === "/bug") throw new TypeError("a bug");
    response.end("hello");
  });
  const [response] = (await once(http.get({ ...address, path: "/" }), "response")) as [http.IncomingMessage];
  assert.equal(Buffer.concat(await response.toArray()).toString(), "hello");
  await assert.rejects(once(http.get({ ...address, path: "/bug" }), "response"), /hang up/);
  assert.deepEqual(warned, ["a request could not be handled"]);
  await close();
});

test("a request head that arrives byte by byte has a deadline", async () => {
  const { address, close } = await serve((_request, response) => void response.end());
  const socket = net.connect(address);
  socket.write("GET / HTTP/1.1\r\nX-Slow: ");
  const drip = setInterval(() => socket.write("a"), 50);
  const [answer] = (await once(socket, "data")) as [Buffer];
  clearInterval(drip);
  assert.match(answer.toString(), /^HTTP\/1\.1 408 /);
  socket.destroy();
  await close();
});

test("an error in an upgrade closes only its connection", async (t) => {
  const fail = (): never => assert.fail("a bug");
  const { address, warned, close } = await serve(fail, fail);
  t.after(close);
  const socket = net.connect(address);
  socket.write("GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: other\r\n\r\n");
  await once(socket.resume(), "close");
  assert.deepEqual(warned, ["a request could not be handled"]);
});

test("pipelined requests are handled one after the other, and their number is limited", async (t) => {
  const events: string[] = [];
  const { address, warned, close } = await serve(async (request, response) => {
    events.push(`${request.url}:${(await request.toArray()).join("")}`);
    setImmediate(() => {
      events.push("end");
      response.end();
    });
  });
  t.after(close);
  const post = (path: string, connection: string): string => {
    return `POST ${path} HTTP/1.1\r\nHost: a\r\nConnection: ${connection}\r\nContent-Length: 1\r\n\r\nx`;
  };
  const send = async (text: string): Promise<void> => {
    const socket = net.connect(address).resume();
    socket.write(text);
    await once(socket, "close");
  };
  await send(post("/a", "keep-alive") + post("/b", "close"));
  assert.deepEqual(events, ["/a:x", "end", "/b:x", "end"]);
  await send(post("/c", "keep-alive").repeat(130));
  assert.deepEqual(warned, ["too many pipelined requests"]);
});

test("a port that is closing finishes its response, and tells the client not to send another request", async (t) => {
  const { address, close, port } = await serve((_request, response) => {
    void port.close(60_000);
    response.writeHead(200, { "content-length": 5 }).end("hello");
  });
  t.after(close);
  const socket = net.connect(address);
  socket.write("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
  assert.match((await socket.toArray()).join(""), /^Connection: close\r\n[^]*\r\nhello$/m);
});
