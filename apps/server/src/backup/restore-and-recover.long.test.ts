import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { EtcdStore } from "@quorate/etcd";
import { initialState, type OpenGroupState, writeMember } from "@quorate/host";
import { temporaryDirectory } from "@quorate/testkit/cleanup";

import { nodeSettings } from "../settings/node-settings.ts";
import { writeBackup } from "./backup.ts";
import { recover, restore } from "./restore-and-recover.ts";

const [ETCD, ETHEREUM] = [1, 30];

function emptyGroup(id: number, name: string): OpenGroupState {
  // The cast is safe because `initialState` takes its pieces from an open snapshot.
  return initialState(id, { name, machine: new EtcdStore() }, "raft") as OpenGroupState;
}

test("a restored and then recovered node keeps the access flags of the backup, and leaves out the services that no longer exist", async (t) => {
  const directory = temporaryDirectory(t);
  const [file, dataDir] = [path.join(directory, "backup"), path.join(directory, "n1")];
  const origin = { id: "1", created: "", release: "", node: "n1", clusterId: "", clusterToken: "" };
  const groups = [emptyGroup(ETCD, "etcd"), emptyGroup(21, "keyspace-stock")];
  const [services, accessFlags] = [["etcd", "transactions", "chubby", "serf"], ["--chubby-tokens-file"]];
  await fs.promises.writeFile(file, writeBackup({ ...origin, services, accessFlags }, groups));
  const founders = [{ name: "n1", host: "127.0.0.1", port: 0 }];
  const node = { name: "n1", dataDir };
  const settingsWith = (flags: object) => {
    const all = { ...node, chubbyTokensFile: "tokens", ...flags };
    return nodeSettings({ flags: all }).services;
  };
  const withoutTokens = () => settingsWith({ chubbyTokensFile: undefined });

  await restore({ keyspace: "etcd", ...node, file, founders, clusterToken: undefined });
  assert.deepEqual(settingsWith({}), ["etcd", "chubby"]);
  assert.throws(withoutTokens, /--chubby-tokens-file is missing/);

  await recover({ ...node, address: undefined }, () => true);
  assert.deepEqual(settingsWith({}), ["etcd", "chubby"]);
  assert.throws(withoutTokens, /--chubby-tokens-file is missing/);
});

test("recover leaves a directory with only an Ethereum chain as it is", async (t) => {
  const node = { name: "n1", dataDir: temporaryDirectory(t) };
  // Recovery does not decode the records of a process that is not a replicated group, so any content will do.
  await writeMember({ ...node, founders: ["n1"], clusterToken: "t", origin: { state: "first", replaces: [] } }, [
    emptyGroup(ETHEREUM, ""),
  ]);
  const before = fs.readdirSync(node.dataDir);
  await assert.rejects(
    recover({ ...node, address: undefined }, () => true),
    /only an Ethereum chain/,
  );
  assert.deepEqual(fs.readdirSync(node.dataDir), before);
});
