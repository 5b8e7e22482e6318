/**
 * Reads a genesis file in the format of go-ethereum or Besu. Each key either has its effect or is refused.
 * docs/reference/ethereum-genesis.md lists them.
 *
 * The files in this folder import nothing from EthereumJS, because a node checks its settings
 * before it loads those optional packages.
 */

import type { Genesis, GenesisAccount } from "../execution/genesis-state.ts";
import type { Hex } from "../execution/transactions.ts";
import { type ChainConfig, readConfig } from "./chain-config.ts";
import { LATEST_TIME, RANGES } from "./parameters.ts";
import { hexOf, isObject, Section } from "./section.ts";

/** What a genesis file says. A value that the file leaves out is undefined. */
export interface GenesisFile extends ChainConfig {
  readonly genesis: { readonly [K in keyof Genesis]?: Genesis[K] | undefined };
  /** The initial validators that `extraData` lists. */
  readonly validators: readonly string[] | undefined;
}

const MAX_UINT64 = 2n ** 64n - 1n;
/** Clique's `extraData` has 32 free bytes, the signers' addresses, and 65 bytes for a signature (EIP-225). */
const CLIQUE_SIGNERS = /^0x.{64}((?:.{40})*).{130}$/;
/** The `extraData` of QBFT and IBFT 2.0 is an RLP list that begins with 32 free bytes and the list of addresses. */
const BFT_VALIDATORS = /^0x(?:f8..|f9....|[ef].)a0.{64}(?:f8..|f9....|[c-f].)((?:94.{40})*)(?:c0|80)/;

/** @throws Error, whose message names every key that is invalid or cannot be honoured. */
export function readGenesisFile(text: string): GenesisFile {
  const json = parseJson(text);
  if (!isObject(json)) throw new Error("it must contain a JSON object");
  const faults: string[] = [];
  const file = new Section(json, "", faults);
  const timestamp = file.number("timestamp", 0, LATEST_TIME);
  const config = readConfig(file.section("config") ?? new Section({}, "", faults), timestamp ?? 0);
  const alloc = file.section("alloc");
  const header = readHeader(file);
  const genesis = {
    accounts: alloc && readAccounts(alloc),
    timestamp,
    gasLimit: file.bigint("gasLimit", BigInt(RANGES.gas[0]), 2n ** 63n - 1n),
    baseFeePerGas: file.bigint("baseFeePerGas"),
    header,
  };
  const validators = validatorsOf(file, config, header.extraData ?? "0x");
  for (const key of ["number", "gasUsed", "parentHash", "blobGasUsed", "excessBlobGas"]) {
    file.only(key, 0, "the chain begins with this block");
  }
  file.never("genesis", "this is the input of Besu's generate-blockchain-config; pass its output");
  file.end();
  if (faults.length > 0) throw new Error(faults.join("; "));
  return { ...config, genesis, validators };
}

/** @throws SyntaxError that names the line. */
function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    if (!hasStrayToken(text)) throw cause;
    // Node names the line of every other mistake. This one is in the shortest beginning of the text that has it.
    let [clean, faulty] = [0, text.length];
    while (faulty - clean > 1) {
      const middle = Math.floor((clean + faulty) / 2);
      if (hasStrayToken(text.slice(0, middle))) faulty = middle;
      else clean = middle;
    }
    const line = text.slice(0, clean).split("\n").length;
    throw new SyntaxError(`JSON does not allow ${JSON.stringify(text[clean])} in line ${line}`, { cause });
  }
}

function hasStrayToken(text: string): boolean {
  try {
    JSON.parse(text);
    return false;
  } catch (error) {
    return String(error).includes("Unexpected token");
  }
}

/** Reads the fields that block 0 only displays. They affect its hash, and nothing else. */
function readHeader(file: Section): NonNullable<Genesis["header"]> {
  const nonce = file.bigint("nonce", 0n, MAX_UINT64);
  const fields = {
    coinbase: file.bytes("coinbase", 20),
    difficulty: file.bigint("difficulty"),
    extraData: file.bytes("extraData"),
    mixHash: file.bytes("mixHash", 32),
    nonce: hexOf(nonce?.toString(16), 8),
  };
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined));
}

function validatorsOf(file: Section, { kind }: ChainConfig, extraData: Hex): readonly string[] | undefined {
  // Up to 32 bytes are free text in every format, so they list nobody.
  if (kind === undefined || extraData.length <= "0x".length + 64) return undefined;
  const isClique = kind === "proof-of-authority";
  const list = (isClique ? CLIQUE_SIGNERS : BFT_VALIDATORS).exec(extraData)?.[1];
  if (list === undefined) {
    const format = isClique ? "32 bytes, the signers' addresses and 65 bytes" : "Besu's RLP list";
    return file.refuse("extraData", `must be ${format}; or remove it, and pass --validators`);
  }
  const items = list.match(isClique ? /.{40}/g : /.{42}/g);
  const validators = items?.map((item) => `0x${item.slice(-40)}`);
  if (validators === undefined || new Set(validators).size === validators.length) return validators;
  return file.refuse("extraData", "lists a validator twice");
}

function readAccounts(alloc: Section): ReadonlyMap<string, GenesisAccount> {
  const accounts = new Map<string, GenesisAccount>();
  for (const key of alloc.keys) {
    const address = hexOf(key);
    const account = alloc.section(key);
    if (address?.length !== 42) alloc.refuse(key, "is not an address of 40 hex digits");
    else if (accounts.has(address)) alloc.refuse(key, "appears twice");
    else if (account !== undefined) accounts.set(address, readAccount(account));
  }
  return accounts;
}

function readAccount(account: Section): GenesisAccount {
  const slots = account.section("storage");
  const storage: Record<Hex, Hex> = {};
  for (const key of slots?.keys ?? []) {
    const slot = hexOf(key, 32) ?? slots?.refuse(key, "is not a slot of at most 32 bytes in hex");
    const value = slots?.bytes(key, 32);
    if (slot !== undefined && value !== undefined) storage[slot] = value;
  }
  const code = account.bytes("code");
  const balance = account.bigint("balance") ?? 0n;
  const nonce = account.bigint("nonce", 0n, MAX_UINT64) ?? 0n;
  // These keys are notes for the file's readers. They have no effect in go-ethereum or Besu either.
  for (const note of ["comment", "privateKey", "secretKey"]) account.take(note);
  account.end();
  return { balance, nonce, ...(code && { code }), storage };
}
