import assert from "node:assert/strict";
import { test } from "node:test";
import { TLSSocket } from "node:tls";

import { Identities } from "./identities.ts";

function namesOf(CN: unknown, subjectAltName?: string, authorized = true): readonly string[] {
  const socket: TLSSocket = Object.assign(Object.create(TLSSocket.prototype), {
    authorized,
    getPeerCertificate: () => ({ subject: { CN } }),
    getPeerX509Certificate: () => ({ subjectAltName }),
  });
  return new Identities().of({ socket, authorization: undefined });
}

test("a trusted certificate proves its DNS names, or else its common name, which never makes an operator", () => {
  assert.deepEqual(namesOf("ann"), ["ann"]);
  assert.deepEqual(namesOf("ann", "DNS:operator, IP Address:10.0.0.1"), ["operator"]);
  assert.deepEqual([namesOf("operator"), namesOf(["ann", "bob"]), namesOf("ann", undefined, false)], [[], [], []]);
});
