/**
 * Merkle trees as in RFC 9162 (Certificate Transparency). One hash, the root, stands for a list. A short proof shows
 * that the list has a certain item, or that a later list begins with an earlier one.
 *
 * Leaves and inner nodes are hashed with different prefixes, so that neither can pass for the other.
 */

export type BytesHash = (bytes: Uint8Array) => Uint8Array;

/**
 * Hashes a leaf. All other functions in this file take leaves in this hashed form.
 * @example
 * const { createHash } = await import("node:crypto");
 * const sha256 = (bytes) => createHash("sha256").update(bytes).digest();
 * const leaf = leafHash(sha256, Uint8Array.of(1));
 */
export function leafHash(hash: BytesHash, leaf: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(leaf.length + 1);
  bytes.set(leaf, 1);
  return hash(bytes);
}

/**
 * Computes the root of the tree with the given leaf hashes.
 * @example
 * const { createHash } = await import("node:crypto");
 * const sha256 = (bytes) => createHash("sha256").update(bytes).digest();
 * const leaves = [1, 2, 3].map((n) => leafHash(sha256, Uint8Array.of(n)));
 * const root = merkleRoot(sha256, leaves);
 */
export function merkleRoot(hash: BytesHash, leaves: readonly Uint8Array[]): Uint8Array {
  if (leaves.length === 0) return hash(new Uint8Array());
  if (leaves.length === 1) return leaves[0]!;
  const left = leftSize(leaves.length);
  return inner(hash, merkleRoot(hash, leaves.slice(0, left)), merkleRoot(hash, leaves.slice(left)));
}

/**
 * Proves that the leaf with this index, from 0, is in the tree.
 *
 * @example
 * const { createHash } = await import("node:crypto");
 * const sha256 = (bytes) => createHash("sha256").update(bytes).digest();
 * const leaves = [1, 2, 3].map((n) => leafHash(sha256, Uint8Array.of(n)));
 * inclusionProof(sha256, leaves, 2).length; // 1
 */
export function inclusionProof(hash: BytesHash, leaves: readonly Uint8Array[], index: number): readonly Uint8Array[] {
  if (leaves.length <= 1) return [];
  const size = leftSize(leaves.length);
  const [left, right] = [leaves.slice(0, size), leaves.slice(size)];
  return index < size
    ? [...inclusionProof(hash, left, index), merkleRoot(hash, right)]
    : [...inclusionProof(hash, right, index - size), merkleRoot(hash, left)];
}

export interface Tree {
  readonly size: number;
  readonly root: Uint8Array;
}

/**
 * Whether a proof shows that the tree has this leaf at this index.
 *
 * @example
 * const { createHash } = await import("node:crypto");
 * const sha256 = (bytes) => createHash("sha256").update(bytes).digest();
 * const leaves = [1, 2, 3].map((n) => leafHash(sha256, Uint8Array.of(n)));
 * const tree = { size: 3, root: merkleRoot(sha256, leaves) };
 * isIncluded(sha256, tree, 1, leaves[1], inclusionProof(sha256, leaves, 1)); // true
 */
export function isIncluded(
  hash: BytesHash,
  { size, root }: Tree,
  index: number,
  leaf: Uint8Array,
  proof: readonly Uint8Array[],
): boolean {
  if (!(index >= 0 && index < size)) return false;
  const found = rootWith(hash, size, index, leaf, proof);
  return found !== undefined && isSame(found, root);
}

/** Computes the root hash that an inclusion proof implies for this leaf. */
function rootWith(
  hash: BytesHash,
  size: number,
  index: number,
  leaf: Uint8Array,
  proof: readonly Uint8Array[],
): Uint8Array | undefined {
  if (size === 1) return proof.length === 0 ? leaf : undefined;
  const left = leftSize(size);
  const other = proof.at(-1);
  const rest = proof.slice(0, -1);
  if (other === undefined) return undefined;
  if (index < left) {
    const found = rootWith(hash, left, index, leaf, rest);
    return found && inner(hash, found, other);
  }
  const found = rootWith(hash, size - left, index - left, leaf, rest);
  return found && inner(hash, other, found);
}

/**
 * Proves that the tree is an append-only extension of the older tree made of its first `size` leaves.
 * @example
 * const { createHash } = await import("node:crypto");
 * const sha256 = (bytes) => createHash("sha256").update(bytes).digest();
 * const leaves = [1, 2, 3].map((n) => leafHash(sha256, Uint8Array.of(n)));
 * const proof = consistencyProof(sha256, leaves, 2);
 */
export function consistencyProof(
  hash: BytesHash,
  leaves: readonly Uint8Array[],
  size: number,
  isWhole: boolean = true,
): readonly Uint8Array[] {
  if (size === leaves.length) return isWhole ? [] : [merkleRoot(hash, leaves)];
  const split = leftSize(leaves.length);
  const [left, right] = [leaves.slice(0, split), leaves.slice(split)];
  return size <= split
    ? [...consistencyProof(hash, left, size, isWhole), merkleRoot(hash, right)]
    : [...consistencyProof(hash, right, size - split, false), merkleRoot(hash, left)];
}

/**
 * Whether the proof shows that `after` only appends leaves to `before`, with nothing changed or removed.
 * @example
 * const { createHash } = await import("node:crypto");
 * const sha256 = (bytes) => createHash("sha256").update(bytes).digest();
 * const leaves = [1, 2, 3].map((n) => leafHash(sha256, Uint8Array.of(n)));
 * const [before, after] = [2, 3].map((size) => ({ size, root: merkleRoot(sha256, leaves.slice(0, size)) }));
 * isConsistent(sha256, before, after, consistencyProof(sha256, leaves, 2)); // true
 */
export function isConsistent(hash: BytesHash, before: Tree, after: Tree, proof: readonly Uint8Array[]): boolean {
  if (!(before.size > 0 && before.size <= after.size)) return false;
  const roots = bothRoots(hash, before.size, after.size, before.root, proof);
  return roots !== undefined && isSame(roots[0], before.root) && isSame(roots[1], after.root);
}

/**
 * Recursively computes the roots of the old and the new tree from a consistency proof. A proof omits the old root if
 * the old tree is a complete subtree of the new one, so `whole` supplies it. Once the recursion rules that case out,
 * `whole` is undefined.
 */
function bothRoots(
  hash: BytesHash,
  old: number,
  size: number,
  whole: Uint8Array | undefined,
  proof: readonly Uint8Array[],
): readonly [Uint8Array, Uint8Array] | undefined {
  const other = proof.at(-1);
  if (old === size) {
    const root = whole ?? other;
    const isEnd = proof.length === (whole === undefined ? 1 : 0);
    return isEnd && root !== undefined ? [root, root] : undefined;
  }
  if (other === undefined) return undefined;
  const left = leftSize(size);
  const rest = proof.slice(0, -1);
  if (old <= left) {
    const roots = bothRoots(hash, old, left, whole, rest);
    return roots && [roots[0], inner(hash, roots[1], other)];
  }
  const roots = bothRoots(hash, old - left, size - left, undefined, rest);
  return roots && [inner(hash, other, roots[0]), inner(hash, other, roots[1])];
}

/** Number of leaves in the left subtree: the largest power of two below the tree's size. */
function leftSize(size: number): number {
  let left = 1;
  while (left * 2 < size) left *= 2;
  return left;
}

function inner(hash: BytesHash, left: Uint8Array, right: Uint8Array): Uint8Array {
  return hash(Uint8Array.of(1, ...left, ...right));
}

function isSame(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && a.every((byte, i) => byte === b[i]);
}
