import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { tlsFault } from "@quorate/net";

import { readQuorumTls } from "./quorum-tls.ts";
import { Settings } from "./settings.ts";

/** Self-signed for `CN=a.example`, without a subjectAltName, and valid for a hundred years. */
const CERTIFICATE = `-----BEGIN CERTIFICATE-----
MIIBIzCBywIUT/pqduJTnPt5JlFuWrd+EkBTX4owCgYIKoZIzj0EAwIwFDESMBAG
A1UEAwwJYS5leGFtcGxlMCAXDTI2MTIyNjA2Mjk1MVoYDzIxMjYxMjAyMDYyOTUx
WjAUMRIwEAYDVQQDDAlhLmV4YW1wbGUwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNC
AARXd173XYe6EzjV7ukB+K5S5GriRdg1P/NsaUd88NB5FIlsqUsv8zlZB7U9v1H5
ZySMSg/VG5S7Sl5fL7ocjdpvMAoGCCqGSM49BAMCA0cAMEQCIH3FbmeNw5UCytE7
JIyJoO6jMiZNUFWkGipCI9qko+CmAiAYDZMJB+X9Wq4sQwEQXVWq9MfetooI2NNo
GHefPP8QRw==
-----END CERTIFICATE-----
`;
/** The certificate's private key, encrypted with the password `secret`. */
const KEY = `-----BEGIN ENCRYPTED PRIVATE KEY-----
MIHjME4GCSqGSIb3DQEFDTBBMCkGCSqGSIb3DQEFDDAcBAg0jg7WQeOk+AICCAAw
DAYIKoZIhvcNAgkFADAUBggqhkiG9w0DBwQI1D4WLyhHvQcEgZAaJ8dFziY9FJ14
ZceMfmW+tejuO7ZqDLfS4yXAnuODFOrOnrq3H0Ds6CIzGtEX7BL5lNbknDgAgf7z
namFzGeeqYvdjNpufdiuTrBmbSzFB5cVzQilO6PMHiyzvfbItiTIKm3125iSWhlG
gLD3UJTqeQFs4qfrZPrfq/VuaBAql2e+7kKtcdnFSPyVwCrP+gA=
-----END ENCRYPTED PRIVATE KEY-----
`;

function configure(t: TestContext, password: string): Settings {
  const directory = mkdtempSync(path.join(tmpdir(), "quorate-quorum-tls-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const entries = new Map([
    ["sslQuorum", "true"],
    ["ssl.quorum.keyStore.type", "PEM"],
    ["fips-mode", "false"],
    ["portUnification", "true"],
  ]);
  const files = {
    "keyStore.location": KEY + CERTIFICATE,
    "keyStore.passwordPath": `${password}\n`,
    "trustStore.location": CERTIFICATE,
  };
  for (const [key, content] of Object.entries(files)) {
    writeFileSync(path.join(directory, key), content);
    entries.set(`ssl.quorum.${key}`, path.join(directory, key));
  }
  return new Settings("zoo.cfg", entries);
}

test("the common name counts in a certificate without a subjectAltName", (t) => {
  const { checkServerIdentity } = readQuorumTls(configure(t, "secret"))!;
  const certificate = new X509Certificate(CERTIFICATE).toLegacyObject();
  assert.equal(checkServerIdentity("a.example", certificate), undefined);
  assert.equal(
    tlsFault(checkServerIdentity("b.example", certificate)),
    "its certificate is for CN=a.example, not for b.example",
  );
});

test("portUnification is reported as a key without an effect", (t) => {
  const settings = configure(t, "secret");
  readQuorumTls(settings);
  assert.deepEqual(settings.unused, ["portUnification"]);
});

test("a wrong password of the key store is rejected at the start", (t) => {
  assert.throws(() => readQuorumTls(configure(t, "wrong")), {
    name: "ZooConfigError",
    message: /the right ssl\.quorum\.keyStore\.password/,
  });
});
