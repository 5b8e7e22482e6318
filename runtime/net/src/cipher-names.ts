/** The names of cipher suites: Go and Java use those of IANA, Node those of OpenSSL. */

import { getCiphers } from "node:tls";

/**
 * OpenSSL's name of a suite such as `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`; undefined if Node does not support it. Suites
 * of TLS 1.3 keep their names, which begin with `TLS_`.
 */
export function openSslCipher(suite: string): string | undefined {
  const [, exchange, cipher = ""] = /^TLS_(\w+)_WITH_(\w+)$/.exec(suite) ?? [];
  const short = cipher
    .replace(/^AES_/, "AES")
    .replace("_CBC", "")
    .replace(/(?<=POLY1305)_SHA256$/, "");
  const parts = exchange === "RSA" ? short : `${exchange}_${short}`;
  const name = exchange === undefined ? suite : parts.replaceAll("_", "-");
  return getCiphers().includes(name.toLowerCase()) ? name : undefined;
}
