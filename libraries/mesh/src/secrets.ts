/** Turns the mesh's secrets into pre-shared keys for TLS. */

import { createHash, randomUUID, scrypt } from "node:crypto";

export interface Key {
  /**
   * The name by which a connecting member tells the other side which key it uses, since there are several during a
   * rotation. It is sent in plain text, so it is a hash of the key.
   */
  readonly identity: string;
  readonly psk: Buffer;
}

/**
 * Returns a key for each pair of a secret and a cluster's name. A member connects to others with the first. A mesh
 * without a secret is confined to one machine and has a fixed key, so only the name in its identity keeps it apart from
 * other applications. A member that has neither gets a name that nobody else has.
 */
export async function keysOf(secrets: readonly string[], clusters: readonly string[]): Promise<readonly Key[]> {
  const hasSecret = secrets.length > 0;
  const psks = hasSecret ? await Promise.all(secrets.map(derive)) : [Buffer.alloc(32)];
  const names = clusters.length > 0 ? clusters : [hasSecret ? "" : randomUUID()];
  return psks.flatMap((psk) => names.map((name) => keyOf(psk, name)));
}

function keyOf(psk: Buffer, cluster: string): Key {
  const hash = createHash("sha256").update("quorate mesh identity").update(psk).update(cluster).digest("hex");
  return { identity: hash.slice(0, 16), psk };
}

/** Derives a key. This is slow on purpose, because an attacker who records a handshake can guess secrets offline. */
function derive(secret: string): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    scrypt(secret, "quorate mesh", 32, (error, key) => (error ? reject(error) : resolve(key)));
  });
}
