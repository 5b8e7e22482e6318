import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { test } from "node:test";

import { type Addresses, RunningNode } from "./running-node.ts";
import { nodeSettings } from "./settings/node-settings.ts";
import type { NodeReport } from "./status/report-schema.ts";

test("an agent that has left has no timer that keeps the process running", async (t) => {
  const dataDir = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-serf-"));
  t.after(() => fs.rmSync(dataDir, { recursive: true }));
  const flags = { name: "n1", dataDir, services: "serf", portBase: "0", logLevel: "error" };
  const settings = nodeSettings({ flags, environment: {} });
  const node = new RunningNode({ settings, onFatal: (error) => assert.fail(String(error)) });
  const timers = () => process.getActiveResourcesInfo().filter((type) => type === "Timeout");
  const before = timers();
  await node.start();
  await node.stop(1000);
  assert.deepEqual(timers(), before);
});

test("a node is not healthy before its services without a group have opened their ports", async (t) => {
  const dataDir = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-serf-"));
  const flags = { name: "n1", dataDir, services: "etcd,serf", portBase: "0", logLevel: "error" };
  const settings = nodeSettings({ flags, environment: {} });
  let listening!: (addresses: Addresses) => void;
  const addresses = new Promise<Addresses>((resolve) => (listening = resolve));
  const onFatal = (error: unknown) => assert.fail(String(error));
  const node = new RunningNode({ settings, onListening: listening, onFatal });
  const started = node.start();
  t.after(async () => {
    await started;
    await node.stop();
    fs.rmSync(dataDir, { recursive: true });
  });
  const url = `http://${(await addresses)["http"]}/status`;
  let report: NodeReport;
  do report = (await (await fetch(url)).json()) as NodeReport;
  while (!report.healthy);
  assert.equal(report.members[0]!.services["serf"], (await started)["serf"]);
});
