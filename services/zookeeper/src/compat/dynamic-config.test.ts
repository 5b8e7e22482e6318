import assert from "node:assert/strict";
import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { inProperties } from "@quorate/testkit/platform";

import { writeDynamicConfig } from "./dynamic-config.ts";
import { readZooConfig } from "./zoo-config.ts";

const STATIC = `# An ordinary file.
reconfigEnabled=true
dataDir=DIR
clientPort=2181
server.1=a:2888:3888
server.2=b:2888:3888
`;
const LINES = "server.2=b:2888:3888:participant;b:2182\nserver.3=[::1]:2888:3888:observer";

function configure(t: TestContext): string {
  const directory = mkdtempSync(path.join(tmpdir(), "quorate-dynamic-"));
  t.after(() => rmSync(directory, { recursive: true }));
  writeFileSync(path.join(directory, "myid"), "2");
  const file = path.join(directory, "zoo.cfg");
  writeFileSync(file, STATIC.replace("DIR", inProperties(directory)));
  return file;
}

test("a change of the members is written to a dynamic file, from which the next start reads them", async (t) => {
  const file = configure(t);
  const original = readFileSync(file, "utf8");
  await writeDynamicConfig(file, 2, `${LINES}\nversion=10000000a`);
  const dynamic = `${file}.dynamic.10000000a`;
  assert.equal(readFileSync(dynamic, "utf8"), LINES);
  assert.equal(readFileSync(`${file}.bak`, "utf8"), original);
  const kept = original.split("\n").slice(0, 3).join("\n");
  // The colon after a drive letter is escaped, too.
  const written = readFileSync(file, "utf8").replace("\\:", ":");
  assert.equal(written, `${kept}\n\ndynamicConfigFile=${inProperties(dynamic)}\n`);
  const { servers, client, notes } = readZooConfig(file);
  assert.deepEqual(
    servers.map(({ id, host, isObserver }) => [id, host, isObserver]),
    [
      [2, "b", false],
      [3, "::1", true],
    ],
  );
  assert.deepEqual([client, notes], [{ host: "b", port: 2182, encryption: "none" }, []]);

  await writeDynamicConfig(file, 2, "server.2=b:2888:3888:participant;2182\nversion=10000000b");
  assert.equal(readZooConfig(file).servers.length, 1);
  assert.equal(readFileSync(`${file}.bak`, "utf8"), original);
});

test("the other lines of zoo.cfg keep their escapes, and a key that only begins with clientPort stays", async (t) => {
  const file = configure(t);
  const others = "dataLogDir=log\\\\a\nclientPortListenBacklog=100\n";
  writeFileSync(file, others + readFileSync(file, "utf8"));
  await writeDynamicConfig(file, 2, `${LINES}\nversion=10000000a`);
  const written = readFileSync(file, "utf8");
  assert.match(written, /^dynamicConfigFile=/m);
  assert.equal(written.slice(0, others.length), others);
});

test("zoo.cfg stays readable only by its owner", async (t) => {
  const file = configure(t);
  chmodSync(file, 0o600);
  await writeDynamicConfig(file, 2, `${LINES}\nversion=10000000a`);
  // Windows has no permission bits.
  const checked = process.platform === "win32" ? [] : [file, `${file}.bak`];
  for (const written of checked) assert.equal(statSync(written).mode & 0o777, 0o600);
});

test("a server that is removed keeps the members that can add it again", async (t) => {
  const file = configure(t);
  await writeDynamicConfig(file, 2, "server.1=a:2888:3888:participant\nversion=10000000a");
  assert.equal(existsSync(`${file}.dynamic.10000000a`), false);
  assert.equal(readZooConfig(file).servers.length, 2);
});
