/**
 * The accounts and storage that the EVM reads and writes, on top of a state trie.
 *
 * EthereumJS's own state manager forgets what it has read whenever a call is reverted, and rehashes a path of the trie
 * for every key that it has touched, even if it has only read it. This one keeps what it reads until the state root
 * changes, and records writes in a journal. A checkpoint is just a position in that journal, so a call frame copies
 * nothing. The trie is updated once per block, with only the values that differ.
 */

import type { AccountFields, StateManagerInterface } from "@ethereumjs/common";
import { RLP } from "@ethereumjs/rlp";
import {
  Account,
  type Address,
  createAccountFromRLP,
  equalsBytes,
  KECCAK256_NULL,
  KECCAK256_RLP,
  unpadBytes,
} from "@ethereumjs/util";
import { invariant } from "@quorate/kernel";
import { LRUCache } from "lru-cache";

import type { TrieNodes } from "../storage/trie-nodes.ts";
import { keccak256, keyOf, textOf } from "./hashing.ts";
import { valueAt, withEntries } from "./tries.ts";

/** One version of an account. A write replaces the whole object, so that the journal can keep the old one. */
interface Fields {
  readonly nonce: bigint;
  readonly balance: bigint;
  readonly codeHash: Uint8Array;
  /** The code, if it was written here and may not be among the trie nodes yet. */
  readonly code: Uint8Array | undefined;
  readonly storage: Storage;
}

/** An account's storage trie, and the slots of it that have been read or written. */
interface Storage {
  root: Uint8Array;
  readonly slots: Map<string, Slot>;
}

/** A value as the EVM sees it now, and as the trie has it. */
interface Cell<T> {
  readonly key: Uint8Array;
  current: T;
  stored: T;
}

/** The value is undefined if the account does not exist. */
type Entry = Cell<Fields | undefined>;
/** The value has no leading zeros. */
type Slot = Cell<Uint8Array>;

/** A write, with the value that it replaced. */
type Write =
  | { readonly type: "account"; readonly entry: Entry; readonly before: Fields | undefined }
  | {
      readonly type: "slot";
      readonly entry: Entry;
      readonly storage: Storage;
      readonly slot: Slot;
      readonly before: Uint8Array;
    };

const NOTHING = new Uint8Array(0);
/** Code is stored beside the trie nodes, under this prefix and its hash. */
const CODE_PREFIX = "63";
/** The cache is emptied between two pieces of work once it holds this many accounts and slots. */
const CACHED_VALUES = 100_000;
/**
 * Approximate memory of one cached account or slot. Newly written code counts towards `CACHED_VALUES` as one value for
 * each this many bytes.
 */
const VALUE_BYTES = 300;
const CACHED_CODE_BYTES = 2 << 20;

export class WorldState implements StateManagerInterface {
  /** Gives SSTORE the value that a slot had when the transaction began, on which its gas price depends (EIP-2200). */
  readonly originalStorageCache: StateManagerInterface["originalStorageCache"] = {
    get: async (address, key) => {
      const slot = await this.slotOf(await this.entryOf(address), key);
      return slot === undefined ? NOTHING : (this.originals.get(slot) ?? this.original(slot));
    },
    clear: () => this.originals.clear(),
  };
  private readonly originals = new Map<Slot, Uint8Array>();
  private readonly nodes: TrieNodes;
  private readonly awaitRead: <T>(read: Promise<T>) => Promise<T>;
  /** The state root without the writes in `journal`. */
  private root: Uint8Array = KECCAK256_RLP;
  private readonly entries = new Map<string, Entry>();
  private cachedValues = 0;
  /**
   * Contract code by its hash. Every call of a contract gets the same array, which matters because the code's analysis
   * is cached by that array's identity.
   */
  private readonly codes = new LRUCache<string, Uint8Array>({
    maxSize: CACHED_CODE_BYTES,
    sizeCalculation: (code) => code.length + VALUE_BYTES,
  });
  /** The writes that are not in the trie yet, oldest first. */
  private readonly journal: Write[] = [];
  /** The length of `journal` at each open checkpoint. */
  private readonly checkpoints: number[] = [];

  /** @param awaitRead - Wraps each read that may have to wait for the disk. */
  constructor(nodes: TrieNodes, awaitRead: WorldState["awaitRead"] = (read) => read) {
    this.awaitRead = awaitRead;
    this.nodes = nodes;
  }

