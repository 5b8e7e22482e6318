import assert from "node:assert/strict";
import { createHmac, createSecretKey, generateKeyPairSync, type KeyObject } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";

import { authCommand } from "../../state/commands.ts";
import { run } from "../../state/requests.fixture.ts";
import { EtcdStore } from "../../state/store.ts";
import { JsonWebTokens } from "./json-web-tokens.ts";
import { readTokenOptions, tokensFor } from "./token-options.ts";

function storeWithRoot(): EtcdStore {
  const store = new EtcdStore();
  run(
    store,
    authCommand({ type: "addUser", name: "root", password: "hash" }),
    authCommand({ type: "grantRole", name: "root", role: "root" }),
    authCommand({ type: "enable", secret: "secret" }),
  );
  return store;
}

const rsa = generateKeyPairSync("rsa", { modulusLength: 2048 });
const p256 = generateKeyPairSync("ec", { namedCurve: "P-256" });
const ed25519 = generateKeyPairSync("ed25519");

function pem(key: KeyObject): string {
  return key.export({ format: "pem", type: key.type === "public" ? "spki" : "pkcs8" });
}

test("a simple token expires when it is not used, and only then", (t) => {
  t.mock.timers.enable({ apis: ["Date", "setInterval"], now: 1_000_000 });
  const store = storeWithRoot();
  const tokens = tokensFor(store, () => Date.now(), { type: "simple", ttlMs: 1000 });
  const token = tokens.issue(store.accounts.user("root")!);
  assert.ok(typeof token === "string");
  for (let i = 0; i < 5; i++) {
    t.mock.timers.tick(900);
    assert.equal(tokens.callerOf(token)?.user, "root");
  }
  t.mock.timers.tick(1001);
  assert.equal(tokens.callerOf(token), undefined);
  assert.equal(tokens.callerOf(token), undefined, "also when it was forgotten");
  tokens.close();
});

test("a simple token that was issued while the clock was ahead is rejected once the clock is corrected", (t) => {
  t.mock.timers.enable({ apis: ["Date", "setInterval"], now: 5_000_000 });
  const store = storeWithRoot();
  const tokens = tokensFor(store, () => Date.now(), { type: "simple", ttlMs: 1000 });
  const token = tokens.issue(store.accounts.user("root")!);
  assert.ok(typeof token === "string");
  t.mock.timers.setTime(4_999_500);
  assert.equal(tokens.callerOf(token)?.user, "root", "clocks may differ by its lifetime");
  t.mock.timers.setTime(1_000_000);
  assert.equal(tokens.callerOf(token), undefined);
  tokens.close();
});

test("JSON web tokens are valid until they expire, for the key and the method that signed them", (t) => {
  t.mock.timers.enable({ apis: ["Date"], now: 1_000_000 });
  const directory = mkdtempSync(path.join(tmpdir(), "quorate-jwt-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const file = (name: string, text: string): string => {
    const full = path.join(directory, name);
    writeFileSync(full, text);
    return full;
  };
  const pairs = [
    ["RS256", rsa],
    ["PS512", rsa],
    ["ES256", p256],
    ["EdDSA", ed25519],
  ] as const;
  const store = storeWithRoot();
  const user = store.accounts.user("root")!;
  for (const [method, { privateKey, publicKey }] of pairs) {
    const begin = `jwt,sign-method=${method},ttl=1m30s`;
    const key = file(`${method}.pem`, pem(privateKey));
    const signing = tokensFor(store, () => Date.now(), readTokenOptions(`${begin},priv-key=${key}`));
    const shown = file(`${method}-public.pem`, pem(publicKey));
    const checking = tokensFor(store, () => Date.now(), readTokenOptions(`${begin},pub-key=${shown}`));
    const token = signing.issue(user);
    assert.ok(typeof token === "string");
    assert.ok(typeof checking.issue(user) !== "string", "a public key signs nothing");
    const expected = { user: "root", authRevision: store.accounts.revision };
    for (const tokens of [signing, checking]) assert.deepEqual(tokens.callerOf(token), expected);
    const [header, payload, signature] = token.split(".");
    const none = Buffer.from('{"alg":"none"}').toString("base64url");
    const secret = tokensFor(store, () => Date.now(), readTokenOptions(`jwt,sign-method=HS256,priv-key=${shown}`));
    const forged = secret.issue(user);
    assert.ok(typeof forged === "string");
    for (const other of [`${none}.${payload}.`, `${header}.${payload}.AA`, `x${signature}`, forged]) {
      assert.equal(checking.callerOf(other), undefined, `${method} ${other}`);
    }
    t.mock.timers.tick(90_000);
    assert.equal(checking.callerOf(token), undefined);
    assert.deepEqual(checking.callerOf(token, true), expected, "enough to renew a lease");
    assert.equal(checking.callerOf(forged, true), undefined);
  }
});

test("a JSON Web Token of another issuer needs no expiry time, but an invalid one is rejected", () => {
  const { accounts } = storeWithRoot();
  const key = createSecretKey(Buffer.from("shared"));
  const tokens = new JsonWebTokens(() => accounts, Date.now, { method: "HS256", key, ttlMs: 1000 });
  const userOf = (claims: object): string | undefined => {
    const text = [{ alg: "HS256" }, { username: "root", revision: accounts.revision, ...claims }]
      .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
      .join(".");
    const signature = createHmac("sha256", key).update(text).digest("base64url");
    return tokens.callerOf(`${text}.${signature}`)?.user;
  };
  assert.deepEqual([{}, { exp: 1 }, { exp: "never" }].map(userOf), ["root", undefined, undefined]);
});

test("invalid --auth-token options are rejected with a reason", () => {
  const cases = {
    other: /simple or jwt/,
    "jwt,sign-method=RS256": /priv-key/,
    "jwt,sign-method=none,priv-key=x": /one of HS256/,
    "jwt,sign-method=HS256,priv-key=/nowhere": /ENOENT/,
    "jwt,sign-method=HS256,priv-key=/nowhere,ttl=5": /duration/,
    "jwt,colour=red": /"colour=red"/,
  };
  for (const [text, reason] of Object.entries(cases)) {
    assert.throws(() => readTokenOptions(text), reason, text);
  }
});
