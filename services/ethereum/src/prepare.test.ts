/** Starts one of four validators, by default under proof of authority, whose peers never answer. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { isMarkedFounder, markFounder, Node } from "@quorate/host";
import { formatAddress } from "@quorate/net";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { ANY_PORT, rethrow } from "@quorate/testkit/service";
import { until } from "@quorate/testkit/wait";

import { ConsensusAdapter } from "./consensus/consensus-adapter.ts";
import { addressOf, derivedKey } from "./consensus/identity.ts";
import { Founding } from "./peers/founding.ts";
import { prepare } from "./prepare.ts";
import { ethereum } from "./service.ts";
import { type EthereumSettings, settings } from "./settings.ts";
import { Downloads } from "./sync/downloads.ts";

/** The keys in the order of their turns. The node has the second, so block 1 is its turn. */
const KEYS = ["a", "b", "c", "d"]
  .map((name) => derivedKey("test", name))
  .toSorted((a, b) => (addressOf(a) < addressOf(b) ? -1 : 1));
/** A starting node waits this long for a recent block, before it opens its JSON-RPC port without one. */
const CATCH_UP_MS = 10_000;

async function start(t: TestContext, isFounder: boolean, flags: Partial<EthereumSettings> = {}, earlierDir?: string) {
  const directory = temporaryDirectory(t);
  const [dataDir, validatorKeyFile] = [earlierDir ?? path.join(directory, "n1"), path.join(directory, "key")];
  fs.writeFileSync(validatorKeyFile, Buffer.from(KEYS[1]!).toString("hex"));
  const fallbacks = Object.fromEntries(Object.entries(settings).map(([name, { fallback }]) => [name, fallback]));
  const chosen = {
    chain: "proof-of-authority",
    validators: KEYS.map(addressOf),
    validatorKeyFile,
    fundPublicKeys: true,
    ...flags,
  };
  // The cast is safe because the table has a fallback for each setting.
  const all = { ...fallbacks, ...chosen } as unknown as EthereumSettings;
  const members = new Map([["n1", ANY_PORT]]);
  const node = new Node({ name: "n1", members, founders: ["n1"], listen: ANY_PORT, dataDir, onFatal: rethrow });
  const group = { id: ethereum.groupId, name: ethereum.name };
  const place = { node, group, dataDir, members: [], listenAt: () => ANY_PORT, tls: undefined };
  atEnd(t, () => node.stop({ graceMs: 1 }));
  const service = await prepare({ ...place, logger: node.logger, version: "test", fail: rethrow }, all);
  await node.start();
  if (isFounder) markFounder(dataDir, "all");
  // Each request of a download fails at once, instead of after its timeout.
  t.mock.method(Downloads.prototype, "ask", () => Promise.resolve(undefined));
  const now = performance.now.bind(performance);
  let skippedMs = 0;
  t.mock.method(performance, "now", () => now() + skippedMs);
  const beganMs = performance.now();
  const ports = service.listen();
  const listening = ports.then(() => performance.now() - beganMs);
  /** Lets time pass quickly until the node has opened its port, and returns how long it has waited. */
  const opened = (): Promise<number> => {
    const skipping = setInterval(() => (skippedMs += CATCH_UP_MS), 10);
    return listening.finally(() => clearInterval(skipping));
  };
  atEnd(t, () => service.close(0));
  atEnd(t, opened);
  /** Returns the status with which the node answers a web page. */
  const statusFor = async (origin: string): Promise<number> => {
    await opened();
    return (await fetch(`http://${formatAddress((await ports)["ethereum"]!)}`, { headers: { origin } })).status;
  };
  const stop = async (): Promise<void> => {
    await opened();
    await service.close(0);
    await node.stop({ graceMs: 1 });
    t.mock.restoreAll();
  };
  return { service, dataDir, opened, statusFor, stop };
}

test("a validator with a new disk abstains and reports a fault until its peers answer", async (t) => {
  const { service, opened } = await start(t, false);
  await opened();
  assert.match(service.stall!(), /has no state of the Ethereum chain yet/);
  const { height, ownPower, abstainingPower } = service.stats();
  assert.deepEqual([height, ownPower, abstainingPower], [0, 0, 1]);
});

test("a founder's own block shows neither that the chain is founded, nor that the node has caught up", async (t) => {
  const { service, dataDir, opened } = await start(t, true);
  await until("it has signed block 1", () => service.stats()["height"] === 1);
  const { mock } = t.mock.method(Founding.prototype, "poll");
  await until("it goes on announcing, or has stopped", () => mock.callCount() >= 2 || !isMarkedFounder(dataDir));
  assert.ok(isMarkedFounder(dataDir));
  assert.ok((await opened()) >= CATCH_UP_MS);
});

