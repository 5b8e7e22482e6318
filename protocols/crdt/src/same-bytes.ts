/**
 * Whether two byte arrays are equal. This has its own module, so that a bundle that uses only documents does not pull
 * in the schema types.
 */
export function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && a.every((byte, i) => byte === b[i]);
}
