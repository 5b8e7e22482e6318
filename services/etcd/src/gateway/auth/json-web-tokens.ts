/**
 * JSON Web Tokens (RFC 7519) with etcd's claims: `username`, `revision` and `exp`. Any member of a cluster with the
 * same keys can verify them, and so can a real etcd server. A token is valid until it expires or until a user or role
 * changes.
 *
 * This file does not use the `jose` library, because that is asynchronous and a token must be checked within the step
 * that handles its call. `jose` also requires a PSS salt as long as the hash, while etcd signs with longer salts.
 */

import { constants, createHmac, createPublicKey, type KeyObject, sign, timingSafeEqual, verify } from "node:crypto";

import { BoundedMap } from "@quorate/kernel";

import { type Caller } from "../../state/auth/access.ts";
import { type Accounts, type User } from "../../state/auth/auth-table.ts";
import { type Failure } from "../../state/errors.ts";
import { type Tokens } from "./tokens.ts";

/** The supported signature algorithms, by their names in RFC 7518, §3.1, and RFC 8037. */
export const SIGN_METHODS = [
  "HS256",
  "HS384",
  "HS512",
  "RS256",
  "RS384",
  "RS512",
  "PS256",
  "PS384",
  "PS512",
  "ES256",
  "ES384",
  "ES512",
  "EdDSA",
] as const;

export type SignMethod = (typeof SIGN_METHODS)[number];

export interface JwtOptions {
  readonly method: SignMethod;
  /** A private or secret key. With a public key, the member can verify tokens but not issue them. */
  readonly key: KeyObject;
  readonly ttlMs: number;
}

interface Claims {
  readonly username: string;
  readonly revision: number;
  /** The token's expiry time in seconds since 1970. A token of another issuer may have none, and then never expires. */
  readonly exp: number;
}

/** Number of verified tokens to cache, because verifying a signature takes longer than most requests. */
const CACHED_TOKENS = 10_000;
const VERIFY_ONLY: Failure = { type: "error", code: 2, message: "auth: token signing attempted with verify-only key" };

export class JsonWebTokens implements Tokens {
  private readonly accounts: () => Accounts;
  private readonly wallMs: () => number;
  private readonly options: JwtOptions;
  private readonly checked = new BoundedMap<string, Claims>(CACHED_TOKENS);

  constructor(accounts: () => Accounts, wallMs: () => number, options: JwtOptions) {
    this.accounts = accounts;
    this.wallMs = wallMs;
    this.options = options;
  }

  issue({ name }: User): string | Failure {
    const { method, key, ttlMs } = this.options;
    if (key.type === "public") return VERIFY_ONLY;
    const exp = Math.floor((this.wallMs() + ttlMs) / 1000);
    const claims: Claims = { exp, revision: this.accounts().revision, username: name };
    const text = [{ alg: method, typ: "JWT" }, claims]
      .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
      .join(".");
    return `${text}.${signatureOf(text, this.options).toString("base64url")}`;
  }

  callerOf(token: string, mayBeOld: boolean = false): Caller | undefined {
    const claims = this.checked.get(token) ?? this.read(token);
    if (claims === undefined) return undefined;
    if (mayBeOld) return { user: claims.username, authRevision: this.accounts().revision };
    if (claims.exp * 1000 <= this.wallMs()) return undefined;
    return { user: claims.username, authRevision: claims.revision };
  }

  close(): void {}

  private read(token: string): Claims | undefined {
    const [header = "", payload = "", signature = ""] = token.split(".");
    const { method } = this.options;
    // Reject a token that names another algorithm, because the key must be used with the configured algorithm only.
    if (parse(header)?.["alg"] !== method) return undefined;
    const given = Buffer.from(signature, "base64url");
    if (!isSigned(`${header}.${payload}`, given, this.options)) return undefined;
    const { username, revision, exp = Infinity } = parse(payload) ?? {};
    if (typeof username !== "string") return undefined;
    if (typeof revision !== "number" || typeof exp !== "number") return undefined;
    const claims = { username, revision, exp };
    this.checked.set(token, claims);
    return claims;
  }
}

function parse(part: string): Readonly<Record<string, unknown>> | undefined {
  try {
    const value: unknown = JSON.parse(Buffer.from(part, "base64url").toString());
    return typeof value === "object" && value !== null ? { ...value } : undefined;
  } catch {
    return undefined;
  }
}

/** Translates a signature algorithm into the parameters of `node:crypto`. */
function schemeOf(method: SignMethod, saltLength: number) {
  const { RSA_PKCS1_PSS_PADDING: padding } = constants;
  const hash = method === "EdDSA" ? undefined : `sha${method.slice(2)}`;
  const pss = method.startsWith("PS") ? { padding, saltLength } : {};
  return { hash, more: { dsaEncoding: "ieee-p1363", ...pss } } as const;
}

function signatureOf(text: string, { method, key }: JwtOptions): Buffer {
  const { hash, more } = schemeOf(method, constants.RSA_PSS_SALTLEN_DIGEST);
  if (key.type === "secret") return createHmac(hash!, key).update(text).digest();
  return sign(hash, Buffer.from(text), { ...more, key });
}

function isSigned(text: string, signature: Buffer, options: JwtOptions): boolean {
  if (options.key.type === "secret") {
    const expected = signatureOf(text, options);
    return expected.length === signature.length && timingSafeEqual(expected, signature);
  }
  // Accept any salt length, because etcd signs with the longest possible salt.
  const { hash, more } = schemeOf(options.method, constants.RSA_PSS_SALTLEN_AUTO);
  const key = options.key.type === "public" ? options.key : createPublicKey(options.key);
  return verify(hash, Buffer.from(text), { ...more, key }, signature);
}
