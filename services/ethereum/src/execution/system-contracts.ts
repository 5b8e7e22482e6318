/**
 * The system operations that a block performs besides its transactions. Each works through its own contract, and is
 * skipped if that contract is not deployed.
 *
 * - Before the transactions, the block stores its parent's hash (EIP-2935) and the parent's beacon chain root
 *   (EIP-4788). Under proof of stake, it also burns the stakes of validators that have voted twice.
 * - After the transactions, it collects the requests to the consensus layer (EIP-7002, EIP-7251).
 */

import { type BlockHeader, genRequestsRoot } from "@ethereumjs/block";
import { type Address, bigIntToBytes, CLRequest, CLRequestType, createAddressFromString } from "@ethereumjs/util";
import type { VM } from "@ethereumjs/vm";
import { sha256 } from "@noble/hashes/sha2.js";

import { slashing } from "../staking/contract.ts";

export const HISTORY_CONTRACT = "0x0000f90827f1c53a10cb7a02335b175320002935";
export const BEACON_ROOTS_CONTRACT = "0x000f3df6d732807ef1319fb7b8bb8522d0beac02";

const HISTORY = createAddressFromString(HISTORY_CONTRACT);
const BEACON_ROOTS = createAddressFromString(BEACON_ROOTS_CONTRACT);
const SYSTEM = createAddressFromString("0xfffffffffffffffffffffffffffffffffffffffe");
const HISTORY_LENGTH = 8191n;
const SYSTEM_CALL_GAS = 30_000_000n;
/** The contracts that queue requests to the consensus layer, ordered by request type. */
const REQUESTS = [
  { type: CLRequestType.Withdrawal, address: createAddressFromString("0x00000961ef480eb55e80d19ad83579a64c007002") },
  { type: CLRequestType.Consolidation, address: createAddressFromString("0x0000bbddc7ce488642fb579f8b00f3a590007251") },
] as const;

export interface StartWrite {
  readonly address: Address;
  readonly slot: bigint;
  readonly value: Uint8Array;
}

/**
 * Lists the storage writes that a block makes before its first transaction. The caller skips those whose contract does
 * not exist.
 */
export function startWrites(header: BlockHeader): readonly StartWrite[] {
  const { timestamp, number, parentHash, parentBeaconBlockRoot: root, common } = header;
  const writes: StartWrite[] = [];
  // Blocks of earlier hardforks make neither of these writes.
  if (root !== undefined) {
    const slot = timestamp % HISTORY_LENGTH;
    writes.push({ address: BEACON_ROOTS, slot, value: bigIntToBytes(timestamp) });
    writes.push({ address: BEACON_ROOTS, slot: slot + HISTORY_LENGTH, value: root });
  }
  if (common.isActivatedEIP(2935)) {
    writes.push({ address: HISTORY, slot: (number - 1n) % HISTORY_LENGTH, value: parentHash });
  }
  return writes;
}

/**
 * Makes the system writes that precede a block's first transaction.
 * @param offenders - The validators to slash, because the block proves that they voted twice.
 */
export async function beginBlock(vm: VM, header: BlockHeader, offenders: readonly string[]): Promise<void> {
  const { stateManager } = vm;
  for (const { address, slot, value } of startWrites(header)) {
    if ((await stateManager.getCodeSize(address)) === 0) continue;
    await stateManager.putStorage(address, slotKey(slot), value);
  }
  for (const offender of offenders) await callAsSystem(vm, slashing(offender));
  // Forget which addresses the slashing calls have accessed, so that the first transaction pays the full (cold) price
  // for each.
  if (offenders.length > 0) await vm.evm.journal.cleanup();
}

/** Collects the consensus layer requests after the last transaction, and returns their hash for the header. */
export async function endBlock(vm: VM): Promise<Uint8Array> {
  const requests: CLRequest<CLRequestType>[] = [];
  for (const { type, address } of REQUESTS) {
    if ((await vm.stateManager.getCodeSize(address)) === 0) continue;
    requests.push(new CLRequest(type, await callAsSystem(vm, { to: address })));
  }
  return genRequestsRoot(requests, sha256);
}

/**
 * Calls a contract from the system address, and returns its output. The system address's own account is left unchanged.
 */
async function callAsSystem(
  { evm, stateManager }: VM,
  call: { readonly to: Address; readonly data?: Uint8Array },
): Promise<Uint8Array> {
  const account = await stateManager.getAccount(SYSTEM);
  const { execResult } = await evm.runCall({ ...call, caller: SYSTEM, gasLimit: SYSTEM_CALL_GAS });
  if (account === undefined) await stateManager.deleteAccount(SYSTEM);
  else await stateManager.putAccount(SYSTEM, account);
  // Forget the slots' original values, as EthereumJS does after each transaction. Otherwise the next transaction's
  // SSTOREs would be priced as if that transaction had made this system call's writes.
  stateManager.originalStorageCache.clear();
  return execResult.returnValue;
}

export function slotKey(slot: bigint): Uint8Array {
  const key = new Uint8Array(32);
  const bytes = bigIntToBytes(slot);
  key.set(bytes, key.length - bytes.length);
  return key;
}