test("a node reports a lag of more than 30 s", async (t) => {
  const { service } = await start(t, true);
  await until("it has signed block 1", () => service.stats()["height"] === 1);
  const stalls = [30, 31].map((seconds) => {
    t.mock.method(ConsensusAdapter.prototype, "lagS", () => seconds, { times: 1 });
    return service.stall!();
  });
  assert.equal(stalls[0], "");
  assert.match(stalls[1]!, /is 31 s behind the Ethereum chain/);
});

function fileWith(t: TestContext, content: string | Uint8Array): string {
  const file = path.join(temporaryDirectory(t), "file");
  fs.writeFileSync(file, content);
  return file;
}

test("a development chain, which forgets its blocks, runs only on request, and answers every web page", async (t) => {
  const alone = { validators: [], validatorKeyFile: "" };
  await assert.rejects(start(t, false, { ...alone, chain: "" }), /ethereum needs --chain: pass --chain dev/);
  const { statusFor } = await start(t, false, { ...alone, chain: "dev" });
  assert.equal(await statusFor("https://app.example"), 200);
});

test("a new validator refuses a chain that funds keys which everybody knows", async (t) => {
  const funding = (address: string): Partial<EthereumSettings> => {
    const genesisFile = fileWith(t, JSON.stringify({ alloc: { [address]: { balance: "1" } } }));
    return { genesisFile, fundPublicKeys: false };
  };
  const refusal = /whose key everybody knows: .*--fund-public-keys/;
  await assert.rejects(start(t, true, { fundPublicKeys: false }), refusal);
  await assert.rejects(start(t, true, funding("0x70997970C51812dc3A010C7d01b50e0d17dc79C8")), refusal);
  const { service } = await start(t, true, funding(addressOf(KEYS[0]!)));
  await until("it has signed block 1", () => service.stats()["height"] === 1);
});

test("a stored chain may fund public keys only if it has begun", async (t) => {
  const keyless = await start(t, false, { validatorKeyFile: "", fundPublicKeys: false });
  await keyless.stop();
  await assert.rejects(start(t, true, { fundPublicKeys: false }, keyless.dataDir), /--fund-public-keys/);
  const founder = await start(t, true);
  await until("it has signed block 1", () => founder.service.stats()["height"] === 1);
  await founder.stop();
  const { service, opened } = await start(t, false, { fundPublicKeys: false }, founder.dataDir);
  await opened();
  assert.equal(service.stats()["height"], 1);
});

test("a new chain with validators answers only the web pages that its operator lists", async (t) => {
  assert.equal(await (await start(t, true)).statusFor("https://app.example"), 403);
  t.mock.restoreAll();
  const listed = await start(t, true, { ethereumOrigins: ["https://app.example"] });
  await until("it has signed block 1", () => listed.service.stats()["height"] === 1);
  assert.equal(await listed.statusFor("https://app.example"), 200);
});

test("a miner with an empty disk begins no chain until it is told that the chain is new", async (t) => {
  const { service, dataDir, opened } = await start(t, false, { chain: "proof-of-work" });
  await opened();
  assert.match(service.stall!(), /this miner has no block of the Ethereum chain yet/);
  const { height, hashesPerSecond, abstainingPower } = service.stats();
  assert.deepEqual([height, hashesPerSecond, abstainingPower], [0, undefined, 1]);
  markFounder(dataDir, "all");
  await until("it has mined a block", () => service.stats()["height"]! > 0);
});

test("key, password and permissions files may begin with a byte order mark, and must be UTF-8", async (t) => {
  const validatorKeyFile = fileWith(t, `\uFEFF${KEYS[1]!.toHex()}\r\n`);
  const permissionsAccountsConfigFile = fileWith(t, "\uFEFFaccounts-allowlist=[]");
  const wrong = fileWith(t, Buffer.from("# gr\u00FCn", "latin1"));
  for (const name of ["validatorKeyFile", "validatorPasswordFile", "permissionsAccountsConfigFile"]) {
    const flag = name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
    await assert.rejects(start(t, true, { [name]: wrong }), new RegExp(`--${flag}: .* is not UTF-8`));
  }
  const { service } = await start(t, true, { validatorKeyFile, permissionsAccountsConfigFile });
  await until("it has signed block 1", () => service.stats()["height"] === 1);
});
