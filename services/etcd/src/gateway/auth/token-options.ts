/** Selects the kind of token that clients get, according to etcd's `--auth-token` flag. */

import { createPrivateKey, createPublicKey, createSecretKey, type KeyObject } from "node:crypto";
import { readFileSync } from "node:fs";

import { type EtcdStore } from "../../state/store.ts";
import { JsonWebTokens, type JwtOptions, SIGN_METHODS, type SignMethod } from "./json-web-tokens.ts";
import { SimpleTokens, type Tokens } from "./tokens.ts";

export type TokenOptions =
  | {
      readonly type: "simple";
      /** Time without a use after which a token expires. */
      readonly ttlMs: number;
    }
  | ({ readonly type: "jwt" } & JwtOptions);

const MINUTES = 60_000;
const UNITS: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: MINUTES, h: 60 * MINUTES };
const SIMPLE: TokenOptions = { type: "simple", ttlMs: 5 * MINUTES };

/**
 * Creates the configured kind of tokens.
 * @param wallMs - Returns the wall-clock time, on which all members must agree.
 */
export function tokensFor(store: EtcdStore, wallMs: () => number, options: TokenOptions = SIMPLE): Tokens {
  const accounts = () => store.accounts;
  return options.type === "jwt"
    ? new JsonWebTokens(accounts, wallMs, options)
    : new SimpleTokens(accounts, wallMs, options.ttlMs);
}

/**
 * Reads `simple`, or `jwt,sign-method=RS256,priv-key=FILE,ttl=10m`, with the key from its file.
 *
 * @throws Error with the reason if the text is invalid
 */
export function readTokenOptions(text: string): TokenOptions {
  const [type, ...pairs] = text.split(",");
  if (type === "simple" && pairs.length === 0) return SIMPLE;
  if (type !== "jwt") throw new Error("the token type must be simple or jwt");
  const given = new Map(
    pairs.map((pair) => {
      const [name = "", value = "", ...rest] = pair.split("=");
      const isKnown = ["sign-method", "priv-key", "pub-key", "ttl"].includes(name);
      if (!isKnown || value === "" || rest.length > 0) {
        throw new Error(`"${pair}" must be sign-method=, priv-key=, pub-key= or ttl= with a value`);
      }
      return [name, value];
    }),
  );
  const method = SIGN_METHODS.find((each) => each === given.get("sign-method"));
  if (method === undefined) throw new Error(`sign-method must be one of ${SIGN_METHODS.join(", ")}`);
  const ttlMs = durationOf(given.get("ttl") ?? "5m");
  return { type, method, key: keyFor(method, given), ttlMs };
}

/** Parses a duration in Go's syntax, such as `90s` or `1h30m`, to milliseconds. */
function durationOf(text: string): number {
  if (!/^(?:\d+(?:ms|s|m|h))+$/.test(text)) throw new Error("ttl must be a duration, such as 5m");
  const parts = text.matchAll(/(\d+)(ms|s|m|h)/g);
  return [...parts].reduce((sum, [, count, unit]) => sum + Number(count) * UNITS[unit!]!, 0);
}

function keyFor(method: SignMethod, given: ReadonlyMap<string, string>): KeyObject {
  const file = given.get("priv-key") ?? given.get("pub-key");
  if (file === undefined) throw new Error("jwt needs priv-key=FILE, or pub-key=FILE to only verify tokens");
  const content = readFileSync(file);
  if (method.startsWith("HS")) return createSecretKey(content);
  const key = given.has("priv-key") ? createPrivateKey(content) : createPublicKey(content);
  const type = method === "EdDSA" ? "ed25519" : method.startsWith("ES") ? "ec" : "rsa";
  if (key.asymmetricKeyType !== type) throw new Error(`${method} needs a key of type ${type}`);
  return key;
}
