/**
 * State overrides: temporary changes to accounts that apply to one call, such as the code of a contract that is not
 * deployed yet.
 */

import { Account, type Address } from "@ethereumjs/util";
import type { VM } from "@ethereumjs/vm";

import { MessageRefused } from "./message.ts";

export interface AccountOverride {
  readonly address: Address;
  readonly balance?: bigint | undefined;
  readonly nonce?: bigint | undefined;
  readonly code?: Uint8Array | undefined;
  /** Replaces the account's whole storage. */
  readonly state?: readonly Slot[] | undefined;
  /** Replaces only the given storage slots. */
  readonly stateDiff?: readonly Slot[] | undefined;
  /** Moves the precompiled contract at this account's address to another address. */
  readonly movePrecompileTo?: Address | undefined;
}

export interface Slot {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** The tables of precompiled contracts that overrides have changed. */
const replaced = new WeakSet<VM["evm"]["precompiles"]>();

/** Remembers a VM's original precompiled contracts, so that they can be restored after overrides have replaced some. */
export class Precompiles {
  private readonly current: VM["evm"]["precompiles"];
  private readonly original: ReadonlyMap<string, unknown>;

  constructor({ evm }: VM) {
    this.current = evm.precompiles;
    this.original = new Map(this.current);
  }

  restore(): void {
    if (!replaced.delete(this.current)) return;
    this.current.clear();
    // The cast is safe because the values were copied from this same map.
    for (const [address, contract] of this.original) this.current.set(address, contract as never);
  }
}

/**
 * Applies state overrides to a VM.
 * @throws MessageRefused if an override moves a precompiled contract that does not exist.
 */
export async function applyOverrides(vm: VM, overrides: readonly AccountOverride[]): Promise<void> {
  const { stateManager } = vm;
  replacePrecompiles(vm, overrides);
  for (const { address, balance, nonce, code, state, stateDiff } of overrides) {
    // Skip an override that changes nothing, because writing the account would create it.
    if ([balance, nonce, code, state, stateDiff].every((each) => each === undefined)) continue;
    const account = (await stateManager.getAccount(address)) ?? new Account();
    if (balance !== undefined) account.balance = balance;
    if (nonce !== undefined) account.nonce = nonce;
    await stateManager.putAccount(address, account);
    if (code !== undefined) await stateManager.putCode(address, code);
    if (state !== undefined) await stateManager.clearStorage(address);
    for (const { key, value } of state ?? stateDiff ?? []) {
      await stateManager.putStorage(address, key, value);
    }
  }
}

/**
 * Moves precompiled contracts as the overrides ask. An overridden address stops being a precompile, so that the
 * account's own code runs there.
 */
function replacePrecompiles({ evm }: VM, overrides: readonly AccountOverride[]): void {
  const { precompiles } = evm;
  if (overrides.length > 0) replaced.add(precompiles);
  const moved = overrides.flatMap(({ address, movePrecompileTo }) => {
    if (movePrecompileTo === undefined) return [];
    const contract = precompiles.get(keyOf(address));
    if (contract !== undefined) return [{ to: keyOf(movePrecompileTo), contract }];
    throw new MessageRefused(`account ${address.toString()} is not a precompile`);
  });
  for (const { address } of overrides) {
    // Set the entry to undefined instead of deleting it. The EVM charges less gas for accessing any address that is a
    // key of this map, and an override must not change that price.
    if (precompiles.has(keyOf(address))) precompiles.set(keyOf(address), undefined as never);
  }
  for (const { to, contract } of moved) precompiles.set(to, contract);
}

function keyOf(address: Address): string {
  return address.toString().slice(2);
}
