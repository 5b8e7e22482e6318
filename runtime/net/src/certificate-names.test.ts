import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { test } from "node:test";

import { Authority, localCredentials } from "@quorate/testkit/authority";

import { checkServerIdentity, isIssuedTo } from "./certificate-names.ts";

const { cert } = localCredentials();
const COMMON_NAME_ONLY = new Authority("authority").issue({ names: [], commonName: "n2" }).cert;

test("a certificate names its owner in subjectAltName, not in its common name", () => {
  assert.ok(isIssuedTo(new X509Certificate(cert), "localhost"));
  assert.ok(!isIssuedTo(new X509Certificate(cert), "n2"));
  assert.ok(!isIssuedTo(new X509Certificate(COMMON_NAME_ONLY), "n2"));
  assert.ok(!isIssuedTo(undefined, "n2"));
});

test("a server is identified only by the names and addresses in subjectAltName", () => {
  const check = (host: string, pem: string): string | undefined => {
    return checkServerIdentity(host, new X509Certificate(pem).toLegacyObject())?.message;
  };
  assert.equal(check("localhost", cert), undefined);
  assert.equal(check("127.0.0.1", cert), undefined);
  assert.equal(check("127.0.0.2", cert), "the certificate was not issued to 127.0.0.2");
  assert.equal(check("n2", COMMON_NAME_ONLY), "the certificate was not issued to n2");
});
