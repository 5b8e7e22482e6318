import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, Server } from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";
import { setImmediate } from "node:timers/promises";

import { Group } from "@quorate/host";
import { inProperties } from "@quorate/testkit/platform";
import { readZooConfig } from "@quorate/zookeeper";

import type { Terminal } from "../terminal/terminal.ts";
import { ZooKeeperProcess } from "./run.ts";

function prepare(t: TestContext, ...lines: readonly string[]) {
  const dataDir = mkdtempSync(path.join(tmpdir(), "quorate-ensemble-"));
  t.after(() => rmSync(dataDir, { recursive: true }));
  const file = path.join(dataDir, "zoo.cfg");
  const usual = [
    "clientPort=0",
    "clientPortAddress=localhost",
    "admin.serverAddress=localhost",
    "admin.serverPort=0",
    "root.logger=OFF",
    "standaloneEnabled=false",
  ];
  writeFileSync(file, [`dataDir=${inProperties(dataDir)}`, ...usual, ...lines].join("\n"));
  writeFileSync(path.join(dataDir, "myid"), "1");
  const run = (stop: AbortController, print: (line: string) => void = () => {}) => {
    // The cast is safe because the server only calls `write` and `warn`.
    const terminal = { write: print, warn: print } as Terminal;
    return new ZooKeeperProcess(() => readZooConfig(file), terminal, stop.signal).run();
  };
  return { dataDir, run };
}

test("a server that is stopped while it opens any port leaves none open, and releases its data directory", async (t) => {
  const { run } = prepare(t, "server.1=127.0.0.1:0:0");
  const listen = t.mock.method(Server.prototype, "listen");
  // The server opens five ports: for HTTP, peers, operators, clients and the AdminServer.
  for (let opened = 1; opened <= 5; opened++) {
    listen.mock.resetCalls();
    const stop = new AbortController();
    const running = run(stop);
    while (listen.mock.callCount() < opened) await Promise.race([running, setImmediate()]);
    stop.abort();
    await running;
    assert.ok(listen.mock.calls.every((call) => !(call.this as Server).listening));
  }
});

test("a single server opens only the ports of its zoo.cfg", async (t) => {
  const { run } = prepare(t, "admin.enableServer=false", "standaloneEnabled=true", "server.1=127.0.0.1:0:0");
  const listen = t.mock.method(Server.prototype, "listen");
  const stop = new AbortController();
  const running = run(stop);
  const hosts = (): readonly unknown[] =>
    listen.mock.calls.flatMap((call) => Reflect.get(call.arguments[0], "host") ?? []);
  while (!hosts().includes("localhost")) await Promise.race([running, setImmediate()]);
  stop.abort();
  await running;
  assert.deepEqual(hosts(), ["localhost"]);
});

test("with electionPortBindRetry a server tries again to open a port that is in use", async (t) => {
  const other = new Server().listen(0, "127.0.0.1");
  await once(other, "listening");
  const { port } = other.address() as AddressInfo;
  const { run } = prepare(t, `server.1=127.0.0.1:0:${port}`, "electionPortBindRetry=0");
  const stop = new AbortController();
  await run(stop, (line) => {
    if (line.includes("the port is in use; the server tries again")) other.close();
    if (line.includes(`http 127.0.0.1:${port}`)) stop.abort();
  });
  assert.equal(other.listening, false);
});

test("a leader that is stopped before it has written /zookeeper/config leaves no timer", async (t) => {
  const { run } = prepare(t, "server.1=127.0.0.1:0:0");
  const timers = () => process.getActiveResourcesInfo().filter((type) => type === "Timeout").length;
  const before = timers();
  const stop = new AbortController();
  t.mock.method(Group.prototype, "read", async () => {
    stop.abort();
    await running;
    throw new Error("stopped");
  });
  const running = run(stop);
  await running;
  await setImmediate();
  assert.equal(timers(), before);
});

test("a damaged file of the cluster is reported with the remedy", async (t) => {
  const { dataDir, run } = prepare(t);
  mkdirSync(path.join(dataDir, "quorate"));
  writeFileSync(path.join(dataDir, "quorate", "cluster.json"), "{");
  await assert.rejects(run(new AbortController()), /cluster\.json .*delete it and start again while the other/);
});
