/**
 * Access control: which clients may read and write which documents. The application decides, either in its
 * `authenticate` hook or through the claims of a token.
 */

import type { IncomingHttpHeaders } from "node:http";

import * as v from "valibot";

import { contextText } from "../hooks/context.ts";
import type { Hooks } from "../hooks/hooks.ts";
import type { Author } from "../state/revocations.ts";
import type { VerifyToken } from "./tokens.ts";

/** What a client has sent to identify itself. */
export interface Credentials {
  /** The client's token, or "" if it sent none. */
  readonly token: string;
  readonly headers: IncomingHttpHeaders;
  /** The query parameters of the request's URL. */
  readonly parameters: Readonly<Record<string, string>>;
}

export type Permission =
  | {
      readonly type: "granted";
      readonly canWrite: boolean;
      /** When the permission expires, in milliseconds since 1970. Infinity if it never does. */
      readonly untilMs: number;
      /**
       * When the `authenticate` hook wants to be asked again, in milliseconds since 1970. Unlike an expired token, this
       * does not end the session if the hook admits the client again.
       */
      readonly recheckMs?: number | undefined;
      readonly user?: string | undefined;
      /** The context for the other hooks, as JSON. */
      readonly context?: string | undefined;
      /**
       * When the permission was issued, such as a token's issue time. The permission is invalid if the user or the
       * document was revoked after this time. The field is absent if the permission was granted just now.
       */
      readonly issuedMs?: number;
    }
  | { readonly type: "denied"; readonly reason: string };

/** The permission of a session. */
export type Granted = Extract<Permission, { type: "granted" }> & { readonly author?: Author };

/**
 * Decides whether a client may use a document. The promise rejects if no decision is possible.
 * @param nowMs - Milliseconds since 1970.
 */
export type Access = (document: string, credentials: Credentials, nowMs: number) => Promise<Permission>;

const userSchema = v.pipe(v.string(), v.minLength(1), v.maxLength(500));
const grantSchema = v.object({ user: userSchema, access: v.picklist(["read", "write"]) });
/**
 * The lowest valid `untilMs`, a date in 1973. A smaller value is rejected, because it is probably a duration or a time
 * in seconds.
 */
const MIN_UNTIL_MS = 1e11;
const untilSchema = v.optional(v.pipe(v.number(), v.minValue(MIN_UNTIL_MS)));

/** Everyone may read and write everything. */
export const openAccess: Access = () => {
  return Promise.resolve({ type: "granted", canWrite: true, untilMs: Infinity });
};

/**
 * Grants access by a token's claims. `documents` is required, and is a name or a list of names, where `notes/*` stands
 * for all names that begin with `notes/`. `access` must be `read` or `write`, and `sub` is the user.
 */
export function tokenAccess(verify: VerifyToken): Access {
  return async (document, { token }, nowMs) => {
    const claims = await verify(token, nowMs);
    if (typeof claims === "string") return denied(claims);
    const { documents, access, exp = Infinity, iat = 0, sub: user } = claims;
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

/**
 * Grants access by asking the application's `authenticate` hook. If the client has a valid token, the hook gets its
 * claims, and the permission expires with the token.
 */
export function hookAccess(authenticate: NonNullable<Hooks["authenticate"]>, verify?: VerifyToken): Access {
  return async (document, { token, headers, parameters }, nowMs) => {
    const verified = await verify?.(token, nowMs);
    const claims = typeof verified === "object" ? verified : undefined;
    const cookies = cookiesOf(headers.cookie ?? "");
    const request = { document, token, claims, cookies, headers: joined(headers), parameters };
    const grant = await authenticate(request);
    if (!grant) return denied("the application has denied access");
    if (!v.is(grantSchema, grant)) {
      throw new TypeError('its result must be { user: string, access: "read" | "write" } or nothing');
    }
    const { user, access, untilMs: recheckMs } = grant;
    if (!v.is(untilSchema, recheckMs)) {
      throw new TypeError("untilMs must be a time in milliseconds since 1970, such as Date.now() + 60_000");
    }
    if (recheckMs !== undefined && recheckMs < nowMs) return denied("the access has expired");
    const untilMs = (claims?.exp ?? Infinity) * 1000;
    const context = contextText(grant.context);
    return { type: "granted", canWrite: access === "write", untilMs, recheckMs, user, context };
  };
}

function covers(name: unknown, document: string): boolean {
  if (typeof name !== "string") return false;
  return name.endsWith("*") ? document.startsWith(name.slice(0, -1)) : name === document;
}

/**
 * Parses a `Cookie` header. If a name occurs twice, the first cookie wins, because browsers send the one with the
 * longer path first (RFC 6265, §5.4).
 */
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
