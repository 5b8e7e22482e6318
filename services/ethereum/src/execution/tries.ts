/**
 * Builds Merkle Patricia tries from many entries at once. The EthereumJS trie hashes a node again for every entry
 * inserted below it. Here all entries are known in advance, so each node is hashed only once.
 */

import { RLP } from "@ethereumjs/rlp";
import { KECCAK256_RLP } from "@ethereumjs/util";
import { invariant } from "@quorate/kernel";

import { keccak256, keyOf, textOf } from "./hashing.ts";
import type { TrieNodes } from "../storage/trie-nodes.ts";

interface Entry {
  /** The key as nibbles (half bytes). */
  readonly key: readonly number[];
  readonly value: Uint8Array;
}

/** How a trie node refers to a child: by its hash, or by embedding the child if that is shorter than a hash. */
type Reference = Uint8Array | Node;
type Node = readonly Reference[];

const HASH_BYTES = 32;
/** The first byte of an empty byte string and of an empty list in RLP. */
const RLP_BYTES = 0x80;
const RLP_LIST = 0xc0;
const NOTHING = new Uint8Array(0);

/**
 * The decoded branch nodes of each store, by their hash. Every lookup passes the top of its trie, and decoding those
 * nodes again would be most of its cost. A cache is emptied when it is full.
 */
const branches = new WeakMap<TrieNodes, Map<string, Node>>();
const CACHED_BRANCHES = 1024;

/**
 * Returns the trie root of a list, as a header has for its transactions and its receipts. The keys are the RLP-encoded
 * indexes.
 */
export function listRoot(items: readonly Uint8Array[]): Uint8Array {
  if (items.length === 0) return KECCAK256_RLP;
  const entries = items.map((value, index) => ({ key: halvesOf(RLP.encode(index)), value }));
  return keccak256(encoded(new Builder().nodeOf(entries, 0)));
}

/**
 * Adds, replaces or deletes entries in an account trie or a storage trie, and returns its new root.
 * @param pairs - The entries. Their keys must be distinct, and are hashed here. An empty value deletes its key.
 */
export async function withEntries(
  nodes: TrieNodes,
  root: Uint8Array,
  pairs: readonly (readonly [key: Uint8Array, value: Uint8Array])[],
): Promise<Uint8Array> {
  if (pairs.length === 0) return root;
  const entries = pairs.map(([key, value]) => ({ key: halvesOf(keccak256(key)), value }));
  const builder = new Builder(nodes);
  const old = Buffer.compare(root, KECCAK256_RLP) === 0 ? NOTHING : root;
  const top = await builder.updated(old, entries, 0);
  return top.length === 0 ? KECCAK256_RLP : builder.stored(encoded(top));
}

/** Looks up a key in an account trie or a storage trie. The key is hashed here. */
export async function valueAt(nodes: TrieNodes, root: Uint8Array, key: Uint8Array): Promise<Uint8Array | undefined> {
  if (Buffer.compare(root, KECCAK256_RLP) === 0) return undefined;
  const halves = halvesOf(keccak256(key));
  let next: Reference = root;
  for (let depth = 0; next.length > 0;) {
    const node: Node = await resolved(nodes, next);
    if (node.length > 2) {
      next = node[halves[depth++]!]!;
      continue;
    }
    const { path, isLeaf, rest } = partsOf(node);
    if (path.some((half, i) => halves[depth + i] !== half)) return undefined;
    if (isLeaf) return rest;
    depth += path.length;
    next = rest;
  }
  return undefined;
}

/**
 * Builds trie nodes recursively. In each method, all entries' keys share their first `depth` nibbles, which are the
 * path to the node being built. No key may be a prefix of another. An empty list stands for an empty trie.
 */
class Builder {
  private readonly nodes: TrieNodes | undefined;

  constructor(nodes?: TrieNodes) {
    this.nodes = nodes;
  }

  nodeOf(entries: readonly Entry[], depth: number): Node {
    if (entries.length === 0) return [];
    const [{ key, value }] = entries as [Entry];
    if (entries.length === 1) return [compact(key.slice(depth), true), value];
    const path = sharedPath(key.slice(depth), entries, depth);
    const end = depth + path.length;
    const children = byHalf(entries, end).map((each) => {
      return each.length === 0 ? NOTHING : this.reference(this.nodeOf(each, end + 1));
    });
    return this.below(path, [...children, NOTHING]);
  }

  async updated(old: Reference, entries: readonly Entry[], depth: number): Promise<Node> {
    if (old.length === 0) return this.nodeOf(entries.filter(hasValue), depth);
    const node = await resolved(this.nodes, old);
    if (node.length > 2) {
      const children = [...node];
      for (const [half, each] of byHalf(entries, depth).entries()) {
        if (each.length === 0) continue;
        children[half] = this.reference(await this.updated(node[half]!, each, depth + 1));
      }
      // Deletions may have left fewer than two children, and such a branch must be merged with its child.
      const first = children.findIndex((child) => child.length > 0);
      if (first !== children.findLastIndex((child) => child.length > 0)) return children;
      return first < 0 ? [] : this.below([first], await resolved(this.nodes, children[first]!));
    }
    const { path: own, isLeaf, rest } = partsOf(node);
    if (isLeaf) {
      const isReplaced = entries.some(({ key }) => own.every((half, i) => key[depth + i] === half));
      const leaf = { key: [...entries[0]!.key.slice(0, depth), ...own], value: rest };
      return this.nodeOf((isReplaced ? entries : [...entries, leaf]).filter(hasValue), depth);
    }
    const path = sharedPath(own, entries, depth);
    const branch = path.length === own.length ? rest : this.split(own.slice(path.length), rest);
    return this.below(path, await this.updated(branch, entries, depth + path.length));
  }

