import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { type TestContext, test } from "node:test";

import type { SerfVocabulary } from "@quorate/gossip";
import { encode, MalformedInput } from "@quorate/kernel";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";
import { pino } from "pino";

import { run } from "../service-harness.fixture.ts";
import { SnapshotFile } from "./snapshot.ts";
import { lineCodec, lineOf, parseLine } from "./snapshot-lines.ts";

type Line = SerfVocabulary["Record"];

const RECORDS: readonly Line[] = [
  { type: "alive", name: "a name with spaces", address: "10.0.0.1:7946" },
  { type: "alive", name: "six", address: "[fe80::1]:7946" },
  { type: "notAlive", name: "a name with spaces" },
  { type: "clock", ltime: 12 },
  { type: "eventClock", ltime: 0 },
  { type: "queryClock", ltime: 2 ** 40 },
  { type: "leave" },
];

const silent = pino({ level: "silent" });

function place(t: TestContext): string {
  return path.join(temporaryDirectory(t), "serf.snapshot");
}

function open(t: TestContext, file: string): SnapshotFile {
  const snapshot = new SnapshotFile(file, silent, () => {});
  atEnd(t, () => snapshot.close());
  return snapshot;
}

test("records have Serf's format", () => {
  assert.deepEqual(RECORDS.map(lineOf), [
    "alive: a name with spaces 10.0.0.1:7946\n",
    "alive: six [fe80::1]:7946\n",
    "not-alive: a name with spaces\n",
    "clock: 12\n",
    "event-clock: 0\n",
    "query-clock: 1099511627776\n",
    "leave\n",
  ]);
  for (const record of RECORDS) assert.deepEqual(parseLine(lineOf(record).trimEnd()), record);
});

test("a name with a line end adds no record", () => {
  const name = "x\nevent-clock: 99\ny";
  const lines: readonly Line[] = [
    { type: "alive", name, address: "10.0.0.1:7946" },
    { type: "notAlive", name },
  ];
  for (const line of lines.map(lineOf)) {
    assert.equal(line.indexOf("\n"), line.length - 1);
    assert.equal(parseLine(line.trimEnd()), undefined);
  }
});

test("comments and coordinates are ignored; other lines are malformed", () => {
  assert.equal(parseLine("# a comment"), undefined);
  assert.equal(parseLine("coordinate: {}"), undefined);
  for (const wrong of ["alive: n", "alive: n 10.0.0.1", "clock: x", "clock: -1", "hello", "leaves"]) {
    assert.throws(() => parseLine(wrong), MalformedInput, wrong);
  }
});

test("appended records are recovered when the file is opened", (t) => {
  const file = place(t);
  const first = open(t, file);
  for (const record of RECORDS) first.append(0, encode(lineCodec, record));
  first.close();
  assert.deepEqual(open(t, file).recovered, RECORDS);
});

test("an incomplete last line is removed", (t) => {
  const file = place(t);
  fs.writeFileSync(file, "alive: a 10.0.0.1:7946\nalive: b 10.0.0.2:79");
  const snapshot = open(t, file);
  assert.deepEqual(snapshot.recovered, [{ type: "alive", name: "a", address: "10.0.0.1:7946" }]);
  snapshot.append(0, encode(lineCodec, { type: "clock", ltime: 3 }));
  snapshot.close();
  assert.equal(fs.readFileSync(file, "utf8"), "alive: a 10.0.0.1:7946\nclock: 3\n");
});

test("damaged lines are skipped", (t) => {
  const file = place(t);
  fs.writeFileSync(file, "nonsense\nclock: 4\n\u0000\u0001\nleave\n");
  assert.deepEqual(open(t, file).recovered, [{ type: "clock", ltime: 4 }, { type: "leave" }]);
});

test("a checkpoint replaces all earlier records", (t) => {
  const file = place(t);
  const snapshot = open(t, file);
  for (const record of RECORDS) snapshot.append(0, encode(lineCodec, record));
  snapshot.checkpoint(0, [encode(lineCodec, { type: "clock", ltime: 20 })]);
  snapshot.append(0, encode(lineCodec, { type: "clock", ltime: 21 }));
  snapshot.flush();
  assert.equal(fs.readFileSync(file, "utf8"), "clock: 20\nclock: 21\n");
});

test("a restarted agent rejoins the members of its snapshot", async (t) => {
  const a = await run(t, "a");
  const snapshotPath = place(t);
  const b = await run(t, "b", { snapshotPath });
  await b.service.agent.join([a.address], false);
  await until("the snapshot contains the member", () => fs.readFileSync(snapshotPath, "utf8").includes("alive: a "));
  b.service.stop();
  const again = await run(t, "b", { snapshotPath, bind: { host: "127.0.0.1", port: b.addresses.gossip.port } });
  await until(
    "b knows a, before a's periodic reconnect or exchange",
    () => again.service.agent.members().length === 2,
    20_000,
  );
  // Close the snapshot before its directory is removed, which Windows would refuse otherwise.
  again.service.stop();
});
