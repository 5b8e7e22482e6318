/**
 * The server's side of SASL DIGEST-MD5 (RFC 2831), with which ZooKeeper's clients log in as users
 * of a JAAS file. The password is not transmitted, but the protocol is weak: use it over TLS.
 */

import { Buffer } from "node:buffer";
import { createHash, randomBytes, timingSafeEqual } from "node:crypto";

const REALM = "zk-sasl-md5";
/**
 * A client's token must be shorter than this (RFC 2831, 2.1.2). The limit matters because parsing time grows with the
 * square of the length.
 */
const TOKEN_BYTES = 4096;
/** Matches one directive, whose value may or may not be quoted: `name="a,b",name=c`. */
const DIRECTIVE = /([\w-]+)=(?:"((?:[^"\\]|\\.)*)"|([^,]*))/g;

/** The result of one login step: the token to send to the client, and the `user` once the client is authenticated. */
export interface SaslStep {
  readonly token: string;
  readonly user?: string;
}

/** One login. Tokens are binary strings, as the wire protocol carries them. */
export class DigestMd5Login {
  private readonly passwords: ReadonlyMap<string, string>;
  private readonly nonce: string = randomBytes(24).toString("base64");

  constructor(passwords: ReadonlyMap<string, string>) {
    this.passwords = passwords;
  }

  /** Processes a client's token. Returns the reply, or undefined if the login has failed. */
  next(token: string): SaslStep | undefined {
    if (token === "") {
      const quoted = `realm="${REALM}",nonce="${this.nonce}",qop="auth"`;
      return { token: `${quoted},charset=utf-8,algorithm=md5-sess` };
    }
    if (token.length >= TOKEN_BYTES) return undefined;
    const fields = new Map<string, string>();
    for (const [, name = "", quoted, plain] of token.matchAll(DIRECTIVE)) {
      fields.set(name, quoted?.replaceAll(/\\(.)/g, "$1") ?? plain ?? "");
    }
    const user = fields.get("username") ?? "";
    const password = this.passwords.get(user);
    if (password === undefined || fields.get("nonce") !== this.nonce) return undefined;
    const expected = Buffer.from(digest(fields, password, "AUTHENTICATE"));
    const given = Buffer.from(fields.get("response") ?? "");
    if (given.length !== expected.length || !timingSafeEqual(given, expected)) return undefined;
    return { token: `rspauth=${digest(fields, password, "")}`, user };
  }
}

/** Whether a user has this password, for a client that sends the password itself. */
export function hasPassword(passwords: ReadonlyMap<string, string>, user: string, given: string): boolean {
  const password = passwords.get(user);
  return timingSafeEqual(md5(given).digest(), md5(password ?? "").digest()) && password !== undefined;
}

/**
 * Computes the response value of RFC 2831, section 2.1.2.1. For the server's own response, `method` is empty (section
 * 2.1.3).
 */
function digest(fields: ReadonlyMap<string, string>, password: string, method: string): string {
  const at = (name: string): string => fields.get(name) ?? "";
  const secret = md5(`${at("username")}:${at("realm")}:${password}`).digest();
  const a1 = md5(secret).update(`:${at("nonce")}:${at("cnonce")}`);
  const authorization = fields.get("authzid");
  if (authorization !== undefined) a1.update(`:${authorization}`);
  const a2 = md5(`${method}:${at("digest-uri")}`).digest("hex");
  const proof = [a1.digest("hex"), at("nonce"), at("nc"), at("cnonce"), at("qop") || "auth", a2];
  return md5(proof.join(":")).digest("hex");
}

function md5(input: string | Uint8Array): ReturnType<typeof createHash> {
  return createHash("md5").update(input);
}
