/** Translates the names of cipher suites. Go and Java use IANA's names, whereas Node uses OpenSSL's. */

import { getCiphers } from "node:tls";

/**
 * Returns OpenSSL's name for a suite such as `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`, or undefined if Node does not
 * support it. TLS 1.3 suites keep their names, which begin with `TLS_`.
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
