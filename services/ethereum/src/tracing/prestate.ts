/**
 * Implements the `prestateTracer`, which reports the accounts that a transaction touches as they were before it, or
 * else what it changed in them. The EVM reads each account and slot before writing it, so the first read gives the
 * earlier value.
 */

import { type Address, bytesToBigInt, bytesToHex, hexToBytes } from "@ethereumjs/util";
import type { VM } from "@ethereumjs/vm";

import type { Hex } from "../execution/transactions.ts";
import { hex, word } from "../rpc/format.ts";
import type { Tracer } from "./tracer.ts";

export interface PrestateOptions {
  /** Makes the trace return `pre` and `post` states, with only the accounts and slots that changed. */
  readonly diffMode?: boolean | undefined;
  readonly disableCode?: boolean | undefined;
  readonly disableStorage?: boolean | undefined;
}

interface Values {
  readonly balance: bigint;
  readonly nonce: bigint;
  readonly code: Hex;
}

type Slots = Map<Hex, bigint>;

interface Used {
  readonly address: Address;
  values: Values;
  readonly slots: Slots;
}

type Reader = Pick<VM["stateManager"], "getAccount" | "getCode" | "getStorage">;

const EMPTY: Values = { balance: 0n, nonce: 0n, code: "0x" };

export function tracePrestate({ stateManager: state }: VM, options: PrestateOptions): Tracer {
  const reader: Reader = {
    getAccount: state.getAccount.bind(state),
    getCode: state.getCode.bind(state),
    getStorage: state.getStorage.bind(state),
  };
  const used = new Map<Hex, Used>();
  const use = async (address: Address): Promise<Used> => {
    const known = used.get(address.toString());
    if (known !== undefined) return known;
    const account: Used = { address, values: EMPTY, slots: new Map() };
    // Register the account before reading it, because reading its code calls this function again.
    used.set(address.toString(), account);
    account.values = await valuesOf(reader, address);
    return account;
  };
  state.getAccount = (address) => use(address).then(() => reader.getAccount(address));
  state.getCode = (address) => use(address).then(() => reader.getCode(address));
  state.getStorage = async (address, key) => {
    const { slots } = await use(address);
    const value = await reader.getStorage(address, key);
    const slot = bytesToHex(key);
    if (!slots.has(slot)) slots.set(slot, bytesToBigInt(value));
    return value;
  };
  return {
    stop: () => void Object.assign(state, reader),
    result: () => {
      if (options.diffMode === true) return difference(reader, used, options);
      return Object.fromEntries(
        Array.from(used, ([key, { values, slots }]) => [key, show(present(values), slots, options)]),
      );
    },
  };
}

/**
 * Computes the trace for `diffMode`. `pre` omits created contracts, `post` omits deleted ones, and both omit slots
 * whose value is 0.
 */
async function difference(reader: Reader, used: ReadonlyMap<Hex, Used>, options: PrestateOptions) {
  const pre: Record<Hex, unknown> = {};
  const post: Record<Hex, unknown> = {};
  for (const [key, { address, values: before, slots }] of used) {
    const after = await valuesOf(reader, address);
    const [slotsBefore, slotsAfter]: [Slots, Slots] = [new Map(), new Map()];
    for (const [slot, old] of slots) {
      const value = bytesToBigInt(await reader.getStorage(address, hexToBytes(slot)));
      if (value === old) continue;
      if (old !== 0n) slotsBefore.set(slot, old);
      if (value !== 0n) slotsAfter.set(slot, value);
    }
    const changed = changes(before, after);
    if (Object.keys(changed).length + slotsBefore.size + slotsAfter.size === 0) continue;
    const isCreated = isEmpty(before) && after.nonce > 0n;
    if (!isCreated) pre[key] = show(present(before), slotsBefore, options);
    const exists = (await reader.getAccount(address)) !== undefined;
    if (exists) post[key] = show(changed, slotsAfter, options);
  }
  return { pre, post };
}

async function valuesOf(reader: Reader, address: Address): Promise<Values> {
  const account = await reader.getAccount(address);
  if (account === undefined) return EMPTY;
  const { balance, nonce } = account;
  return { balance, nonce, code: bytesToHex(await reader.getCode(address)) };
}

function changes(before: Values, { balance, nonce, code }: Values): Partial<Values> {
  return {
    ...(balance !== before.balance && { balance }),
    ...(nonce !== before.nonce && { nonce }),
    ...(code !== before.code && { code }),
  };
}

function isEmpty(values: Values): boolean {
  return Object.keys(changes(EMPTY, values)).length === 0;
}

/** Picks the fields to report: always the balance, and the nonce and the code unless they are empty. */
function present(values: Values): Partial<Values> {
  return { balance: values.balance, ...changes(EMPTY, values) };
}

function show({ balance, nonce, code }: Partial<Values>, slots: Slots, options: PrestateOptions) {
  const storage = Object.fromEntries(Array.from(slots, ([slot, value]) => [slot, word(value)]));
  return {
    ...(balance !== undefined && { balance: hex(balance) }),
    ...(nonce !== undefined && { nonce: Number(nonce) }),
    ...(code !== undefined && options.disableCode !== true && { code }),
    ...(slots.size > 0 && options.disableStorage !== true && { storage }),
  };
}