  /** Stores an encoded node, and returns its hash. */
  stored(bytes: Uint8Array): Uint8Array {
    const hash = keccak256(bytes);
    // There is nothing to await: `put` only fills a map, which is written to disk with the next block.
    void this.nodes?.put(keyOf(hash), bytes);
    return hash;
  }

  /** Turns an extension node into an equivalent branch node with a single child. */
  private split([first, ...path]: readonly number[], branch: Reference): Node {
    const child = path.length === 0 ? branch : this.reference([compact(path, false), branch]);
    return Array.from({ length: 17 }, (_, half) => (half === first ? child : NOTHING));
  }

  /** Moves a node down by `path`. A branch gets an extension node above it, and other nodes get a longer path. */
  private below(path: readonly number[], node: Node): Node {
    if (path.length === 0 || node.length === 0) return node;
    if (node.length > 2) return [compact(path, false), this.reference(node)];
    const { path: own, isLeaf, rest } = partsOf(node);
    return [compact([...path, ...own], isLeaf), rest];
  }

  private reference(node: Node): Reference {
    if (node.length === 0) return NOTHING;
    const bytes = encoded(node);
    return bytes.length < HASH_BYTES ? node : this.stored(bytes);
  }
}

async function resolved(nodes: TrieNodes | undefined, reference: Reference): Promise<Node> {
  if (!(reference instanceof Uint8Array)) return reference;
  invariant(nodes !== undefined, "a trie that is read has a store");
  const cache = branches.get(nodes) ?? new Map<string, Node>();
  const known = cache.get(textOf(reference));
  if (known !== undefined) return known;
  const bytes = await nodes.get(keyOf(reference));
  invariant(bytes !== undefined, "the nodes of a trie are stored");
  const node = RLP.decode(bytes) as Node;
  if (cache.size >= CACHED_BRANCHES) cache.clear();
  if (node.length > 2) branches.set(nodes, cache.set(textOf(reference), node));
  return node;
}

/** Takes apart a node with two items. It is a leaf (a path and a value) or an extension (a path and a branch). */
function partsOf(node: Node) {
  const [packed, rest] = node as [Uint8Array, Uint8Array];
  const halves = halvesOf(packed);
  const flag = halves[0]!;
  return { path: halves.slice(flag % 2 === 1 ? 1 : 2), isLeaf: flag >= 2, rest };
}

function hasValue({ value }: Entry): boolean {
  return value.length > 0;
}

/** Returns the longest prefix of `path` that every entry's key has at position `depth`. */
function sharedPath(path: readonly number[], entries: readonly Entry[], depth: number): readonly number[] {
  const end = path.findIndex((half, i) => entries.some(({ key }) => key[depth + i] !== half));
  return end < 0 ? path : path.slice(0, end);
}

function byHalf(entries: readonly Entry[], depth: number): readonly (readonly Entry[])[] {
  const groups = Array.from({ length: 16 }, (): Entry[] => []);
  for (const entry of entries) groups[entry.key[depth]!]!.push(entry);
  return groups;
}

/** Encodes a node in RLP. It allocates one array, where the library allocates several for each of a node's items. */
function encoded(node: Node): Uint8Array {
  let length = 0;
  const items = node.map((item) => {
    const isBytes = item instanceof Uint8Array;
    const content = isBytes ? item : encoded(item);
    const needsPrefix = isBytes && (item.length !== 1 || item[0]! >= RLP_BYTES);
    const prefix = needsPrefix ? prefixOf(RLP_BYTES, item.length) : [];
    length += prefix.length + content.length;
    return { prefix, content };
  });
  const head = prefixOf(RLP_LIST, length);
  const bytes = new Uint8Array(head.length + length);
  let at = 0;
  for (const byte of head) bytes[at++] = byte;
  for (const { prefix, content } of items) {
    for (const byte of prefix) bytes[at++] = byte;
    bytes.set(content, at);
    at += content.length;
  }
  return bytes;
}

/** Returns RLP's prefix for content of the given length. A length above 55 follows the first byte as a number. */
function prefixOf(kind: number, length: number): readonly number[] {
  if (length <= 55) return [kind + length];
  const digits = [];
  for (let rest = length; rest > 0; rest >>>= 8) digits.unshift(rest & 255);
  return [kind + 55 + digits.length, ...digits];
}

/**
 * Packs nibbles into bytes (hex-prefix encoding). A leading flag says whether the node is a leaf, and whether the
 * number of nibbles is odd.
 */
function compact(halves: readonly number[], isLeaf: boolean): Uint8Array {
  const isOdd = halves.length % 2 === 1;
  const flag = (isLeaf ? 2 : 0) + (isOdd ? 1 : 0);
  const all = isOdd ? [flag, ...halves] : [flag, 0, ...halves];
  return new Uint8Array(all.length / 2).map((_, i) => all[2 * i]! * 16 + all[2 * i + 1]!);
}

function halvesOf(bytes: Uint8Array): readonly number[] {
  const halves = [];
  for (const byte of bytes) halves.push(byte >> 4, byte & 15);
  return halves;
}
