/**
 * The interface to Staking.sol, the contract that holds the validators' stakes. It is part of the genesis state of
 * every proof-of-stake chain. Nodes read its storage directly, and learn of changes from its events.
 */

import type { Validator } from "@quorate/blockchain";
import {
  type Address,
  bigIntToBytes,
  bytesToBigInt,
  bytesToHex,
  concatBytes,
  createAddressFromString,
  hexToBytes,
  setLengthLeft,
} from "@ethereumjs/util";

import type { ExecutedBlock } from "../chain/executed-block.ts";
import type { Genesis, GenesisAccount } from "../execution/genesis-state.ts";
import { keccak256 } from "../execution/hashing.ts";
import type { StateView } from "../execution/state-view.ts";
import type { Hex } from "../execution/transactions.ts";

/** The staking contract's address. Its last bytes spell "stake" in ASCII. */
const STAKING_CONTRACT: Hex = "0x0000000000000000000000000000007374616b65";
const ADDRESS = createAddressFromString(STAKING_CONTRACT);

/** Each initial validator's stake in whole ether, and so its voting power. */
export const FOUNDERS_POWER = 100_000;
const ETHER = 10n ** 18n;
/** The balance that an initial validator gets besides its stake, to pay transaction fees. */
const FOUNDERS_BALANCE = 10n * ETHER;

/** The storage slots of the contract's variables, in their order of declaration. */
const HOLDERS = 0n;
const STAKES = 1n;
const RELEASES = 2n;
const INDICES = 3n;
/** Anybody with the ether can hold a stake, so a listing stops after this many holders. */
const LISTED = 100;

export type StakeChange = "deposit" | "exit" | "withdraw";

/** The selectors of the contract's functions that change a stake. None takes parameters. */
const CHANGES: Readonly<Record<StakeChange, Hex>> = {
  deposit: "0xd0e30db0",
  exit: "0xe9fad8ee",
  withdraw: "0x3ccfd60b",
};
/** The selector of `slash(address)`. */
const SLASH: Hex = "0xc96be4cb";

interface StakingCall {
  readonly to: Address;
  readonly data: Uint8Array;
}

export interface Stake {
  readonly address: Hex;
  /** The staked amount in wei. */
  readonly amount: bigint;
  /**
   * For a validator that has exited, the Unix time in seconds from which it can withdraw its stake. It is 0 for other
   * validators.
   */
  readonly releasedAt: bigint;
}

/** Adds the staking contract to a genesis state, with a stake for each initial validator. */
export function withStakes(genesis: Genesis, founders: readonly string[]): Genesis {
  const amount = BigInt(FOUNDERS_POWER) * ETHER;
  const all = [...new Set(founders)];
  const slots = new Map([[HOLDERS, BigInt(all.length)]]);
  for (const [i, founder] of all.entries()) {
    slots.set(holderSlot(i), BigInt(founder));
    if (i > 0) slots.set(entrySlot(INDICES, founder), BigInt(i));
    slots.set(entrySlot(STAKES, founder), amount);
  }
  const contract: GenesisAccount = {
    balance: BigInt(all.length) * amount,
    nonce: 1n,
    code: CODE,
    storage: Object.fromEntries(
      Array.from(slots, ([slot, value]) => [bytesToHex(word(slot)), bytesToHex(word(value))]),
    ),
  };
  const accounts = new Map([
    ...all.map((founder) => [founder, { balance: FOUNDERS_BALANCE }] as const),
    ...genesis.accounts,
    [STAKING_CONTRACT, contract] as const,
  ]);
  return { ...genesis, accounts };
}

/** Reads the first hundred stakes, including those of accounts that have no voting power. */
export async function stakesIn(state: StateView): Promise<readonly Stake[]> {
  const count = Math.min(LISTED, Number(await read(state, HOLDERS)));
  const stakes = Array.from({ length: count }, async (_, i) => {
    return stakeIn(state, bytesToHex(word(await read(state, holderSlot(i))).subarray(12)));
  });
  return Promise.all(stakes);
}

/** The stake of one account, which may be 0. */
export async function stakeIn(state: StateView, address: Hex): Promise<Stake> {
  return {
    address,
    amount: await read(state, entrySlot(STAKES, address)),
    releasedAt: await read(state, entrySlot(RELEASES, address)),
  };
}

/** Returns the new voting power of each validator whose power a block's transactions have changed. */
export function powersIn({ receipts }: ExecutedBlock): readonly Validator[] {
  const powers = new Map<string, number>();
  for (const [address, topics, data] of receipts.flatMap(({ logs }) => logs)) {
    // Any log from this contract is its only event, `Power(address indexed validator, uint256 power)`.
    if (Buffer.compare(address, ADDRESS.bytes) !== 0) continue;
    powers.set(bytesToHex(topics[1]!.subarray(12)), Number(bytesToBigInt(data)));
  }
  return Array.from(powers, ([address, power]) => ({ address, power }));
}

/** The call by which a validator changes its own stake. */
export function changing(change: StakeChange): StakingCall {
  return { to: ADDRESS, data: hexToBytes(CHANGES[change]) };
}

/** The call by which the system burns the stake of a validator. */
export function slashing(validator: string): StakingCall {
  return { to: ADDRESS, data: concatBytes(hexToBytes(SLASH), word(BigInt(validator))) };
}

async function read(state: StateView, slot: bigint): Promise<bigint> {
  return bytesToBigInt(await state.storage(ADDRESS, word(slot)));
}

