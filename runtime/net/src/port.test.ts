import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import net, { type Socket } from "node:net";
import { test } from "node:test";
import tls from "node:tls";

import { localCredentials } from "@quorate/testkit/authority";
import { NEEDS_SHELL } from "@quorate/testkit/platform";

import type { Address } from "./address.ts";
import { PeerWarnings } from "./peer-warnings.ts";
import { ListenError } from "./listener.ts";
import { type Incoming, networkOf, Port, type PortOptions } from "./port.ts";

const { ca, cert, key } = localCredentials();

const LOOPBACK: Address = { host: "127.0.0.1", port: 0 };

/** A port that echoes its input, with its warnings and clients. */
async function echo(options: Partial<PortOptions> = {}) {
  const warned: string[] = [];
  const warnings = new PeerWarnings((_from, text) => warned.push(text));
  const onConnection = ({ socket, handshakeDone }: Incoming): void => {
    socket.once("data", handshakeDone).pipe(socket);
  };
  const port = new Port({ onConnection, warnings, ...options });
  const address = await port.listen(LOOPBACK);
  const connect = async (): Promise<Socket> => {
    const socket = net.connect(address);
    socket.on("error", () => {});
    await once(socket, "connect");
    return socket;
  };
  return { port, address, warned, connect };
}

async function ask(socket: Socket, text = "hello"): Promise<string> {
  socket.write(text);
  const [answer] = (await once(socket, "data")) as [Buffer];
  return answer.toString();
}

test("a listener that throws ends its connection, and no other", async () => {
  const onConnection = ({ socket }: Incoming): void => {
    socket.on("data", (chunk) => socket.write(chunk.length > 1 ? chunk : assert.fail("a bug")));
  };
  const { port, warned, connect } = await echo({ onConnection });
  const [failing, other] = [await connect(), await connect()];
  await once(failing.end("!").resume(), "close");
  assert.match(warned.join(), /serving it failed .*a bug/);
  assert.equal(await ask(other), "hello");
  await port.close();
});

test("port 0 selects a free port, and the error names a port that is in use", async () => {
  const { port, address } = await echo();
  assert.notEqual(address.port, 0);
  const second = new Port({ onConnection: () => {} });
  await assert.rejects(second.listen(address), (error) => {
    assert.ok(error instanceof ListenError && error.inUse);
    assert.equal(error.message, `cannot listen on 127.0.0.1:${address.port}: the port is in use`);
    return true;
  });
  await port.close();
});

test("TCP probes an idle connection, since its client may have vanished", async (t) => {
  const setKeepAlive = t.mock.method(net.Socket.prototype, "setKeepAlive");
  const { port, connect } = await echo();
  const client = await connect();
  await ask(client);
  client.destroy();
  await port.close();
  assert.deepEqual(
    setKeepAlive.mock.calls.map((call) => call.arguments),
    [[true, 120_000]],
  );
});

test("a connection without a message is closed at its deadline, another one stays open", async () => {
  const { port, connect, warned } = await echo({ limits: { handshakeMs: 200 } });
  const greeted = await connect();
  assert.equal(await ask(greeted), "hello");
  const silent = await connect();
  await once(silent, "close");
  assert.equal(port.expired, 1);
  assert.deepEqual(warned, ["closed: no complete message within 200 ms"]);
  assert.equal(await ask(greeted), "hello");
  greeted.destroy();
  await port.close();
});

test("a TLS handshake that does not complete is ended at the deadline", async () => {
  const { port, connect } = await echo({ tls: { cert, key }, limits: { handshakeMs: 200 } });
  const socket = await connect();
  // The beginning of a ClientHello.
  socket.write(Buffer.from([0x16, 0x03, 0x01, 0x02, 0x00, 0x01]));
  await once(socket, "close");
  assert.equal(port.expired, 1);
  while (port.connections > 0) await new Promise(setImmediate);
  await port.close();
});

test("TLS clients are served, and the warning explains plain text on a TLS port", async () => {
  const { port, address, connect, warned } = await echo({ tls: { cert, key } });
  const secure = tls.connect({ ...address, ca, servername: "localhost" });
  await once(secure, "secureConnect");
  assert.equal(await ask(secure), "hello");
  const plain = await connect();
  plain.write("GET / HTTP/1.1\r\n\r\n");
  await once(plain, "close");
  assert.deepEqual(warned, ["it does not use TLS"]);
  secure.destroy();
  await port.close();
});

