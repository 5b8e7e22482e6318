import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { test } from "node:test";
import { rootCertificates } from "node:tls";

import { keyStoreToPem, trustStoreToPem } from "./pkcs12.ts";

test("a trust store gives its certificates, only with its password, and is no key store", () => {
  const input = rootCertificates
    .slice(0, 2)
    .map((pem) => new X509Certificate(pem))
    .join("");
  const store = execFileSync("openssl", ["pkcs12", "-export", "-nokeys", "-passout", "pass:secret"], { input });
  assert.equal(trustStoreToPem(store, "secret"), input);
  assert.throws(() => trustStoreToPem(store, "wrong"), /mac verify failure/);
  assert.throws(() => keyStoreToPem(store, "secret"), /no key/);
});
