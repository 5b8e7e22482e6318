/** Turns the mesh's secrets into pre-shared keys for TLS. */

import { createHash, scrypt } from "node:crypto";

export interface Key {
  /**
   * The name by which a connecting member tells the other side which key it uses, since there are several during a
   * rotation. It is sent in plain text, so it is a hash of the key.
   */
  readonly identity: string;
  readonly psk: Buffer;
}

/** Derives a key from each secret. A mesh without a secret uses a fixed key, and is confined to one machine. */
export async function keysOf(secrets: readonly string[]): Promise<readonly Key[]> {
  const keys = secrets.length === 0 ? [Buffer.alloc(32)] : await Promise.all(secrets.map(derive));
  return keys.map((psk) => {
    const hash = createHash("sha256").update("quorate mesh identity").update(psk).digest("hex");
    return { identity: hash.slice(0, 16), psk };
  });
}

/** Derives a key. This is slow on purpose, because an attacker who records a handshake can guess secrets offline. */
function derive(secret: string): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    scrypt(secret, "quorate mesh", 32, (error, key) => (error ? reject(error) : resolve(key)));
  });
}
