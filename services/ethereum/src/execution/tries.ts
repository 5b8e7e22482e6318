/**
 * Builds Merkle Patricia tries from many entries at once. The EthereumJS trie hashes a node again for every entry
 * inserted below it. Here all entries are known in advance, so each node is hashed only once.
 */

import { RLP } from "@ethereumjs/rlp";
import { bytesToUnprefixedHex, KECCAK256_RLP } from "@ethereumjs/util";
import { invariant } from "@quorate/kernel";

import { keccak256 } from "./hashing.ts";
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
const NOTHING = new Uint8Array(0);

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
 * Adds or replaces entries in an account trie or a storage trie, and returns its new root.
 * @param pairs - The entries. Their keys must be distinct, and are hashed here. No value may be empty.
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
  return builder.stored(encoded(await builder.updated(old, entries, 0)));
}

/**
 * Builds trie nodes recursively. In each method, all entries' keys share their first `depth` nibbles, which are the
 * path to the node being built. No key may be a prefix of another.
 */
class Builder {
  private readonly nodes: TrieNodes | undefined;

  constructor(nodes?: TrieNodes) {
    this.nodes = nodes;
  }

  nodeOf(entries: readonly Entry[], depth: number): Node {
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
    if (old.length === 0) return this.nodeOf(entries, depth);
    const node = old instanceof Uint8Array ? await this.read(old) : old;
    if (node.length > 2) {
      const children = [...node];
      for (const [half, each] of byHalf(entries, depth).entries()) {
        if (each.length === 0) continue;
        children[half] = this.reference(await this.updated(node[half]!, each, depth + 1));
      }
      return children;
    }
    // A node with two items is a leaf (a path and a value) or an extension (a path and a branch).
    const [packed, rest] = node as [Uint8Array, Uint8Array];
    const [flag, ...halves] = halvesOf(packed);
    const own = flag! % 2 === 1 ? halves : halves.slice(1);
    if (flag! >= 2) {
      const isReplaced = entries.some(({ key }) => own.every((half, i) => key[depth + i] === half));
      const leaf = { key: [...entries[0]!.key.slice(0, depth), ...own], value: rest };
      return this.nodeOf(isReplaced ? entries : [...entries, leaf], depth);
    }
    const path = sharedPath(own, entries, depth);
    const branch = path.length === own.length ? rest : this.split(own.slice(path.length), rest);
    return this.below(path, await this.updated(branch, entries, depth + path.length));
  }

  /** Stores an encoded node, and returns its hash. */
  stored(bytes: Uint8Array): Uint8Array {
    const hash = keccak256(bytes);
    // There is nothing to await: `put` only fills a map, which is written to disk with the next block.
    void this.nodes?.put(bytesToUnprefixedHex(hash), bytes);
    return hash;
  }

  /** Turns an extension node into an equivalent branch node with a single child. */
  private split([first, ...path]: readonly number[], branch: Reference): Node {
    const child = path.length === 0 ? branch : this.reference([compact(path, false), branch]);
    return Array.from({ length: 17 }, (_, half) => (half === first ? child : NOTHING));
  }

  /** Returns the branch node, wrapped in an extension node unless `path` is empty. */
  private below(path: readonly number[], branch: Node): Node {
    return path.length === 0 ? branch : [compact(path, false), this.reference(branch)];
  }

  private reference(node: Node): Reference {
    const bytes = encoded(node);
    return bytes.length < HASH_BYTES ? node : this.stored(bytes);
  }

  private async read(hash: Uint8Array): Promise<Node> {
    const bytes = await this.nodes?.get(bytesToUnprefixedHex(hash));
    invariant(bytes !== undefined, "the nodes of a trie are stored");
    return RLP.decode(bytes) as Node;
  }
}

/** Returns the longest prefix of `path` that every entry's key has at position `depth`. */
function sharedPath(
  path: readonly number[],
  entries: readonly Entry[],
  depth: number,
): readonly number[] {
  const end = path.findIndex((half, i) => entries.some(({ key }) => key[depth + i] !== half));
  return end < 0 ? path : path.slice(0, end);
}

function byHalf(entries: readonly Entry[], depth: number): readonly (readonly Entry[])[] {
  const groups = Array.from({ length: 16 }, (): Entry[] => []);
  for (const entry of entries) groups[entry.key[depth]!]!.push(entry);
  return groups;
}

function encoded(node: Node): Uint8Array {
  // The cast only drops `readonly`, which is safe because the encoder does not modify its input.
  return RLP.encode(node as Uint8Array[]);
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
