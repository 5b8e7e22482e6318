/** The two modules of node-forge that RC2 needs. Its strings have one character per byte. */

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
