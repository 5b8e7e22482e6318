/** Runs the guides' short blocks for loggers, OpenTelemetry, LevelDB, Socket.IO and `ws` with those packages. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { Program } from "@quorate/testkit/programs";

import { blockWith } from "./documented-code.ts";
import { COMMAND_MS } from "./installed-package.ts";
import { linkImports } from "./run-block.ts";

const CONVENTIONS = "docs/reference/conventions.md";

/**
 * Runs a program that may use `assert`, in an empty folder. It must end with status 0, and the result is what it has
 * printed.
 */
async function outputOf(t: TestContext, code: string): Promise<string> {
  const cwd = temporaryDirectory(t);
  linkImports(cwd, code);
  fs.writeFileSync(path.join(cwd, "main.mts"), `import assert from "node:assert/strict";\n${code}`);
  const variables = { QUORATE_ENDPOINTS: "memory://guide" };
  const program = new Program(process.execPath, ["main.mts"], variables, { cwd });
  atEnd(t, () => program.killed());
  assert.equal(await program.ended(COMMAND_MS), 0, program.stdout + program.stderr);
  return program.stdout;
}

for (const [name, setup] of Object.entries({
  pino: `import { pino } from "pino"; ${blockWith("pino()", CONVENTIONS)}`,
  winston: `import winston from "winston";
    const log = winston.createLogger({ transports: [new winston.transports.Console()] });
    ${blockWith("forward", CONVENTIONS)}
    const q = connect(addresses, { logger });`,
})) {
  test(`${name} logs the message and the stack of a failed job's error`, async (t) => {
    const output = await outputOf(
      t,
      `import { connect } from "quorate";
      const addresses = "memory://guide";
      ${setup}
      let runs = 0;
      await q.every("report", 10, function printReport() {
        if (++runs === 1) throw new Error("out of paper");
        void q.close();
      });`,
    );
    assert.match(output, /out of paper.*printReport/);
  });
}

test("OpenTelemetry prints the spans of a lock, with the holder's own attribute", async (t) => {
  const block = (text: string) => blockWith(text, "docs/guides/tracing.md");
  const output = await outputOf(
    t,
    block("NodeTracerProvider").replace("await q.close()", `${block("getActiveSpan")}$&`),
  );
  assert.match(output, /name: '.*put.*'[^]*'invoices.count': 17/);
});

test("a machine on LevelDB keeps any key, streams its values, and is restored from its snapshot", async (t) => {
  const block = (text: string) => blockWith(text, "docs/guides/state-machine.md");
  await outputOf(
    t,
    `import { PassThrough } from "node:stream";
    import { text } from "node:stream/consumers";
    import { pipeline } from "node:stream/promises";
    import { ClassicLevel } from "classic-level";
    import { open } from "quorate/consensus";
    const level = new ClassicLevel("level");
    ${block("level.batch()")}
    ${block("level.iterator()").replace("const machine", "const snapshots")}
    // The guide leaves this method to its reader.
    async function restore(chunks) {
      await level.clear();
      for await (const chunk of chunks) await level.put(...JSON.parse(Buffer.from(chunk)));
    }
    for (const start of ["first", "with its database", "without its database"]) {
      if (start === "without its database") await level.clear();
      const replica = await open({ name: "a", members: { a: "127.0.0.1:0" }, dataDir: "data", machine: { ...machine, ...snapshots, restore } });
      if (start === "first") {
        await replica.execute({ key: "name", value: "Ada," });
        await replica.execute({ key: "position", value: "engineer" });
        await replica.snapshot();
      }
      const response = new PassThrough();
      const body = text(response);
      ${block(".values()")}
      assert.equal(await body, "Ada,engineer", start);
      await replica.close();
    }`,
  );
});

test("Socket.IO's calls reach a client of another instance, also from a worker that exits at once", async (t) => {
  const block = (text: string) => blockWith(text, "docs/guides/socket-io.md");
  const host = ownAddress();
  await outputOf(
    t,
    `import { once } from "node:events";
    import { createServer } from "node:http";
    import { Mesh } from "quorate/mesh";
    import { createAdapter } from "quorate/socket.io";
    import { Server } from "socket.io";
    import { io as connect } from "socket.io-client";
    const first = await Mesh.join({ name: "first", cluster: "test", listen: "127.0.0.1:0" });
    const join = (name) => Mesh.join({ name, cluster: "test", listen: "127.0.0.1:0", seeds: [first.address] });
    const other = new Server(createServer().listen(3000, "${host}"), { adapter: createAdapter(first) });
    other.on("load", (answer) => answer(0.5));
    const client = connect("http://${host}:3000", { transports: ["websocket"] });
    const [socket] = await once(other, "connection");
    await socket.join(["room/1", "user/7", "admins"]);
    {
      const [mesh, id] = [await join("second"), 7];
      ${block("timeoutMs: 10_000").replace("3000", "createServer()")}
      ${block("serverSideEmitWithAck")}
      assert.deepEqual([sockets.map(({ id }) => id), loads], [[socket.id], [0.5]]);
      ${block("socketsLeave")}
      assert.equal(socket.rooms.has("admins"), false);
      ${block('key: "shop"').replaceAll(/300\d/g, "createServer()")}
      assert.deepEqual([await shop.fetchSockets(), await admin.fetchSockets()], [[], []]);
    }
    const report = once(client, "report");
    const mesh = await join("worker");
    ${block("isReady")}
    assert.deepEqual(await report, [{ isReady: true }]);
    process.exit();`,
  );
});

test("two replicas agree through the relay on ws", async (t) => {
  const host = ownAddress();
  const block = (text: string) => blockWith(text, "docs/guides/transports-and-storage.md").replace("127.0.0.1", host);
  await outputOf(
    t,
    `import { memoryStorage, open, webSocketTransport } from "quorate/consensus";
    ${block("webSocketRelay")}
    const members = ["a", "b"];
    const [a] = await Promise.all(members.map((name) => {
      ${block("ws://")}
      const machine = { apply: (line) => line.length, snapshot: () => [], restore() {} };
      return open({ name, members, machine, transport, storage: memoryStorage() });
    }));
    assert.equal(await a.execute("four", { timeoutMs: ${COMMAND_MS} }), 4);
    process.exit();`,
  );
});
