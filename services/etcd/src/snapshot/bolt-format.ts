/**
 * The file format of bbolt, the database that etcd stores its data in (version 2, little-endian).
 *
 * A file consists of pages. Pages 0 and 1 are copies of the meta page, which names the root bucket. A bucket is a
 * B+tree: leaf pages contain keys with values, and branch pages contain the first key and the id of each child. The
 * values in the root bucket are buckets. A page's `overflow` field says how many additional pages it occupies.
 */

/** The page size in the files that we write. Existing files may have a different size. */
export const PAGE_BYTES = 4096;
/** Length of a page's header, which precedes its elements: u64 id, u16 flags, u16 count, u32 overflow. */
export const PAGE_HEAD = 16;
/**
 * Length of an element, which points to a key and a value. In a leaf it has four u32 fields: flags, offset, key length
 * and value length.
 */
export const ELEMENT = 16;
export const PAGE = { branch: 1, leaf: 2, meta: 4, freelist: 16 } as const;
/** The flag of a leaf element whose value is a bucket. */
export const IS_BUCKET = 1;

export const MAGIC = 0xed_0c_da_ed;
export const VERSION = 2;
/** Length of the meta page's fields that precede their checksum. */
export const META_BYTES = 56;

/** FNV-1a with 64 bits, as the checksum of a meta page. */
export function fnv64(bytes: Uint8Array): bigint {
  let hash = 0xcbf29ce484222325n;
  for (const byte of bytes) {
    hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  }
  return hash;
}
