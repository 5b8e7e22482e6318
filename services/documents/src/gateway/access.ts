/** Which clients may read and write which documents. The application decides: in a hook, or in the claims of a token. */

import type { IncomingHttpHeaders } from "node:http";

import * as v from "valibot";

import type { Hooks } from "../hooks/hooks.ts";
import type { Author } from "../state/revocations.ts";
import type { VerifyToken } from "./tokens.ts";

/** What a client has sent. */
export interface Credentials {
  /** Empty if there is none. */
  readonly token: string;
  readonly headers: IncomingHttpHeaders;
  /** Of the query in its address. */
  readonly parameters: Readonly<Record<string, string>>;
}

export type Permission =
  | {
      readonly type: "granted";
      readonly canWrite: boolean;
      /** End of the permission, in milliseconds since 1970; Infinity without one. */
      readonly untilMs: number;
      readonly user?: string | undefined;
      /** When the application decided, if not just now. A later revocation of the user overrides it. */
      readonly issuedMs?: number;
    }
  | { readonly type: "denied"; readonly reason: string };

/** The permission of a session. */
export type Granted = Extract<Permission, { type: "granted" }> & { readonly author?: Author };

/**
 * Rejects if it cannot decide.
 * @param nowMs - Milliseconds since 1970.
 */
export type Access = (
  document: string,
  credentials: Credentials,
  nowMs: number,
) => Promise<Permission>;

const userSchema = v.pipe(v.string(), v.minLength(1), v.maxLength(500));
const grantSchema = v.object({ user: userSchema, access: v.picklist(["read", "write"]) });

/** Everyone may read and write everything. */
export const openAccess: Access = () => {
  return Promise.resolve({ type: "granted", canWrite: true, untilMs: Infinity });
};

/**
 * Requires a token with the claim `documents`, a name or a list of names: `notes/*` stands for all that begin with
 * `notes/`. `access` is `read` or `write`, the default. `sub` is the user.
 */
export function tokenAccess(verify: VerifyToken): Access {
  return async (document, { token }, nowMs) => {
    const claims = await verify(token, nowMs);
    if (typeof claims === "string") return denied(claims);
    const { documents, access = "write", exp = Infinity, iat = 0, sub: user } = claims;
    const names: readonly unknown[] = Array.isArray(documents) ? documents : [documents];
    if (!names.some((name) => covers(name, document))) {
      return denied("the token is for other documents");
    }
    if (access !== "read" && access !== "write") {
      return denied(`the token's "access" claim must be "read" or "write"`);
    }
    if (!v.is(v.optional(userSchema), user)) {
      return denied(`the token's "sub" claim must be a string of 1 to 500 characters`);
    }
    const canWrite = access === "write";
    return { type: "granted", canWrite, untilMs: exp * 1000, user, issuedMs: iat * 1000 };
  };
}

/** Asks the application, which gets the claims of a valid token. The permission ends when that expires. */
export function hookAccess(
  authenticate: NonNullable<Hooks["authenticate"]>,
  verify?: VerifyToken,
): Access {
  return async (document, { token, headers, parameters }, nowMs) => {
    const verified = await verify?.(token, nowMs);
    const claims = typeof verified === "object" ? verified : undefined;
    const cookies = cookiesOf(headers.cookie ?? "");
    const request = { document, token, claims, cookies, headers: joined(headers), parameters };
    const grant = await authenticate(request);
    if (!grant) return denied("the application has denied access");
    if (!v.is(grantSchema, grant)) {
      throw new TypeError(
        'its result must be { user: string, access: "read" | "write" } or nothing',
      );
    }
    const untilMs = (claims?.exp ?? Infinity) * 1000;
    return { type: "granted", canWrite: grant.access === "write", untilMs, user: grant.user };
  };
}

function covers(name: unknown, document: string): boolean {
  if (typeof name !== "string") return false;
  return name.endsWith("*") ? document.startsWith(name.slice(0, -1)) : name === document;
}

/** Of two cookies with one name the first counts: browsers send that with the longer path first (RFC 6265, §5.4). */
function cookiesOf(header: string): Record<string, string> {
  const pairs = Array.from(header.matchAll(/(?:^|;)([^;=]*)=([^;]*)/g), ([, name, value]) => {
    return [name!.trim(), decoded(value!.trim().replace(/^"(.*)"$/, "$1"))] as const;
  });
  return Object.fromEntries(pairs.toReversed());
}

function decoded(value: string): string {
  try {
    return decodeURIComponent(value);
  } catch {
    return value;
  }
}

function joined(headers: IncomingHttpHeaders): Record<string, string> {
  return Object.fromEntries(Object.entries(headers).map(([name, value]) => [name, String(value)]));
}

function denied(reason: string): Permission {
  return { type: "denied", reason };
}
