/**
 * Runs random contracts on our state manager and interpreter loop, and on the unmodified library. The two must agree on
 * every transaction's gas and on every block's state root. Our side also runs blocks that it then abandons, as a
 * proposer does, because whatever they leave in a cache would make two nodes disagree.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { createBlock } from "@ethereumjs/block";
import { createTx, type TypedTransaction } from "@ethereumjs/tx";
import {
  Account,
  type Address,
  bytesToHex,
  createAddressFromBigInt,
  eoaCode7702SignAuthorization,
  hexToBytes,
  KECCAK256_RLP,
  toBytes,
} from "@ethereumjs/util";
import { createVM, runTx, type VM } from "@ethereumjs/vm";
import { Random } from "@quorate/kernel";

import { addresses, keys, rules } from "../execution-client.fixture.ts";
import { MemoryStore } from "../storage/memory-store.ts";
import { TrieNodes } from "../storage/trie-nodes.ts";
import { Machine } from "./machine.ts";

const SEEDS = Number(process.env["QUORATE_SEEDS"] ?? 2);
const CONTRACTS = [0xa1n, 0xa2n, 0xa3n, 0xa4n].map((each) => createAddressFromBigInt(each));
/** The account that delegates its code to one contract after another (EIP-7702). */
const DELEGATOR = 1;
const TARGETS = [...CONTRACTS, addresses[DELEGATOR]!, createAddressFromBigInt(0xeen)];
const block = createBlock({ header: { number: 1n, baseFeePerGas: 0n, gasLimit: 30_000_000n } }, { common: rules });

/** Returns a random program in hex digits. It creates further programs, nested up to `depth` deep. */
function programOf(random: Random, depth: number): string {
  const small = () => `600${random.below(3)}`;
  const target = () => `73${TARGETS[random.below(TARGETS.length)]!.toString().slice(2)}`;
  /** Stores the value on top of the stack in one of a few slots. */
  const keep = () => `${small()}55`;
  const create = () => {
    const code = depth === 0 ? "" : programOf(random, depth - 1);
    const bytes = code.match(/../g) ?? [];
    const stores = bytes.map((byte, at) => `60${byte}61${wordOf(at)}53`).join("");
    // CREATE2 with one of a few salts, and then a call of the new contract.
    return `${stores}5f5f5f5f5f${small()}61${wordOf(bytes.length)}5f${small()}f55af1${keep()}`;
  };
  const steps = [
    () => small() + keep(),
    () => `${small()}54600101${keep()}`,
    () => `${target()}${["31", "3b", "3f"][random.below(3)]}${keep()}`,
    () => `5f5f5f5f${small()}${target()}6201fffff1${keep()}`,
    () => `5f5f5f5f${target()}6201fffff4${keep()}`,
    create,
  ];
  const ends = [
    () => "00",
    () => "00",
    () => "5f5ffd",
    () => `${target()}ff`,
    // Return code that writes a slot and then destroys itself.
    () => "6560015f5533ff5f526006601af3",
  ];
  const body = Array.from({ length: 1 + random.below(4) }, () => {
    return steps[random.below(steps.length)]!();
  });
  return body.join("") + ends[random.below(ends.length)]!();
}

function wordOf(value: number): string {
  return value.toString(16).padStart(4, "0");
}

/** Returns random transactions that are valid one after another in the VM's state. */
async function transactionsOf(vm: VM, random: Random): Promise<readonly TypedTransaction[]> {
  const nonceOf = async (address: Address) => (await vm.stateManager.getAccount(address))!.nonce;
  const [first, delegator] = [await nonceOf(addresses[0]!), await nonceOf(addresses[DELEGATOR]!)];
  return [0n, 1n, 2n].map((i) => {
    const to = TARGETS[random.below(TARGETS.length)]!;
    const fields = { nonce: first + i, gasLimit: 50_000 + random.below(600_000), value: i };
    const options = { common: rules };
    const kind = random.below(4);
    if (kind > 1) return createTx({ ...fields, to }, options).sign(keys[0]!);
    if (kind === 1) {
      const data = hexToBytes(`0x${programOf(random, 1)}`);
      return createTx({ ...fields, gasLimit: 900_000, data }, options).sign(keys[0]!);
    }
    const address = CONTRACTS[random.below(CONTRACTS.length + 1)]?.bytes ?? new Uint8Array(20);
    const unsigned = [toBytes(7), address, delegator === 0n ? new Uint8Array() : toBytes(delegator)] as const;
    const authorizationList = [eoaCode7702SignAuthorization([...unsigned], keys[DELEGATOR]!)];
    return createTx({ ...fields, type: 4, to, authorizationList }, options).sign(keys[0]!);
  });
}

async function execute(vm: VM, transactions: readonly TypedTransaction[]) {
  const gas = [];
  for (const tx of transactions) gas.push((await runTx(vm, { tx, block })).totalGasSpent);
  return { gas, root: bytesToHex(await vm.stateManager.getStateRoot()) };
}

for (let seed = 1; seed <= SEEDS; seed++) {
  test(`random contracts use the library's gas and reach its state (seed ${seed})`, async () => {
    const random = new Random(seed);
    const nodes = new TrieNodes(new MemoryStore());
    const machine = new Machine({ rules, nodes, ancestorOf: async () => undefined });
    const library = await createVM({ common: rules });
    let stateRoot = KECCAK256_RLP;
    const run = <T>(work: (vm: VM) => Promise<T>) => machine.run({ hash: "0x", stateRoot }, work);
    for (let height = 0; height < 8; height++) {
      // Replace the contracts now and then, but keep their storage.
      const codes = height % 4 === 0 ? CONTRACTS.map(() => programOf(random, 1)) : [];
      const prepare = async ({ stateManager }: VM) => {
        for (const address of height === 0 ? [...addresses, ...CONTRACTS] : []) {
          await stateManager.putAccount(address, new Account(0n, 1000n));
        }
        for (const [i, code] of codes.entries()) {
          await stateManager.putCode(CONTRACTS[i]!, hexToBytes(`0x${code}`));
        }
      };
      await prepare(library);
      const abandoned = await transactionsOf(library, random);
      const chosen = await transactionsOf(library, random);
      const isSealed = random.below(2) === 0;
      await run(async (vm) => {
        await prepare(vm);
        for (const tx of abandoned) await runTx(vm, { tx, block });
        if (isSealed) await vm.stateManager.getStateRoot();
      });
      const own = await run((vm) => prepare(vm).then(() => execute(vm, chosen)));
      assert.deepEqual(own, await execute(library, chosen), `block ${height}`);
      stateRoot = hexToBytes(own.root);
    }
  });
}
