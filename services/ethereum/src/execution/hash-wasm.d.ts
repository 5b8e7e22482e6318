/** The main module of the package has all its algorithms, in 25 times the size. */
declare module "hash-wasm/dist/keccak.umd.min.js" {
  import type { createKeccak } from "hash-wasm";

  const keccak: { readonly createKeccak: typeof createKeccak };
  export = keccak;
}
