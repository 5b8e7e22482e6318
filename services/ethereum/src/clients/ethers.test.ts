/**
 * Checks that the unmodified ethers library works with the node. It covers the actions that an application needs, using
 * a compiled token contract.
 */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { type Contract, ContractFactory, HDNodeWallet, JsonRpcProvider, Mnemonic, Wallet } from "ethers";

import { DEVELOPMENT_KEYS } from "../development/accounts.ts";
import { startNode } from "./node.fixture.ts";
import { TOKEN } from "./token.fixture.ts";

async function connect(t: TestContext) {
  const { url } = await startNode(t);
  // Turn off ethers' cache, which would repeat any response from the last 250 ms, such as an outdated nonce.
  const provider = new JsonRpcProvider(url, undefined, { pollingInterval: 50, cacheTimeout: -1 });
  t.after(() => provider.destroy());
  const [alice, bob] = DEVELOPMENT_KEYS.map((key) => new Wallet(key, provider)) as [Wallet, Wallet];
  return { url, provider, alice, bob };
}

async function deploy(owner: Wallet, supply: bigint) {
  const factory = new ContractFactory(TOKEN.abi, TOKEN.bytecode, owner);
  const token = await factory.deploy(supply);
  await token.waitForDeployment();
  return token as unknown as Contract & Readonly<Record<string, (...args: unknown[]) => Promise<unknown>>>;
}

test("the funded accounts are those of the usual mnemonic", () => {
  const phrase = `${"test ".repeat(11)}junk`;
  const mnemonic = Mnemonic.fromPhrase(phrase);
  const keys = DEVELOPMENT_KEYS.map((_key, i) => {
    return HDNodeWallet.fromMnemonic(mnemonic, `m/44'/60'/0'/0/${i}`).privateKey;
  });
  assert.deepEqual(DEVELOPMENT_KEYS, keys);
});

test("ether is transferred, with the fee market's type of transaction", async (t) => {
  const { provider, alice, bob } = await connect(t);
  const response = await alice.sendTransaction({ to: bob.address, value: 5n });
  const receipt = await response.wait();
  assert.equal(receipt?.status, 1);
  assert.equal((await provider.getTransaction(response.hash))?.type, 2);
  assert.equal(await provider.getBalance(bob.address), 10_000n * 10n ** 18n + 5n);
});

test("a token is deployed, read, written, and its events arrive", async (t) => {
  const { alice, bob, provider } = await connect(t);
  const token = await deploy(alice, 100n);
  const events: unknown[] = [];
  const arrived = new Promise<void>((resolve) => {
    void token.on("Transfer", (_from: string, to: string, value: bigint) => {
      events.push([to, value]);
      resolve();
    });
  });
  await token.getDeployedCode();
  const sent = (await token["transfer"]!(bob.address, 4n)) as { wait(): Promise<unknown> };
  await sent.wait();
  await arrived;
  assert.deepEqual(events, [[bob.address, 4n]]);
  assert.equal(await token["balanceOf"]!(bob.address), 4n);
  await token.removeAllListeners();
  // ethers uninstalls its filter in the background, so make one more round trip before the test ends.
  await provider.send("eth_chainId", []);
});

test("errors have the client's codes", async (t) => {
  const { alice, bob, provider } = await connect(t);
  const token = await deploy(alice, 1n);
  await assert.rejects(token["transfer"]!(bob.address, 2n), { code: "CALL_EXCEPTION", reason: "balance too low" });
  const fixed = { to: bob.address, gasLimit: 21_000n, gasPrice: 2_000_000_000n };
  const { chainId } = await provider.getNetwork();
  const raw = (tx: object) => alice.signTransaction({ ...fixed, chainId, ...tx });
  const broadcast = async (tx: object) => provider.broadcastTransaction(await raw(tx));
  await assert.rejects(broadcast({ nonce: 0, value: 1n }), { code: "NONCE_EXPIRED" });
  await assert.rejects(broadcast({ nonce: 1, value: 10n ** 24n }), { code: "INSUFFICIENT_FUNDS" });
  await assert.rejects(provider.send("eth_noSuchMethod", []), { code: "UNSUPPORTED_OPERATION" });
  await provider.send("evm_setAutomine", [false]);
  await broadcast({ nonce: 1, value: 1n });
  await assert.rejects(broadcast({ nonce: 1, value: 2n }), { code: "REPLACEMENT_UNDERPRICED" });
});

test("the pending block has a number", async (t) => {
  const { provider } = await connect(t);
  const pending = await provider.getBlock("pending");
  assert.equal(pending?.number, 1);
  assert.equal(pending.hash, null);
});

test("an authorization of EIP-7702 takes effect, since the base fee is never 0", async (t) => {
  const { alice, bob, provider } = await connect(t);
  await provider.send("hardhat_setNextBlockBaseFeePerGas", ["0x7"]);
  await provider.send("hardhat_mine", ["0x10"]);
  const latest = await provider.getBlock("latest");
  assert.equal(latest?.baseFeePerGas, 7n);
  const target = "0x00000000000000000000000000000000000000aa";
  const nonce = await bob.getNonce();
  const authorization = await bob.authorize({ address: target, nonce });
  const response = await alice.sendTransaction({ to: bob.address, type: 4, authorizationList: [authorization] });
  await response.wait();
  assert.equal(await provider.getCode(bob.address), `0xef0100${target.slice(2)}`);
});
