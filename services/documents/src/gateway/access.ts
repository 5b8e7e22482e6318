/**
 * Which clients may read and write which documents: a token states it, signed with a key that the nodes and the
 * application have. It is a JSON Web Token (RFC 7519), so each language has a library that makes them.
 */

import { errors, jwtVerify } from "jose";

export type Permission =
  | {
      readonly type: "granted";
      readonly canWrite: boolean;
      /** End of the permission, in milliseconds since 1970; Infinity without one. */
      readonly untilMs: number;
    }
  | { readonly type: "denied"; readonly reason: string };

export type Granted = Extract<Permission, { type: "granted" }>;

/**
 * @param token - Empty if the client sent none.
 * @param nowMs - Milliseconds since 1970.
 */
export type Access = (document: string, token: string, nowMs: number) => Promise<Permission>;

/** Everyone may read and write everything. */
export const openAccess: Access = () => {
  return Promise.resolve({ type: "granted", canWrite: true, untilMs: Infinity });
};

/** Minimum length of a key for HMAC with SHA-256 (RFC 7518, §3.2). */
const KEY_BYTES = 32;

/**
 * Requires a token with the claim `documents`, a name or a list of names: `notes/*` stands for all that begin with
 * `notes/`. `access` is `read` or `write`, the default.
 *
 * @param key - Signs tokens, with HS256. At least 32 bytes.
 * @throws RangeError for a shorter key.
 */
export function tokenAccess(key: Uint8Array): Access {
  if (key.length < KEY_BYTES) {
    throw new RangeError(
      `a key for tokens has at least ${KEY_BYTES} bytes, this one ${key.length}`,
    );
  }
  return async (document, token, nowMs) => {
    if (token === "") return denied("a token is needed");
    try {
      const { payload } = await jwtVerify(token, key, {
        algorithms: ["HS256"],
        currentDate: new Date(nowMs),
      });
      const { documents, access = "write", exp } = payload;
      const names: readonly unknown[] = Array.isArray(documents) ? documents : [documents];
      if (!names.some((name) => covers(name, document))) {
        return denied("the token is for other documents");
      }
      if (access !== "read" && access !== "write") {
        return denied('the token has an access other than "read" and "write"');
      }
      const untilMs = exp === undefined ? Infinity : exp * 1000;
      return { type: "granted", canWrite: access === "write", untilMs };
    } catch (error) {
      if (error instanceof errors.JWTExpired) return denied("the token has expired");
      if (error instanceof errors.JOSEError) return denied("the token is not valid");
      throw error;
    }
  };
}

function covers(name: unknown, document: string): boolean {
  if (typeof name !== "string") return false;
  return name.endsWith("*") ? document.startsWith(name.slice(0, -1)) : name === document;
}

function denied(reason: string): Permission {
  return { type: "denied", reason };
}
