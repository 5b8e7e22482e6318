import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import dns from "node:dns/promises";
import { once } from "node:events";
import http from "node:http";
import http2 from "node:http2";
import net from "node:net";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import tls from "node:tls";

import { until } from "@quorate/testkit/wait";
import { WebSocket, WebSocketServer } from "ws";

import { simulate } from "@quorate/package/testing";
import { failureOf } from "./failure.fixture.ts";

const CALM = { seeds: 3, faults: [] } as const;

const echo = () => net.createServer((socket) => socket.on("error", () => {}).pipe(socket)).listen(7);
const get = (url: string) => new Promise<http.IncomingMessage>((resolve) => http.get(url, resolve));

async function connected(host: string): Promise<net.Socket> {
  const socket = net.connect(7, host);
  await once(socket, "connect");
  return socket;
}

test("bytes arrive once and in order, despite delays, cuts and pauses", () =>
  simulate({ seeds: 30, faults: ["delay", "cut", "pause"] }, async ({ host }) => {
    host("echo", echo);
    const socket = net.connect({ host: "echo", port: 7 });
    for (let i = 0; i < 10; i++) await sleep(3, socket.write(String(i)));
    assert.equal(await text(socket.end()), "0123456789");
  }));

test("a crash closes a host's connections without running its code, and its port then refuses", () =>
  simulate(CALM, async ({ host }) => {
    let hasSeenClose = false;
    const server = host("server", () =>
      net.createServer((socket) => socket.on("close", () => (hasSeenClose = true))).listen(7),
    );
    const socket = await connected("server");
    await assert.rejects(once(net.connect(8, "server"), "connect"), { code: "ECONNREFUSED" });
    server.crash();
    assert.deepEqual(await once(socket, "close"), [false]);
    await assert.rejects(connected("server"), { code: "ECONNREFUSED" });
    assert.equal(hasSeenClose, false);
  }));

test("a reset reaches both ends, and loses the bytes on their way", () =>
  simulate(CALM, async ({ host, network }) => {
    let received: Promise<unknown> | undefined;
    host("server", () => net.createServer((socket) => void (received = once(socket, "data").catch(String))).listen(7));
    const socket = await connected("server");
    socket.write("lost");
    network.reset("test", "server");
    await assert.rejects(once(socket, "close"), { code: "ECONNRESET" });
    assert.equal(await received, "Error: read ECONNRESET");
  }));

test("writing to a peer that has closed its socket causes a reset", () =>
  simulate(CALM, async ({ host }) => {
    host("server", () => net.createServer((socket) => socket.destroy()).listen(7));
    const socket = net.connect({ port: 7, host: "server", allowHalfOpen: true });
    socket.write("hello");
    await assert.rejects(once(socket, "close"), { code: "ECONNRESET" });
  }));

