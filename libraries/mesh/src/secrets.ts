/** Turns the mesh's secrets into pre-shared keys for TLS. */

import { createHash, scrypt } from "node:crypto";

import { applicationId } from "./application.ts";

export interface Key {
  /**
   * The name by which a connecting member tells the other side which key it uses, since there are several during a
   * rotation. It is sent in plain text, so it is a hash of the key.
   */
  readonly identity: string;
  readonly psk: Buffer;
}

/** The keys of a member, of which the first is the one with which it connects to others. */
export interface Keys {
  readonly accepted: readonly Key[];
  /** Set if the member has no secret. It then accepts only the members of this application. */
  readonly application: string | undefined;
}

/**
 * Derives a key from each secret. A mesh without a secret is confined to one machine, and has a fixed key, whose
 * identity names the application. Members of the last release present that key under its plain identity, and accept it
 * under any.
 */
export async function keysOf(secrets: readonly string[]): Promise<Keys> {
  if (secrets.length > 0) {
    const psks = await Promise.all(secrets.map(derive));
    return { accepted: psks.map((psk) => keyOf(psk, "")), application: undefined };
  }
  const [psk, application] = [Buffer.alloc(32), applicationId()];
  return { accepted: [keyOf(psk, application), keyOf(psk, "")], application };
}

function keyOf(psk: Buffer, application: string): Key {
  const hash = createHash("sha256").update("quorate mesh identity").update(psk).update(application).digest("hex");
  return { identity: hash.slice(0, 16), psk };
}

/** Derives a key. This is slow on purpose, because an attacker who records a handshake can guess secrets offline. */
function derive(secret: string): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    scrypt(secret, "quorate mesh", 32, (error, key) => (error ? reject(error) : resolve(key)));
  });
}
