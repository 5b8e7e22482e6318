/**
 * Types for hash-wasm's Keccak-only bundle. We import that one because the package's main module contains all its
 * algorithms, and is 25 times the size.
 */
declare module "hash-wasm/dist/keccak.umd.min.js" {
  import type { createKeccak } from "hash-wasm";

  const keccak: { readonly createKeccak: typeof createKeccak };
  export = keccak;
}
