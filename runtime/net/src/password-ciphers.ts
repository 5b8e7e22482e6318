/**
 * Decrypts the certificates in a PKCS #12 file. It supports PBES2 with AES (RFC 8018), and also Triple DES and RC2 (RFC
 * 7292, appendix C), which Java 8 and OpenSSL 1 write.
 */

import { createDecipheriv, createHash, pbkdf2Sync } from "node:crypto";

import { type AsnType, Sequence } from "asn1js";
import rc2 from "node-forge/lib/rc2.js";
import util from "node-forge/lib/util.js";

import { at, contentOf, oidOf, partsOf } from "./asn1.ts";

const PBES2 = "2a864886f70d01050d";
const TRIPLE_DES = "2a864886f70d010c0103";
const RC2_BITS: ReadonlyMap<string, number> = new Map([
  ["2a864886f70d010c0105", 128],
  ["2a864886f70d010c0106", 40],
]);
const DIGESTS: ReadonlyMap<string, string> = new Map([
  ["2a864886f70d0207", "sha1"],
  ["2a864886f70d0208", "sha224"],
  ["2a864886f70d0209", "sha256"],
  ["2a864886f70d020a", "sha384"],
  ["2a864886f70d020b", "sha512"],
]);
/** The key length of each AES-CBC variant, by object identifier. */
const KEY_BITS: ReadonlyMap<string, number> = new Map([
  ["608648016503040102", 128],
  ["608648016503040116", 192],
  ["60864801650304012a", 256],
]);
const UNSUPPORTED = "its cipher is not supported";
/** SHA-1's block size in bytes. */
const BLOCK = 64;

/**
 * Decrypts bytes with a password. A wrong password may go unnoticed.
 * @throws if the cipher is not supported.
 */
export function decrypt(algorithm: AsnType, bytes: Buffer, password: string): Buffer {
  const oid = oidOf(algorithm);
  if (oid === PBES2) return decryptAes(algorithm, bytes, password);
  const bits = oid === TRIPLE_DES ? 192 : RC2_BITS.get(oid);
  if (bits === undefined) throw new Error(UNSUPPORTED);
  const key = derive(at(algorithm, 1), password, 1, bits / 8);
  const iv = derive(at(algorithm, 1), password, 2, 8);
  if (oid === TRIPLE_DES) return decipher("des-ede3-cbc", key, iv, bytes);
  // Use node-forge, because Node only offers RC2 if it was started with a special flag.
  const cipher = rc2.createDecryptionCipher(key.toString("latin1"), bits);
  cipher.start(iv.toString("latin1"));
  cipher.update(util.createBuffer(bytes.toString("latin1")));
  cipher.finish();
  return Buffer.from(cipher.output.getBytes(), "latin1");
}

function decryptAes(algorithm: AsnType, bytes: Buffer, password: string): Buffer {
  const [pbkdf2, cipher] = [at(algorithm, 1, 0, 1), at(algorithm, 1, 1)];
  // The key length and the digest are both optional, so find the digest by its type: it is the only sequence.
  const hmac = partsOf(pbkdf2).find((part) => part instanceof Sequence);
  const digest = hmac === undefined ? "sha1" : DIGESTS.get(oidOf(hmac));
  const bits = KEY_BITS.get(oidOf(cipher));
  if (digest === undefined || bits === undefined) throw new Error(UNSUPPORTED);
  const key = pbkdf2Sync(password, ...saltAndCount(pbkdf2), bits / 8, digest);
  return decipher(`aes-${bits}-cbc`, key, contentOf(at(cipher, 1)), bytes);
}

/**
 * Derives a key or an IV from a password, as in RFC 7292, appendix B.2.
 * @param purpose - 1 for a key, 2 for an initialization vector.
 */
function derive(parameters: AsnType, password: string, purpose: number, length: number): Buffer {
  const [salt, count] = saltAndCount(parameters);
  const parts = [salt, Buffer.from(`${password}\0`, "utf16le").swap16()];
  const input = Buffer.concat(parts.map((part) => Buffer.alloc(Math.ceil(part.length / BLOCK) * BLOCK, part)));
  let output = Buffer.alloc(0);
  while (output.length < length) {
    let hash: Buffer = Buffer.concat([Buffer.alloc(BLOCK, purpose), input]);
    for (let i = 0; i < count; i++) hash = createHash("sha1").update(hash).digest();
    output = Buffer.concat([output, hash]);
    // Treat each block of the input as a big number, and add the repeated hash plus one to it.
    const addend = Buffer.alloc(BLOCK, hash);
    for (let i = input.length - 1, sum = 0; i >= 0; i--) {
      sum = input[i]! + addend[i % BLOCK]! + (i % BLOCK === BLOCK - 1 ? 1 : sum >> 8);
      input[i] = sum;
    }
  }
  return output.subarray(0, length);
}

function saltAndCount(parameters: AsnType): readonly [Buffer, number] {
  const count = contentOf(at(parameters, 1));
  return [contentOf(at(parameters, 0)), count.readUIntBE(0, count.length)];
}

function decipher(name: string, key: Buffer, iv: Buffer, bytes: Buffer): Buffer {
  const cipher = createDecipheriv(name, key, iv);
  return Buffer.concat([cipher.update(bytes), cipher.final()]);
}
