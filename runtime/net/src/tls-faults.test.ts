import assert from "node:assert/strict";
import { Socket } from "node:net";
import { test } from "node:test";
import { createServer } from "node:tls";

import { isTlsHello, CLOSED_IN_HANDSHAKE, tlsFault, watchHandshakes } from "./tls-faults.ts";

function coded(code: string, more: object = {}): Error {
  return Object.assign(new Error("of OpenSSL"), { code }, more);
}

test("error codes of OpenSSL are explained, with old and new names", () => {
  const words: readonly (readonly [string, RegExp])[] = [
    ["CERT_HAS_EXPIRED", /has expired/],
    ["CERT_NOT_YET_VALID", /not valid yet/],
    ["DEPTH_ZERO_SELF_SIGNED_CERT", /not signed by a CA that is trusted here/],
    ["UNABLE_TO_VERIFY_LEAF_SIGNATURE", /not signed by a CA that is trusted here/],
    ["UNABLE_TO_GET_ISSUER_CERT_LOCALLY", /not signed by a CA that is trusted here/],
    ["ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED", /requires a certificate, but got none/],
    ["ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE", /does not accept this end's certificate/],
    ["ERR_SSL_SSL/TLS_ALERT_BAD_CERTIFICATE", /does not accept this end's certificate/],
    ["ERR_SSL_TLSV1_ALERT_UNKNOWN_CA", /does not trust the CA/],
    ["ERR_SSL_WRONG_VERSION_NUMBER", /does not use TLS/],
    ["ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION", /no TLS version/],
  ];
  for (const [code, pattern] of words) assert.match(tlsFault(coded(code)) ?? "", pattern, code);
});

test("the reason of a failed write is found in its message", () => {
  const message = "write EPROTO 80:error:0A00010B:SSL routines:f:wrong version number:../s.c:350:";
  const error = Object.assign(new Error(message), { code: "EPROTO" });
  assert.match(tlsFault(error) ?? "", /does not use TLS/);
});

test("a certificate for another host is reported with the names that it has", () => {
  const cert = { subjectaltname: "DNS:n1, IP Address:10.0.0.1" };
  const error = coded("ERR_TLS_CERT_ALTNAME_INVALID", { host: "db.example", cert });
  assert.match(tlsFault(error) ?? "", /is for DNS:n1, IP Address:10\.0\.0\.1, not for db\.exam/);
});

test("errors without a relation to TLS are not explained", () => {
  assert.equal(tlsFault(coded("ECONNREFUSED")), undefined);
  assert.equal(tlsFault(new Error("anything")), undefined);
  assert.equal(tlsFault("a text"), undefined);
});

test("a ClientHello is recognised, and the preface of HTTP/2 is not one", () => {
  assert.ok(isTlsHello(Buffer.from([0x16, 0x03, 0x01, 0x02, 0x00])));
  assert.ok(!isTlsHello(Buffer.from("PRI * HTTP/2.0")));
  assert.ok(!isTlsHello(Buffer.alloc(0)));
});

test("a peer that abandons a handshake is suspected of rejecting the certificate only when it does so again", (t) => {
  let now = 0;
  t.mock.method(performance, "now", () => now);
  const server = createServer();
  const faults: string[] = [];
  watchHandshakes(server, (_from, fault) => faults.push(fault));
  // First a process with two connections is killed. Much later another process is killed, and then a client retries.
  for (now of [0, 1, 600_000, 601_000]) server.emit("tlsClientError", coded("ECONNRESET"), new Socket());
  assert.deepEqual(faults.slice(0, 3), [CLOSED_IN_HANDSHAKE, CLOSED_IN_HANDSHAKE, CLOSED_IN_HANDSHAKE]);
  assert.match(faults[3]!, /again: it may not accept this end's certificate/);
});