function holderSlot(index: number): bigint {
  return bytesToBigInt(keccak256(word(HOLDERS))) + BigInt(index);
}

/** Returns the storage slot of an address's entry in a Solidity mapping. */
function entrySlot(mapping: bigint, address: string): bigint {
  return bytesToBigInt(keccak256(concatBytes(word(BigInt(address)), word(mapping))));
}

function word(value: bigint): Uint8Array {
  return setLengthLeft(bigIntToBytes(value), 32);
}

/** Staking.sol, compiled by solc 0.8.39 for Cancun with the optimizer and without metadata. */
const CODE: Hex =
  "0x60806040526004361061006e575f3560e01c8063426233601161004c57806342623360146100fd578063c96be4cb14610128578063d0e30db014610147578063e9fad8ee1461014f575f5ffd5b80632a11ced0146100725780633b910b9d146100ae5780633ccfd60b146100e7575b5f5ffd5b34801561007d575f5ffd5b5061009161008c366004610750565b610163565b6040516001600160a01b0390911681526020015b60405180910390f35b3480156100b9575f5ffd5b506100d96100c8366004610767565b60026020525f908152604090205481565b6040519081526020016100a5565b3480156100f2575f5ffd5b506100fb61018a565b005b348015610108575f5ffd5b506100d9610117366004610767565b60016020525f908152604090205481565b348015610133575f5ffd5b506100fb610142366004610767565b610306565b6100fb6103a9565b34801561015a575f5ffd5b506100fb61059e565b5f8181548110610171575f80fd5b5f918252602090912001546001600160a01b0316905081565b335f9081526001602090815260408083205460029092529091205481158015906101b357508015155b6102045760405162461bcd60e51b815260206004820152601d60248201527f746869732076616c696461746f7220686173206e6f742065786974656400000060448201526064015b60405180910390fd5b804210156102545760405162461bcd60e51b815260206004820152601960248201527f746865207374616b65206973207374696c6c206c6f636b65640000000000000060448201526064016101fb565b61025d33610666565b335f818152600260205260408082208290555190919084908381818185875af1925050503d805f81146102ab576040519150601f19603f3d011682016040523d82523d5f602084013e6102b0565b606091505b50509050806103015760405162461bcd60e51b815260206004820181905260248201527f7468652073656e64657220646f6573206e6f742061636365707420657468657260448201526064016101fb565b505050565b336002600160a01b03146103725760405162461bcd60e51b815260206004820152602d60248201527f6f6e6c792065766964656e636520696e206120626c6f636b2070756e6973686560448201526c399030903b30b634b230ba37b960991b60648201526084016101fb565b6001600160a01b0381165f9081526002602090815260408083205f1990556001909152902054156103a6576103a681610666565b50565b335f90815260026020526040902054156104175760405162461bcd60e51b815260206004820152602960248201527f746869732076616c696461746f722068617320657869746564206f7220776173604482015268081c1d5b9a5cda195960ba1b60648201526084016101fb565b335f90815260016020526040812054900361047c575f8054338083526003602052604083208290556001820183559180527f290decd9548b62a8d60345a988386fc84ba6bc95484008f6362f93160ef3e5630180546001600160a01b03191690911790555b335f908152600160205260408120546104969034906107a8565b9050683635c9adc5dea000008110156104f15760405162461bcd60e51b815260206004820152601f60248201527f61207374616b6520686173206174206c6561737420313030302065746865720060448201526064016101fb565b6c0c9f2c9cd04674edea400000008111156105465760405162461bcd60e51b81526020600482015260156024820152740e8d0ca40e6e8c2d6ca40d2e640e8dede40d0d2ced605b1b60448201526064016101fb565b335f8181526001602052604090208290557fc9d266e844ecba74abf9e527fe9e8152370b5ef851f5ca39fbe7632ebdb44c1961058a670de0b6b3a7640000846107c1565b60405190815260200160405180910390a250565b335f90815260016020526040902054158015906105c75750335f90815260026020526040902054155b61060a5760405162461bcd60e51b81526020600482015260146024820152733a3434b99034b9903737903b30b634b230ba37b960611b60448201526064016101fb565b610617620189c0426107a8565b335f8181526002602052604080822093909355915190917fc9d266e844ecba74abf9e527fe9e8152370b5ef851f5ca39fbe7632ebdb44c199161065c91815260200190565b60405180910390a2565b6001600160a01b0381165f90815260016020819052604082208290558154829161068f916107e0565b8154811061069f5761069f6107f3565b5f9182526020808320909101546001600160a01b03858116845260039092526040832054835492909116935083929181106106dc576106dc6107f3565b5f91825260208083209190910180546001600160a01b0319166001600160a01b03948516179055848316825260039052604080822054928416825281209190915580548061072c5761072c610807565b5f8281526020902081015f1990810180546001600160a01b03191690550190555050565b5f60208284031215610760575f5ffd5b5035919050565b5f60208284031215610777575f5ffd5b81356001600160a01b038116811461078d575f5ffd5b9392505050565b634e487b7160e01b5f52601160045260245ffd5b808201808211156107bb576107bb610794565b92915050565b5f826107db57634e487b7160e01b5f52601260045260245ffd5b500490565b818103818111156107bb576107bb610794565b634e487b7160e01b5f52603260045260245ffd5b634e487b7160e01b5f52603160045260245ffd";
