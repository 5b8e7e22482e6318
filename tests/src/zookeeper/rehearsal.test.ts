/** `quorate zookeeper rehearse`, on the files of a real ZooKeeper server. */

import assert from "node:assert/strict";
import { readdirSync, statSync } from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { inProperties } from "@quorate/testkit/platform";

import { rehearseConversion } from "../../../apps/cli/dist/zookeeper/commands.js";
import { placeOf, readZooConfig, rehearse } from "../../../services/zookeeper/dist/index.js";
import { REAL_SERVERS, writeFiles } from "../../../services/zookeeper/dist/migration/files.fixture.js";

type Terminal = Parameters<typeof rehearseConversion>[3];

const SERVER = REAL_SERVERS["3.9 with Snappy and dataLogDir"]!;

/** @param dataDir - What `zoo.cfg` names. By default it is the directory with the files. */
function prepare(t: TestContext, dataDir?: string) {
  const directory = temporaryDirectory(t);
  const named = inProperties(dataDir ?? directory);
  const lines = [
    `dataDir=${named}`,
    `dataLogDir=${named}/logs`,
    "clientPort=1",
    "snapCount=9",
    "server.1=a:1:2",
    "server.2=b:1:2",
  ];
  writeFiles(directory, { ...SERVER.files, myid: "2", "zoo.cfg": lines.join("\n") });
  const file = path.join(directory, "zoo.cfg");
  const run = async (copy?: string, logDir?: string): Promise<string> => {
    let output = "";
    const print = (text: string): void => void (output += text);
    // The cast is safe because the command only calls `write` and `warn`.
    await rehearseConversion(file, copy, { D: [], ...(logDir && { logDir }) }, {
      write: print,
      warn: print,
    } as Terminal);
    return output;
  };
  return { directory, file, run };
}

test("a rehearsal prints the state and the warnings of a server, and changes none of its files", async (t) => {
  const { directory, run } = prepare(t);
  const listing = (): unknown =>
    ["", ...readdirSync(directory, { recursive: true, encoding: "utf8" })].map((name) => {
      return [name, statSync(path.join(directory, name)).mtimeMs];
    });
  const before = listing();
  const output = await run();
  assert.match(output, /snapCount: no effect.*files +snapshot\.\w+\.snappy, log\./s);
  assert.match(output, new RegExp(`last zxid +0x${SERVER.zxid.toString(16)}\nhash +[\\da-f]{32}\n`));
  assert.match(
    output,
    new RegExp(`nodes +${Object.keys(SERVER.nodes).length}, of which 1 are ephemeral\nsessions +1\n`),
  );
  assert.match(output, /Server 2 can be converted/);
  assert.deepEqual(listing(), before);
});

test("a rehearsal reads a copy in place of the directories in zoo.cfg, and needs both of them", async (t) => {
  const { directory, run } = prepare(t, "/elsewhere");
  assert.match(await run(directory, path.join(directory, "logs")), /Server 2 can be converted/);
  await assert.rejects(run(directory), /has a dataLogDir: name its copy with --log-dir/);
  await assert.rejects(run(undefined, directory), /--log-dir needs the copy of dataDir/);
});

test("a rehearsal fails if the converted server would reject writes", async (t) => {
  const config = readZooConfig(prepare(t).file);
  const withQuotas = (zookeeperBytes: number, zookeeperMemoryBytes: number) =>
    rehearse(config, placeOf(config, "quorate"), { zookeeperBytes, zookeeperMemoryBytes }, assert.fail);
  await assert.rejects(withQuotas(1000, 0), /set QUORATE_ZOOKEEPER_BYTES/);
  await assert.rejects(withQuotas(2 ** 30, 1000), /set QUORATE_ZOOKEEPER_MEMORY_BYTES/);
});
