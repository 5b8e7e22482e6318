import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, test } from "node:test";

import { defaultsOf } from "@quorate/service/settings";
import { pad, toRlp } from "viem";

import { type EthereumSettings, settings } from "../settings.ts";
import { chainPlanOf, fixedSettings } from "./chain-plan.ts";

const directory = mkdtempSync(path.join(tmpdir(), "quorate-genesis-"));
after(() => rmSync(directory, { recursive: true }));

function given(file: object, flags: Partial<EthereumSettings> = {}): EthereumSettings {
  const genesisFile = path.join(directory, "genesis.json");
  writeFileSync(genesisFile, JSON.stringify(file));
  return { ...defaultsOf(settings), genesisFile, ...flags };
}

const planOf = (file: object, flags?: Partial<EthereumSettings>) => chainPlanOf(given(file, flags));
const VALIDATORS = [pad("0x94", { size: 20 }), pad("0xc0", { size: 20 }), pad("0x01", { size: 20 })];
const [ACCOUNT = "0x"] = VALIDATORS;

test("a QBFT file of Besu sets the chain's rules, timing, validators and accounts", () => {
  const qbft = { blockperiodseconds: 2, emptyBlockPeriodSeconds: 60, requesttimeoutseconds: 4, epochlength: 30_000 };
  const forks = { constantinoplefixblock: 0, londonBlock: 0, pragueTime: 0 };
  const extraData = toRlp([pad("0x"), VALIDATORS, [], "0x", []]);
  const account = { balance: "1000", nonce: "0x1", code: "0x00", storage: { "0x01": "0x02" }, comment: "ours" };
  const plan = planOf({
    config: { chainId: 1337, zeroBaseFee: true, contractSizeLimit: 2_147_483_647, qbft, ...forks },
    nonce: "0x0",
    timestamp: "0x10",
    gasLimit: "0x1fffffffffffff",
    difficulty: "0x1",
    number: "0x0",
    parentHash: pad("0x"),
    baseFeePerGas: null,
    extraData,
    alloc: { [ACCOUNT.slice(2)]: account },
  });
  const storage = { [pad("0x01")]: pad("0x02") };
  assert.deepEqual(plan, {
    kind: "bft",
    transitions: [],
    validators: VALIDATORS,
    rules: {
      chainId: 1337,
      hardfork: "prague",
      freeGas: true,
      codeSizeLimit: 2_147_483_647,
      transactionGasLimit: undefined,
    },
    timing: { blockPeriodSeconds: 2, emptyBlockPeriodSeconds: 60, requestTimeoutSeconds: 4, epochBlocks: 30_000 },
    genesis: {
      accounts: new Map([[ACCOUNT, { balance: 1000n, nonce: 1n, code: "0x00", storage }]]),
      timestamp: 16,
      gasLimit: 2n ** 53n - 1n,
      baseFeePerGas: undefined,
      header: { difficulty: 1n, extraData, nonce: "0x0000000000000000" },
    },
  });
});

test("a Clique file of go-ethereum founds a chain by proof of authority", () => {
  const extradata = `0x${"00".repeat(32)}${VALIDATORS.map((each) => each.slice(2)).join("")}${"00".repeat(65)}`;
  const file = { config: { berlinBlock: 0, clique: { period: 5, epoch: 100 } }, extradata };
  const { kind, validators, timing, rules } = planOf(file, { hardfork: "osaka" });
  assert.deepEqual([kind, validators, rules.hardfork], ["proof-of-authority", VALIDATORS, "osaka"]);
  assert.deepEqual([timing.blockPeriodSeconds, timing.epochBlocks], [5, 100]);
  assert.equal(timing.emptyBlockPeriodSeconds, 5, "an idle chain keeps the file's period");
  const slower = planOf(file, { hardfork: "prague", emptyBlockPeriod: 60 });
  assert.equal(slower.timing.emptyBlockPeriodSeconds, 60);
  assert.equal(planOf(file, { hardfork: "osaka", chain: "dev" }).kind, "dev");
});

test("the validators of extraData are found for every length of their list", () => {
  for (let count = 1; count <= 20; count++) {
    const validators = Array.from({ length: count }, (_, i) => pad(`0x${10 + i}`, { size: 20 }));
    const extraData = toRlp([pad("0x"), validators, "0x", "0x00000000", []]);
    assert.deepEqual(planOf({ config: { ibft2: {} }, extraData }).validators, validators);
  }
});