  /** Discards all writes that are not in the trie, and moves to another state. The cache stays if it still applies. */
  setStateRoot(root: Uint8Array): Promise<void> {
    this.undo(0);
    this.checkpoints.length = 0;
    this.originals.clear();
    if (this.cachedValues > CACHED_VALUES || !equalsBytes(root, this.root)) this.clearCaches();
    this.root = root;
    return Promise.resolve();
  }

  async getAccount(address: Address): Promise<Account | undefined> {
    const { current } = this.cached(address) ?? (await this.entryOf(address));
    return current && accountOf(current);
  }

  /** Writes an account's nonce, balance and code hash. Its storage stays, whatever `account.storageRoot` says. */
  async putAccount(address: Address, account?: Account): Promise<void> {
    const entry = this.cached(address) ?? (await this.entryOf(address));
    if (account === undefined) return this.write(entry, undefined);
    const { nonce, balance, codeHash } = account;
    const old = entry.current ?? emptyFields();
    const isSameCode = equalsBytes(codeHash, old.codeHash);
    // Skip a write that changes nothing. The EVM writes the sender and the recipient of every call, even if no ether
    // moves.
    if (old === entry.current && isSameCode && nonce === old.nonce && balance === old.balance) return;
    this.write(entry, { nonce, balance, codeHash, code: isSameCode ? old.code : undefined, storage: old.storage });
  }

  deleteAccount(address: Address): Promise<void> {
    return this.putAccount(address, undefined);
  }

  async modifyAccountFields(address: Address, fields: AccountFields): Promise<void> {
    const old = (await this.getAccount(address)) ?? new Account();
    const { nonce = old.nonce, balance = old.balance, codeHash = old.codeHash } = fields;
    await this.putAccount(address, new Account(nonce, balance, old.storageRoot, codeHash));
  }

  async getCode(address: Address): Promise<Uint8Array> {
    const { current } = this.cached(address) ?? (await this.entryOf(address));
    if (current === undefined || equalsBytes(current.codeHash, KECCAK256_NULL)) return NOTHING;
    if (current.code !== undefined) return current.code;
    const key = textOf(current.codeHash);
    const known = this.codes.get(key);
    if (known !== undefined) return known;
    const code = await this.awaitRead(this.nodes.get(codeKeyOf(current)));
    invariant(code !== undefined, "the code of a contract is stored");
    this.codes.set(key, code);
    return code;
  }

  async getCodeSize(address: Address): Promise<number> {
    return (await this.getCode(address)).length;
  }

  async putCode(address: Address, code: Uint8Array): Promise<void> {
    const entry = await this.entryOf(address);
    this.cachedValues += code.length / VALUE_BYTES;
    this.write(entry, { ...(entry.current ?? emptyFields()), code, codeHash: keccak256(code) });
  }

  async getStorage(address: Address, key: Uint8Array): Promise<Uint8Array> {
    const entry = this.cached(address) ?? (await this.entryOf(address));
    return (await this.slotOf(entry, key))?.current ?? NOTHING;
  }

  async putStorage(address: Address, key: Uint8Array, value: Uint8Array): Promise<void> {
    const entry = this.cached(address) ?? (await this.entryOf(address));
    const slot = await this.slotOf(entry, key);
    invariant(slot !== undefined && entry.current !== undefined, "only an existing account has storage");
    this.journal.push({ type: "slot", entry, storage: entry.current.storage, slot, before: slot.current });
    slot.current = unpadBytes(value);
  }

  async clearStorage(address: Address): Promise<void> {
    const entry = await this.entryOf(address);
    const empty = emptyFields();
    this.write(entry, { ...(entry.current ?? empty), storage: empty.storage });
  }

  checkpoint(): Promise<void> {
    this.checkpoints.push(this.journal.length);
    return Promise.resolve();
  }

  commit(): Promise<void> {
    this.checkpoints.pop();
    return Promise.resolve();
  }

  revert(): Promise<void> {
    this.undo(this.checkpoints.pop()!);
    return Promise.resolve();
  }

