/**
 * Types for the two node-forge modules that RC2 decryption needs. The library passes bytes as strings, with one
 * character per byte.
 */

declare module "node-forge/lib/util.js" {
  export function createBuffer(bytes: string): object;
}

declare module "node-forge/lib/rc2.js" {
  interface Cipher {
    readonly output: { getBytes(): string };
    start(iv: string): void;
    update(input: object): void;
    finish(): boolean;
  }
  export function createDecryptionCipher(key: string, bits: number): Cipher;
}
