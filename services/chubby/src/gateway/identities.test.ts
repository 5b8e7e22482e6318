import assert from "node:assert/strict";
import { Socket } from "node:net";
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

const TOKEN = "a-long-and-random-token";

test("a line of the tokens that is not a name and a long token is refused by its number, without its text", () => {
  const lines = [`operator = ${TOKEN}`, `operator=${TOKEN}`, `operator: ${TOKEN}`, "operator 4711", `bob ${TOKEN}-2`];
  for (const line of lines) {
    const refusal = ({ message }: Error): boolean => message.startsWith("line 3 ") && !/random|4711/.test(message);
    assert.throws(() => new Identities(`ann ${TOKEN}-2\r\n\r\n${line}\r\n`), refusal, line);
  }
});

test("a comment among the tokens gives nobody a name", () => {
  const identities = new Identities(`# ${TOKEN}\nann\t${TOKEN}-2\r\n`);
  const of = (token: string) => identities.of({ socket: new Socket(), authorization: `Bearer ${token}` });
  assert.deepEqual([of(TOKEN), of(`${TOKEN}-2`)], [[], ["ann"]]);
});
