/**
 * Verifies JSON Web Tokens (RFC 7519). A token is signed either with a key that the nodes share with the application,
 * or with a key that is published at a JWKS URL.
 */

import { createRemoteJWKSet, errors, type JWTPayload, jwtVerify, type JWTVerifyGetKey } from "jose";

export interface TokenKeys {
  /** The shared key for HS256 tokens. It must have at least 32 bytes. */
  readonly key?: Uint8Array | undefined;
  /** The URL of a JSON Web Key Set with public keys (RFC 7517). */
  readonly jwksUrl?: string;
  /** The value that a token's `iss` claim must have, and likewise `audience` for `aud`. An empty value accepts any. */
  readonly issuer?: string;
  readonly audience?: string;
}

/**
 * Resolves to the claims of a valid token, or to the reason why it is refused. Rejects if the keys cannot be fetched.
 * @param nowMs - Milliseconds since 1970.
 */
export type VerifyToken = (token: string, nowMs: number) => Promise<JWTPayload | string>;

/** Minimum length of a key for HMAC with SHA-256 (RFC 7518, §3.2). */
const KEY_BYTES = 32;
const PUBLIC_KEY_ALGORITHMS = ["RS", "PS", "ES"]
  .flatMap((family) => [256, 384, 512].map((bits) => `${family}${bits}`))
  .concat("EdDSA", "Ed25519");
/**
 * Minimum time between two fetches of the JWKS. A token signed with a newly published key is refused for at most this
 * long.
 */
const COOLDOWN_MS = 1000;

/**
 * Creates a function that verifies tokens with these keys.
 * @throws RangeError for a key that is too short.
 */
export function tokenVerifier(keys: TokenKeys): VerifyToken {
  const { key, jwksUrl = "", issuer = "", audience = "" } = keys;
  if (key !== undefined && key.length < KEY_BYTES) {
    throw new RangeError(`the key for tokens must have at least ${KEY_BYTES} bytes, but has ${key.length}`);
  }
  const published = jwksUrl === "" ? undefined : publishedKeys(jwksUrl);
  const algorithms = [...(key ? ["HS256"] : []), ...(published ? PUBLIC_KEY_ALGORITHMS : [])];
  // The `!` assertions are safe, because `jwtVerify` calls this function only for a token whose algorithm is in
  // `algorithms`.
  const keyOf: JWTVerifyGetKey = (header, token) => (header.alg === "HS256" ? key! : published!(header, token));
  const rules = { algorithms, ...(issuer && { issuer }), ...(audience && { audience }) };
  return async (token, nowMs) => {
    if (token === "") return "a token is needed";
    try {
      return (await jwtVerify(token, keyOf, { ...rules, currentDate: new Date(nowMs) })).payload;
    } catch (error) {
      if (error instanceof errors.JWTExpired) return "the token has expired";
      if (error instanceof errors.JOSEError) return "the token is not valid";
      throw error;
    }
  };
}

function publishedKeys(url: string): JWTVerifyGetKey {
  const keys = createRemoteJWKSet(new URL(url), { cooldownDuration: COOLDOWN_MS });
  return (header, token) =>
    keys(header, token).catch((error: unknown) => {
      const isOfToken = error instanceof errors.JWKSNoMatchingKey || error instanceof errors.JWKSMultipleMatchingKeys;
      throw isOfToken ? error : new Error(`cannot fetch the public keys from ${url}`, { cause: error });
    });
}