test("a key that cannot be honoured is refused by its name", () => {
  const cases: readonly (readonly [object, RegExp])[] = [
    [{ config: { chainID: 1, chainId: 2 } }, /config\.chainId appears twice/],
    [{ config: { londonBlock: 0 } }, /last hardfork is config\.londonBlock.*--hardfork prague.* gas$/],
    [{ config: { berlinBlock: 0 } }, /last hardfork is config\.berlinBlock.*--hardfork prague.*also pass --free-gas$/],
    [{ config: { berlinBlock: 0, zeroBaseFee: true } }, /last hardfork is config\.berlinBlock.* million gas$/],
    [
      { config: { osakaTime: 0, bpo1Time: 0, bpo2Time: 9, blobSchedule: { bpo1: { max: 15 } } } },
      /: config\.bpo1Time, config\.bpo2Time, config\.blobSchedule\.bpo1 must be removed: .* only the blob limits[^;]*$/,
    ],
    [{ config: { londonBlock: 5, osakaTime: 0 } }, /config\.londonBlock must be 0/],
    [{ config: { osakaTime: 9 }, timestamp: 8 }, /must begin with Prague/],
    [{ config: { pragueTime: 0, osakaTime: 9, clique: {} } }, /need --chain bft/],
    [{ config: { transitions: { qbft: [{ blockperiodseconds: 2 }] } } }, /qbft\[0\]\.block is missing/],
    [{ config: { transitions: { qbft: [{ block: 5 }, { block: 5 }] } } }, /qbft\[1\]\.block must be higher/],
    [{ config: { transitions: { qbft: [{ block: 5, validators: [] }] } } }, /must list one or more/],
    [{ config: { transitions: { qbft: [{ block: 5, blockreward: 1 }] } } }, /blockreward is not supported/],
    [{ config: { transitions: { qbft: [{ block: 5, gaslimit: 1 }] } } }, /gaslimit is 1, but must be from 21000/],
    [{ config: { transitions: { clique: [] } } }, /transitions\.clique is not supported/],
    [
      { config: { amsterdamTime: 0, isQuorum: true } },
      /config\.amsterdamTime must be removed.*config\.isQuorum is not/,
    ],
    [{ config: { ethash: {} } }, /config\.ethash .*proof-of-work/],
    [{ config: { clique: {}, qbft: {} } }, /config\.qbft is a second/],
    [{ config: { clique: { period: 0 } } }, /config\.clique\.period is 0/],
    [{ config: { qbft: { blockreward: "5" } } }, /config\.qbft\.blockreward must be 0/],
    [{ config: { qbft: { blockperiod: 1 } } }, /config\.qbft\.blockperiod is not supported/],
    [{ config: { qbft: { blockperiodseconds: 5, emptyblockperiodseconds: 2 } } }, /not be shorter/],
    [{ config: { qbft: {} }, extraData: `0x${"00".repeat(97)}` }, /extraData must be Besu's/],
    [{ config: { blobSchedule: { prague: { max: 12 } } } }, /blobSchedule\.prague\.max must be 9/],
    [{ config: { zeroBaseFee: true }, baseFeePerGas: 7 }, /must be 0 because gas is free/],
    [{ baseFeePerGas: "0x0" }, /at least 7.*zeroBaseFee/],
    [{ number: "0x5" }, /number must be 0/],
    [{ allocs: {} }, /allocs is not supported/],
    [{ alloc: { aa: {} } }, /alloc\.aa is not an address/],
    [{ alloc: { [ACCOUNT]: { balance: 1e21 } } }, /\.balance must be a whole number/],
    [{ alloc: { [ACCOUNT]: { wei: "1" } } }, /\.wei is not supported/],
    [{ alloc: { [ACCOUNT]: { storage: { slot: "0x1" } } } }, /storage\.slot is not a slot/],
  ];
  for (const [file, reason] of cases) assert.throws(() => planOf(file), reason);
});

test("a flag may repeat the genesis file, but not contradict it", () => {
  const extraData = toRlp([pad("0x"), VALIDATORS, [], "0x", []]);
  const config = { chainId: 1337, osakaTime: 0, zeroBaseFee: false, qbft: { blockperiodseconds: 2 } };
  const file = { config, extraData };
  planOf(file, { chainId: 1337, blockPeriod: 2, validators: VALIDATORS.toReversed() });
  const cases: readonly (readonly [Partial<EthereumSettings>, RegExp])[] = [
    [{ chainId: 31_337 }, /--chain-id is 31337, but .*config\.chainId says 1337/],
    [{ chain: "proof-of-authority" }, /--chain is/],
    [{ blockPeriod: 1 }, /--block-period is 1/],
    [{ freeGas: true }, /--free-gas is/],
    [{ hardfork: "prague" }, /--hardfork is/],
    [{ validators: [ACCOUNT] }, /--validators is/],
  ];
  for (const [flags, reason] of cases) assert.throws(() => planOf(file, flags), reason);
});

test("flags that would have no effect are refused", () => {
  assert.throws(() => planOf({}, { chain: "proof-of-work", emptyBlockPeriod: 2 }), /never stop/);
  assert.throws(() => planOf({}, { hardfork: "prague", transactionGasLimit: 50_000 }), /needs the hardfork osaka/);
});

test("only a development chain allows a transaction any amount of gas", () => {
  const transactionGasLimit = 2 ** 50;
  planOf({}, { chain: "dev", transactionGasLimit });
  assert.throws(() => planOf({}, { chain: "bft", transactionGasLimit }), /at most 300000000/);
});

test("the data directory keeps every parameter of the chain", () => {
  const usual = fixedSettings(given({}));
  const changes: readonly Partial<EthereumSettings>[] = [
    { chainId: 5 },
    { hardfork: "prague" },
    { freeGas: true },
    { codeSizeLimit: 50_000 },
    { transactionGasLimit: 50_000 },
    { blockGasLimit: 50_000 },
    { blockPeriod: 2 },
    { emptyBlockPeriod: 2 },
  ];
  for (const flags of changes) {
    const fixed = fixedSettings(given({}, flags));
    assert.equal(Object.keys(usual).filter((name) => usual[name] !== fixed[name]).length, 1);
    assert.deepEqual(Object.keys(fixed), Object.keys(usual));
  }
});

test("a consortium can add transitions and a later hardfork to its file without changing what is fixed", () => {
  const flags = { validators: VALIDATORS };
  const config = { pragueTime: 0, qbft: { blockperiodseconds: 5 } };
  const qbft = [
    { block: 10, blockperiodseconds: 2 },
    { block: 20, xemptyblockperiodseconds: 60, restart: "2027-03-01", gaslimit: "0x100000", requesttimeoutseconds: 9 },
    { block: 30, validators: [VALIDATORS[1], VALIDATORS[0]] },
  ];
  const later = { config: { ...config, osakaTime: 2_000_000_000, transitions: { qbft } } };
  const fixed = fixedSettings(given({ config }, flags));
  assert.equal(fixed["--hardfork"], "prague");
  assert.deepEqual(fixedSettings(given(later, flags)), fixed);
  const { rules, transitions } = planOf(later, flags);
  assert.deepEqual([rules.hardfork, rules.osakaTime], ["prague", 2_000_000_000]);
  const unchanged = { validators: undefined, restart: undefined, gasLimit: undefined, blockPeriodSeconds: 2 };
  const slower = { ...unchanged, emptyBlockPeriodSeconds: 60, requestTimeoutSeconds: 9 };
  assert.deepEqual(transitions, [
    { ...unchanged, block: 10, emptyBlockPeriodSeconds: 2, requestTimeoutSeconds: undefined },
    { ...slower, block: 20, restart: "2027-03-01", gasLimit: 0x100000 },
    { ...slower, block: 30, validators: VALIDATORS.slice(0, 2) },
  ]);
  const staked = (entries: readonly object[]) => {
    return planOf({ config: { transitions: { qbft: entries } } }, { ...flags, chain: "proof-of-stake" });
  };
  assert.equal(staked(qbft.slice(0, 2)).transitions.length, 2);
  assert.throws(() => staked(qbft), /cannot name validators/);
  const development = planOf(later, { chain: "dev" });
  assert.deepEqual([development.rules.hardfork, development.transitions], ["osaka", []]);
});

test("a genesis file may begin with a byte order mark, must be UTF-8, and its mistakes have a line", () => {
  const withContent = (content: string | Uint8Array): EthereumSettings => {
    const all = given({}, { chain: "bft" });
    writeFileSync(all.genesisFile, content);
    return all;
  };
  const text = '{\n  "config": { "chainId": 5 }\n}';
  const plain = fixedSettings(withContent(text));
  assert.equal(plain["--chain-id"], "5");
  assert.deepEqual(fixedSettings(withContent(`\uFEFF${text}`)), plain);
  assert.throws(() => chainPlanOf(withContent(Buffer.from(`\uFEFF${text}`, "utf16le"))), /is not UTF-8/);
  assert.throws(() => chainPlanOf(withContent(text.replace("5", "five"))), /in line 2/);
  assert.throws(() => chainPlanOf(withContent(text.replace("5", "5,"))), /line 2/);
});
