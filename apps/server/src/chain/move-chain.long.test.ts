import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { chainDirectory, ethereum, holdsChain } from "@quorate/ethereum/service";
import { DataDirectory } from "@quorate/storage";
import { temporaryDirectory } from "@quorate/testkit/cleanup";

import { readSavedCluster, saveCluster } from "../members/saved-cluster.ts";
import { nodeSettings } from "../settings/node-settings.ts";
import { moveLocalChain } from "./local-move.ts";
import { moveChain } from "./move-chain.ts";

const CHAIN = { services: "ethereum", chain: "bft", validators: `0x${"a".repeat(40)}` };
const LOG = { onDurable: () => {}, onFailure: assert.ifError };
const ETCD = 2;

/** Returns a folder whose `n1` is a member of a cluster with a chain. The upgrade tests use a release's real ones. */
async function folderWithMember(t: TestContext): Promise<string> {
  const folder = temporaryDirectory(t);
  const dataDir = path.join(folder, "n1");
  const directory = await DataDirectory.open({ path: dataDir, clusterToken: "t", nodeId: "n1" });
  const log = await directory.openWal(LOG, () => {});
  log.append(ETCD, Buffer.from("key"));
  log.append(ethereum.groupId, Buffer.from("vote"));
  await directory.close();
  fs.mkdirSync(chainDirectory(dataDir));
  const members = ["n1", "n2"].map((name, at) => ({ name, host: "127.0.0.1", port: 7501 + 20 * at }));
  const services = ["etcd", "ethereum"];
  saveCluster(dataDir, { clusterToken: "t", founders: ["n1", "n2"], members, services, consensus: new Map() });
  return folder;
}

async function recordsIn(dataDir: string): Promise<readonly string[]> {
  const records: string[] = [];
  const directory = await DataDirectory.openExisting({ path: dataDir });
  await directory.openWal(LOG, (_group, record) => void records.push(Buffer.from(record).toString()));
  await directory.close();
  return records;
}

function start(dataDir: string, flags: object): void {
  nodeSettings({ flags: { name: "n1", dataDir, ...flags } });
}

test("a move that is interrupted at any step leaves no node that could sign, and the next one completes it", async (t) => {
  for (let steps = 0, isInterrupted = true; isInterrupted; steps++) {
    const folder = await folderWithMember(t);
    const [from, to] = [path.join(folder, "n1"), path.join(folder, "chain", "n1")];
    const rename = t.mock.fn(fs.renameSync);
    rename.mock.mockImplementationOnce(() => assert.fail("killed"), steps);
    const failure = await moveChain(from, to, rename).then(() => "", String);
    isInterrupted = failure !== "";
    if (isInterrupted) {
      assert.match(failure, /killed/);
      assert.throws(() => start(to, CHAIN), /quorate chain move has not finished/);
      assert.throws(() => start(from, CHAIN), /quorate chain move|was moved to/);
    }
    // `quorate up` completes a move too.
    const local = { from: folder, to: path.dirname(to), names: ["n1", "n2"], sources: { flags: {} } };
    await (steps % 2 === 0 ? moveChain(from, to) : moveLocalChain(local));
    start(to, CHAIN);
    start(from, {});
    assert.ok(holdsChain(to));
    assert.deepEqual([await recordsIn(from), await recordsIn(to)], [["key", "vote"], ["vote"]]);
    assert.deepEqual(readSavedCluster(from)?.services, ["etcd"]);
  }
});

test("a chain moves only once, only into a new directory, and not while its node runs", async (t) => {
  const folder = await folderWithMember(t);
  const [from, to] = [path.join(folder, "n1"), path.join(folder, "new")];
  await assert.rejects(moveChain(from, folder), /contains "n1": choose a new directory/);
  await assert.rejects(moveChain(from, path.join(from, "inner")), /must be outside/);
  const running = await DataDirectory.openExisting({ path: from });
  await assert.rejects(moveChain(from, to), { code: "locked" });
  await running.close();
  await moveChain(from, to);
  await assert.rejects(moveChain(from, path.join(folder, "second")), /already moved to/);
  assert.throws(() => start(from, { services: "ethereum" }), /was moved to/);
});

test("no other service and no development chain starts in the directory of a chain", async (t) => {
  const folder = await folderWithMember(t);
  const [from, to] = [path.join(folder, "n1"), path.join(folder, "new")];
  const others = [{ services: "etcd" }, { services: "ethereum" }, { ...CHAIN, chain: "dev" }];
  for (const flags of [...others, CHAIN]) assert.throws(() => start(from, flags), /belongs to a cluster .* chain move/);
  await moveChain(from, to);
  for (const flags of others) assert.throws(() => start(to, flags), /which this node would not serve/);
});

test("quorate up moves nothing over a chain that the last release has founded beside the old one", async (t) => {
  const from = await folderWithMember(t);
  const to = path.join(from, "chain");
  fs.mkdirSync(chainDirectory(path.join(to, "n1")), { recursive: true });
  assert.match(await moveLocalChain({ from, to, names: ["n1", "n2"], sources: { flags: {} } }), /has an earlier one/);
  assert.ok(holdsChain(path.join(from, "n1")));
});
