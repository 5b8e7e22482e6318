import assert from "node:assert/strict";
import { test } from "node:test";

import { DigestMd5Login } from "./digest-md5.ts";

const passwords = new Map([["chris", "secret"]]);

/** The example of RFC 2831, section 4, in which the server chose this nonce. */
const EXAMPLE =
  'charset=utf-8,username="chris",realm="elwood.innosoft.com",nonce="OA6MG9tEQGm2hh",nc=00000001,' +
  'cnonce="OA6MHXh6VqTrRk",digest-uri="imap/elwood.innosoft.com",' +
  "response=d388dad90d4bbd760a152321f2143af7,qop=auth";

test("the example of the specification logs in, and the server authenticates itself", () => {
  const login = new DigestMd5Login(passwords);
  Object.assign(login, { nonce: "OA6MG9tEQGm2hh" });
  assert.deepEqual(login.next(EXAMPLE), { token: "rspauth=ea40f60335c427b5527b84dbabcdfffd", user: "chris" });
});

test("a wrong password, an unknown user and an earlier login's nonce are rejected", () => {
  const login = new DigestMd5Login(passwords);
  assert.match(login.next("")!.token, /^realm="zk-sasl-md5",nonce="[^"]+",qop="auth"/);
  assert.equal(login.next(EXAMPLE), undefined);
  Object.assign(login, { nonce: "OA6MG9tEQGm2hh" });
  assert.equal(login.next(EXAMPLE.replace("d388", "d389")), undefined);
  assert.equal(login.next(EXAMPLE.replace("chris", "eve")), undefined);
});

test("a token of 4096 bytes or more is rejected before it is parsed", () => {
  const login = new DigestMd5Login(passwords);
  Object.assign(login, { nonce: "OA6MG9tEQGm2hh" });
  const padded = (bytes: number): string => `${EXAMPLE},unknown=`.padEnd(bytes, "x");
  assert.equal(login.next(padded(4096)), undefined);
  assert.equal(login.next(padded(4095))?.user, "chris");
});

test("a Kerberos ticket is rejected", () => {
  // A Kerberos (GSSAPI) client starts with a ticket, whereas a DIGEST-MD5 client starts with an empty token.
  assert.equal(new DigestMd5Login(new Map([["", ""]])).next("\x60\x82\x02\x1f\x06\x09"), undefined);
});