test("a random reset makes a retry charge twice, and the report shows the requests", async () => {
  const { faults, message } = await failureOf({ faults: ["reset"] }, async ({ host }) => {
    let charges = 0;
    host("bank", () => http.createServer((_, response) => response.end(`charge ${++charges}`)).listen(3000));
    while (!(await fetch("http://bank:3000/pay", { method: "POST", body: "5 euros" }).catch(() => false)));
    assert.equal(charges, 1);
  });
  assert.match(faults.join("\n"), /^At \d+ ms, \w+'s connection to \w+ is reset$/m);
  assert.match(message, /test +requests POST http:\/\/bank:3000\/pay 5 euros\n[^]*bank +answers test: 200 charge 2\n/);
});

test("a writer waits for a reader that is behind", () =>
  simulate(CALM, async ({ host }) => {
    host("server", () => net.createServer((socket) => setTimeout(() => socket.resume(), 5000)).listen(7));
    const socket = await connected("server");
    for (let i = 0; i < 4; i++) await new Promise((resolve) => socket.write(Buffer.alloc(500_000), resolve));
    assert.ok(performance.now() > 5000);
  }));

test("a socket's timeout counts from its last traffic, and its events keep their async context", () =>
  simulate(CALM, async ({ host }) => {
    host("echo", echo);
    const storage = new AsyncLocalStorage<string>();
    const socket = storage.run("opener", () => net.connect({ port: 7, host: "echo", timeout: 1000 }));
    const timedOut = once(socket, "timeout");
    await sleep(900);
    socket.write("a");
    assert.equal(await new Promise((resolve) => socket.on("data", () => resolve(storage.getStore()))), "opener");
    const lastMs = Date.now();
    await timedOut;
    assert.equal(Date.now() - lastMs, 1000);
    storage.disable();
  }));

test("a server has its port to itself, and closes when its last connection has", () =>
  simulate(CALM, async ({ network }) => {
    network.isolate("test");
    const server = echo();
    await assert.rejects(once(echo(), "listening"), { code: "EADDRINUSE" });
    const socket = await connected("localhost");
    setTimeout(() => socket.end(), 1000);
    await new Promise((resolve) => server.close(resolve));
    assert.ok(performance.now() > 1000);
    await assert.rejects(connected("localhost"), { code: "ECONNREFUSED" });
  }));

test("the global agent keeps the connections of each host apart", () =>
  simulate(CALM, async ({ host }) => {
    host("web", () =>
      http
        .createServer(({ socket }, response) => response.end(`${socket.remoteAddress}:${socket.remotePort}`))
        .listen(80),
    );
    for (const name of ["one", "two"]) {
      await host(name, async () => {
        const { address } = await dns.lookup(name);
        for (let i = 0; i < 2; i++)
          await sleep(10, assert.equal(await text(await get("http://web")), `${address}:49152`));
      }).done;
    }
  }));

test("a connection that outlives its run is reported with advice", async () => {
  let shared: net.Socket | undefined;
  const { message } = await failureOf(CALM, async ({ host }) => {
    host("echo", echo);
    (shared ??= await connected("echo")).write("a");
    await sleep(100);
  });
  assert.match(message, /through an old connection.*create its pool inside/);
});

test("a write to a real connection is an escape, but one to a socket that a fake has never connected is not", async (t) => {
  const server = net.createServer((socket) => socket.resume()).listen(0, "127.0.0.1");
  await once(server, "listening");
  const real = net.connect((server.address() as net.AddressInfo).port, "127.0.0.1");
  t.after(() => (real.destroy(), server.close()));
  await once(real, "connect");
  const { message } = await failureOf(CALM, () => real.write("a"));
  assert.match(message, /through an old connection \(write\)/);
  await simulate(CALM, () => {
    // Without a socket to wrap, Node creates a handle of its own. Its types do not allow that.
    const unconnected = new tls.TLSSocket(undefined as never);
    unconnected.cork();
    unconnected.write("a");
  });
});

test("a connection to a real address is stopped before the operating system sees it", async () => {
  for (const address of ["127.0.0.1", "::1"]) {
    const { message } = await failureOf(CALM, () => once(net.connect(1, address), "connect"));
    assert.ok(message.includes(`through a socket (connect to ${address}, port 1)`), message);
  }
});

test("a fetch of a real address that no fake answers is stopped, even if the caller ignores the error", async () => {
  for (const [url, call] of [
    ["http://rates.example/eur", "fetch http://rates.example/eur"],
    ["https://rates.example/eur", "fetch https://rates.example/eur"],
    ["http://localhost:81/", "fetch http://localhost:81/"],
    ["http://127.0.0.1:81/", "connect to 127.0.0.1, port 81"],
    ["https://127.0.0.1:81/", "connect to 127.0.0.1, port 81"],
  ] as const) {
    const { message } = await failureOf(CALM, () => fetch(url).catch(() => {}));
    assert.ok(message.includes(`through a socket (${call})`), message);
  }
});

test("a server with allowHalfOpen can answer after its client has ended", () =>
  simulate(CALM, async ({ host }) => {
    const answer = (socket: net.Socket) => socket.resume().on("end", () => setTimeout(() => socket.end("late"), 100));
    host("server", () => net.createServer({ allowHalfOpen: true }, answer).listen(7));
    assert.equal(await text((await connected("server")).end()), "late");
  }));

test("a response has its host's date, and a real server afterwards has the real one", async (t) => {
  const create = () => http.createServer(({ url }, response) => response.writeHead(200, url === "/" ? {} : []).end());
  await simulate(CALM, async () => {
    create().listen(80);
    assert.equal((await get("http://test")).headers.date, "Tue, 01 Jan 2030 00:00:00 GMT");
    await get("http://test/array");
  });
  const server = create().listen(0, "127.0.0.1");
  t.after(() => server.close().closeAllConnections());
  await once(server, "listening");
  const date = async () =>
    (await get(`http://127.0.0.1:${(server.address() as net.AddressInfo).port}`)).resume().headers.date;
  const first = await date();
  await until(async () => (await date()) !== first);
});

test("HTTP/2 is reported as an escape", async () => {
  const { message } = await failureOf(CALM, () => (echo(), sleep(100, http2.connect("http://test:7"))));
  assert.match(message, /through HTTP\/2/);
});

test("serve tells the user of Express to call listen", async () => {
  const app = Object.assign(() => new Response(), { listen() {} });
  assert.match((await failureOf(CALM, ({ serve }) => serve(app))).message, /With Express.*call app.listen/);
});

const { WebSocket: NodeWebSocket } = globalThis as { WebSocket?: unknown };
for (const [name, Client] of Object.entries({ ws: WebSocket, Node: NodeWebSocket as typeof WebSocket })) {
  test(`the WebSocket of ${name} works, and the report shows its messages`, { skip: !Client }, async () => {
    const { message } = await failureOf(CALM, async ({ host }) => {
      host("chat", () =>
        new WebSocketServer({ port: 80 }).on("connection", (peer) => peer.on("message", () => peer.send("hi"))),
      );
      const client = new Client("ws://chat");
      await once(client, "open");
      client.send("hello");
      await once(client, "message");
      assert.fail("boom");
    });
    assert.match(message, /boom[^]*test +sends to chat: hello\n[^]*test +receives from chat: hi\n/);
  });
}

test("a writer that waits for room gets a reset when its peer crashes", () =>
  simulate(CALM, async ({ host }) => {
    const server = host("server", () => net.createServer((socket) => socket.pause()).listen(7));
    const socket = await connected("server");
    for (let i = 0; i < 4; i++) socket.write(Buffer.alloc(1 << 20));
    await sleep(1000);
    assert.ok(socket.writableLength > 0);
    server.crash();
    await assert.rejects(once(socket, "close"), { code: "ECONNRESET" });
  }));
