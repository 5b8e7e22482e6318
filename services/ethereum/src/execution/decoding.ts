/** Prepares untrusted bytes from clients and other nodes for RLP decoding. */

/**
 * Copies bytes into a `Buffer` for the RLP decoder. Given a plain `Uint8Array`, the decoder copies the content of every
 * list, so deeply nested lists could exhaust memory. Given a `Buffer`, it makes no such copies.
 */
export function decodable(bytes: Uint8Array): Buffer {
  return Buffer.from(new Uint8Array(bytes).buffer);
}
