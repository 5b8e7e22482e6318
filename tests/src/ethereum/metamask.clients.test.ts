/**
 * Runs MetaMask's wallet controllers (`tests/metamask`) in a web page that calls the nodes across origins. The chain
 * has four validators, and one of them is killed.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";
import { fileURLToPath } from "node:url";

import { DEVELOPMENT_KEYS } from "@quorate/ethereum";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { chainBy } from "@quorate/testkit/chain";
import { withCluster } from "@quorate/testkit/cluster";
import { CHROMIUM, peerFile } from "@quorate/testkit/peers/installed";
import { DEADLINE_MS, until } from "@quorate/testkit/wait";
import { chromium, type Page } from "playwright-core";
import { parseEther, toHex } from "viem";

import { servePage } from "../web/served-page.ts";
import { RECIPIENT } from "./client-sessions.ts";
import { ObservedChain } from "./observed-chain.ts";

const PROJECT = fileURLToPath(new URL("../../metamask", import.meta.url));
/** Node modules to leave out of the browser bundle. A dependency imports them, but only uses them under Node. */
const EXTERNAL = ["http", "https", "url", "zlib"];

/**
 * How the wallet lists a confirmed transfer. A gas limit of 21,000 (0x5208) shows that gas estimation worked, because
 * the wallet would otherwise use a much higher one.
 */
const CONFIRMED = { status: "confirmed", type: "0x2", gas: "0x5208" };
/** The deadline is long because the wallet polls for a new block only every 20 s. */
const PATIENCE_MS = 4 * DEADLINE_MS;

async function openWallet(t: TestContext): Promise<Page> {
  // Bundle the wallet in a directory with its own packages, because the workspaces have different versions of them.
  const directory = temporaryDirectory(t);
  fs.cpSync(PROJECT, directory, { recursive: true, filter: (file) => !file.endsWith("node_modules") });
  fs.symlinkSync(peerFile("metamask", "node_modules"), path.join(directory, "node_modules"));
  const html = '<!doctype html><script src="/page.js"></script>';
  const options = { globalName: "wallet", external: EXTERNAL };
  const url = await servePage(t, path.join(directory, "wallet.js"), html, options);
  // Block all other hosts. The controllers also call MetaMask's own servers, and carry on when they get no answer.
  const args = ["--no-sandbox", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.*"];
  const browser = await chromium.launch({ executablePath: CHROMIUM, args });
  atEnd(t, () => browser.close());
  const page = await browser.newPage();
  await page.goto(url);
  return page;
}

test(
  "MetaMask's controllers add the network, and send transfers while a validator is down",
  { timeout: 10 * DEADLINE_MS },
  async (t) => {
    const page = await openWallet(t);
    const call = (name: string, ...args: readonly string[]): Promise<unknown> =>
      page.evaluate(`wallet.${name}(...${JSON.stringify(args)})`);
    const names = ["n1", "n2", "n3", "n4"] as const;
    // The test counts blocks while a node is down, so the chain must grow without transactions too.
    const flags = ["--empty-block-period", "1", "--ethereum-origins", "*"];
    await withCluster(chainBy("proof-of-stake", { names, flags }), async (cluster) => {
      const chain = new ObservedChain(cluster);
      const network = await call("addNetwork", chain.url("n1"));
      assert.deepEqual(network, { chainId: "0x7a69", status: "available", EIPS: { 1559: true } });
      const account = (await call("importAccount", DEVELOPMENT_KEYS[0]!)) as string;
      assert.equal(await call("balanceOf", account), toHex(parseEther("10000")));
      await chain.kill("n2", async () => {
        await call("send", account, RECIPIENT, toHex(parseEther("1")));
        await call("send", account, RECIPIENT, toHex(parseEther("2")));
        const both = [
          { ...CONFIRMED, nonce: "0x0" },
          { ...CONFIRMED, nonce: "0x1" },
        ];
        const isShown = async (): Promise<boolean> => {
          assert.deepEqual(await call("activity"), both);
          return (await call("balanceOf", RECIPIENT)) === toHex(parseEther("3"));
        };
        await until("the wallet shows the transfers and the balance", isShown, PATIENCE_MS);
      });
    });
  },
);