test("at the limit, a new connection replaces the oldest one without a message", async () => {
  const { port, connect } = await echo({ limits: { connections: 3, connectionsPerAddress: 3 } });
  const greeted = await connect();
  await ask(greeted);
  const silent = [await connect(), await connect()];
  const closed = once(silent[0]!, "close");
  const late = await connect();
  assert.equal(await ask(late), "hello");
  await closed;
  assert.equal(silent[1]!.destroyed, false);
  assert.equal(port.connections, 3);
  for (const socket of [greeted, late, ...silent]) socket.destroy();
  await port.close();
});

test("connections beyond the limit of an address are refused if all others have sent a message", async () => {
  const { port, connect, warned } = await echo({ limits: { connections: 9, connectionsPerAddress: 2 } });
  const greeted = [await connect(), await connect()];
  for (const socket of greeted) await ask(socket);
  const refused = await connect();
  await once(refused, "close");
  assert.deepEqual(warned, ["refused: too many connections"]);
  for (const socket of greeted) socket.destroy();
  await port.close();
});

test("the hosts of an IPv6 network share a limit, unless addresses are counted exactly", () => {
  const hosts = ["2001:db8::1", "2001:db8::2:3", "2001:db8:0:1::1", "::ffff:10.0.0.1"];
  const shared = new Set(hosts.map((host) => networkOf(host, false)));
  assert.equal(shared.size, 3);
  assert.equal(new Set(hosts.map((host) => networkOf(host, true))).size, 4);
});

test("an address's network does not depend on where its zeros are abbreviated, or on its zone", () => {
  for (const [origin, ...hosts] of [
    ["fd00:0:0:1", "fd00::1:a:b:c:d", "fd00::1:a:b:c:e", "fd00:0:0:1::1"],
    ["fd00:0:0:2", "fd00::2:a:b:c:d"],
    ["0:0:0:0", "::1", "::"],
    ["fe80:0:0:0", "fe80::1%eth0.5", "fe80::2%br-0"],
    ["10.0.0.1", "10.0.0.1", "::ffff:10.0.0.1"],
    ["", undefined],
  ]) {
    for (const host of hosts) assert.equal(networkOf(host), origin, host);
  }
});

test("close drains connections, and destroys them after the timeout", async () => {
  const drained: string[] = [];
  const { port, connect } = await echo({
    onConnection: (connection) => {
      connection.socket.on("data", connection.handshakeDone);
      connection.onDrain = () => {
        drained.push("drain");
        if (drained.length === 1) connection.socket.end("bye");
      };
      connection.socket.write("ready");
    },
  });
  const sockets = [await connect(), await connect()];
  for (const socket of sockets) {
    socket.write("hello");
    await once(socket, "data");
  }
  while (port.connections < 2) await new Promise(setImmediate);
  await new Promise((resolve) => setTimeout(resolve, 50));
  const ended = sockets.map((socket) => once(socket, "close"));
  await port.close(100);
  await Promise.all(ended);
  assert.deepEqual(drained, ["drain", "drain"]);
});

test("a flood of connections without messages leaves file descriptors for the log", NEEDS_SHELL, async () => {
  // Run the port in a separate process that is limited to 300 open files.
  const script = `
    import { openSync } from "node:fs";
    import net from "node:net";
    import { Port } from ${JSON.stringify(import.meta.resolve("./port.js"))};
    const port = new Port({ onConnection: () => {} });
    const address = await port.listen({ host: "127.0.0.1", port: 0 });
    console.log(address.port);
    const openFiles = () => {
      // On a busy machine, the connections may not all have been accepted yet.
      if (port.connections < 100) return setTimeout(openFiles, 10);
      for (let i = 0; i < 64; i++) openSync("/dev/null");
      console.log("ok", port.connections);
      process.exit();
    };
    process.stdin.once("data", openFiles);`;
  const child = spawn(
    "sh",
    ["-c", 'ulimit -n 300; exec "$0" --input-type=module -e "$1"'].concat(process.execPath, script),
    { stdio: ["pipe", "pipe", "inherit"] },
  );
  const [line] = (await once(child.stdout, "data")) as [Buffer];
  const sockets = Array.from({ length: 400 }, () => {
    return net.connect(Number(line), "127.0.0.1").on("error", () => {});
  });
  await Promise.all(sockets.map((socket) => once(socket, "connect")));
  child.stdin.write("now");
  const [answer] = (await once(child.stdout, "data")) as [Buffer];
  assert.match(answer.toString(), /^ok 1\d\d$/m);
  for (const socket of sockets) socket.destroy();
});