  /** Applies the journal to the trie, and returns the new root. */
  async getStateRoot(): Promise<Uint8Array> {
    invariant(this.checkpoints.length === 0, "a state root is computed outside of all checkpoints");
    const written = new Map<Entry, Set<Slot>>();
    for (const write of this.journal.splice(0)) {
      const slots = written.get(write.entry) ?? new Set();
      written.set(write.entry, slots);
      // Skip the writes to a storage that was cleared afterwards.
      if (write.type === "slot" && write.storage === write.entry.current?.storage) slots.add(write.slot);
    }
    const accounts: (readonly [Uint8Array, Uint8Array])[] = [];
    for (const [entry, slots] of written) {
      const { key, current, stored } = entry;
      if (current === undefined && stored === undefined) continue;
      accounts.push([key, current === undefined ? NOTHING : await this.store(current, stored, slots)]);
      entry.stored = current;
    }
    this.root = await withEntries(this.nodes, this.root, accounts);
    return this.root;
  }

  async hasStateRoot(root: Uint8Array): Promise<boolean> {
    return equalsBytes(root, KECCAK256_RLP) || (await this.nodes.get(keyOf(root))) !== undefined;
  }

  clearCaches(): void {
    invariant(this.journal.length === 0, "the cache is not cleared while it holds writes");
    this.entries.clear();
    this.cachedValues = 0;
  }

  shallowCopy(): WorldState {
    const copy = new WorldState(this.nodes);
    copy.root = this.root;
    return copy;
  }

  private cached({ bytes }: Address): Entry | undefined {
    return this.entries.get(textOf(bytes));
  }

  private async entryOf(address: Address): Promise<Entry> {
    const known = this.cached(address);
    if (known !== undefined) return known;
    const bytes = await this.awaitRead(valueAt(this.nodes, this.root, address.bytes));
    const fields = bytes && fieldsOf(createAccountFromRLP(bytes));
    // A tracer may have loaded the same account in the meantime, and there must be only one entry for it.
    const entry = this.cached(address) ?? { key: address.bytes, current: fields, stored: fields };
    this.entries.set(textOf(address.bytes), entry);
    this.cachedValues++;
    return entry;
  }

  /** Returns a slot of an account's storage, or undefined if the account does not exist. */
  private async slotOf({ current }: Entry, key: Uint8Array): Promise<Slot | undefined> {
    if (current === undefined) return undefined;
    const { root, slots } = current.storage;
    const name = textOf(key);
    const known = slots.get(name);
    if (known !== undefined) return known;
    const bytes = await this.awaitRead(valueAt(this.nodes, root, key));
    // The cast is safe because a storage trie holds only encoded byte strings.
    const value = bytes === undefined ? NOTHING : (RLP.decode(bytes) as Uint8Array);
    const slot = slots.getOrInsert(name, { key, current: value, stored: value });
    this.cachedValues++;
    return slot;
  }

  /**
   * Remembers a slot's value as its original one. SSTORE asks for it before the transaction's first write to the slot.
   */
  private original(slot: Slot): Uint8Array {
    this.originals.set(slot, slot.current);
    return slot.current;
  }

  private write(entry: Entry, fields: Fields | undefined): void {
    this.journal.push({ type: "account", entry, before: entry.current });
    entry.current = fields;
  }

  /** Takes back writes until the journal has the given length. */
  private undo(length: number): void {
    while (this.journal.length > length) {
      const write = this.journal.pop()!;
      if (write.type === "slot") write.slot.current = write.before;
      else write.entry.current = write.before;
    }
  }

  /** Stores an account's new code and its changed slots. Returns the account as the state trie encodes it. */
  private async store(fields: Fields, stored: Fields | undefined, slots: ReadonlySet<Slot>): Promise<Uint8Array> {
    const { code, storage } = fields;
    if (code !== undefined && code !== stored?.code) await this.nodes.put(codeKeyOf(fields), code);
    const pairs: (readonly [Uint8Array, Uint8Array])[] = [];
    for (const slot of slots) {
      if (equalsBytes(slot.current, slot.stored)) continue;
      pairs.push([slot.key, slot.current.length === 0 ? NOTHING : RLP.encode(slot.current)]);
      slot.stored = slot.current;
    }
    storage.root = await withEntries(this.nodes, storage.root, pairs);
    return accountOf(fields).serialize();
  }
}

function emptyFields(): Fields {
  return fieldsOf(new Account());
}

function fieldsOf({ nonce, balance, codeHash, storageRoot: root }: Account): Fields {
  return { nonce, balance, codeHash, code: undefined, storage: { root, slots: new Map() } };
}

function accountOf({ nonce, balance, storage, codeHash }: Fields): Account {
  return new Account(nonce, balance, storage.root, codeHash);
}

function codeKeyOf({ codeHash }: Fields): string {
  return CODE_PREFIX + keyOf(codeHash);
}
