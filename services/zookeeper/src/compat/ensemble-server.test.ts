import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { Server } from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";

import type { Group } from "@quorate/host";

import type { ZooKeeperServer } from "../gateway/server.ts";
import { EnsembleServer } from "./ensemble-server.ts";
import { readZooConfig } from "./zoo-config.ts";

test("a server that is stopped during its start releases its data directory", async (t) => {
  const dataDir = mkdtempSync(path.join(tmpdir(), "quorate-ensemble-"));
  t.after(() => rmSync(dataDir, { recursive: true }));
  const file = path.join(dataDir, "zoo.cfg");
  const lines = ["clientPort=0", "clientPortAddress=127.0.0.1", "admin.enableServer=false"];
  writeFileSync(file, [`dataDir=${dataDir}`, ...lines].join("\n"));
  const config = readZooConfig(file);
  const create = () => EnsembleServer.create(config, (error) => assert.fail(String(error)));
  const interrupted = await create();
  void interrupted.start();
  await interrupted.stop();
  const next = await create();
  t.after(() => next.stop());
  assert.ok((await next.start()).port > 0);
});

test("a server that is stopped while it opens its ports leaves none open", async (t) => {
  const dataDir = mkdtempSync(path.join(tmpdir(), "quorate-ensemble-"));
  t.after(() => rmSync(dataDir, { recursive: true }));
  const file = path.join(dataDir, "zoo.cfg");
  // The server resolves a name before it listens, so a signal can arrive in between.
  const lines = ["clientPort=0", "clientPortAddress=localhost", "admin.serverPort=0"];
  writeFileSync(file, [`dataDir=${dataDir}`, ...lines].join("\n"));
  const server = await EnsembleServer.create(readZooConfig(file), (error) => {
    assert.fail(String(error));
  });
  const listen = t.mock.method(Server.prototype, "listen");
  const ports = () => listen.mock.calls.map((call) => call.this as Server);
  t.after(() => ports().map((port) => port.close()));
  // No public method reports the time between the port for clients and that of the AdminServer.
  const gateway: ZooKeeperServer = server["server"];
  const open = gateway.listen.bind(gateway);
  let stopped: Promise<void> | undefined;
  gateway.listen = (address) => open(address).finally(() => void (stopped = server.stop()));
  await server.start();
  await stopped;
  assert.equal(ports().filter((port) => port.listening).length, 0);
});

test("a leader that is stopped before it has written /zookeeper/config leaves no timer", async (t) => {
  const dataDir = mkdtempSync(path.join(tmpdir(), "quorate-ensemble-"));
  t.after(() => rmSync(dataDir, { recursive: true }));
  const file = path.join(dataDir, "zoo.cfg");
  // An address that no other process uses, so the ports can be fixed.
  const host = `127.${1 + (process.pid >> 16)}.${(process.pid >> 8) & 255}.${process.pid & 255}`;
  const lines = ["clientPort=0", `clientPortAddress=${host}`, "admin.enableServer=false"];
  writeFileSync(file, [`dataDir=${dataDir}`, `server.1=${host}:2888:3888`, ...lines].join("\n"));
  writeFileSync(path.join(dataDir, "myid"), "1");
  const timers = () => process.getActiveResourcesInfo().filter((type) => type === "Timeout").length;
  const before = timers();
  const server = await EnsembleServer.create(readZooConfig(file), (error) => {
    assert.fail(String(error));
  });
  const elected = new Promise<void>((resolve) => {
    // No public method reports the election in the same turn.
    (server["group"] as Group<unknown>).listen((output) => {
      if (output.type === "role" && output.leader !== undefined) resolve();
    });
  });
  void server.start();
  await elected;
  await server.stop();
  await setImmediate();
  assert.equal(timers(), before);
});
