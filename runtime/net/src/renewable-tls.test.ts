import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { test, type TestContext } from "node:test";
import tls, { type TLSSocket } from "node:tls";

import { MalformedInput } from "@quorate/kernel";
import { Authority, localCredentials } from "@quorate/testkit/authority";

import type { Address } from "./address.ts";
import { PeerWarnings } from "./peer-warnings.ts";
import { Port } from "./port.ts";
import { RenewableTls } from "./renewable-tls.ts";
import { RevocationLists } from "./revocation-lists.ts";

const { ca: SERVER_AUTHORITY, cert, key } = localCredentials();
const authority = new Authority("authority of clients");
const FIRST_CLIENT = authority.issue({ names: ["first"] });
const SECOND_CLIENT = authority.issue({ names: ["second"] });
const [AUTHORITY, FIRST, SECOND] = [authority.pem, FIRST_CLIENT.cert, SECOND_CLIENT.cert];
const NOTHING_REVOKED = authority.revocationList();
const FIRST_REVOKED = authority.revocationList(FIRST);

test("a list names the certificates that were revoked", () => {
  const [first, second] = [new X509Certificate(FIRST), new X509Certificate(SECOND)];
  const lists = new RevocationLists(NOTHING_REVOKED + FIRST_REVOKED);
  assert.deepEqual([lists.includes(first), lists.includes(second)], [true, false]);
  assert.equal(new RevocationLists(NOTHING_REVOKED).includes(first), false);
  assert.equal(lists.includes(undefined), false);
});

test("input that is not a revocation list is rejected", () => {
  assert.throws(() => new RevocationLists(FIRST), MalformedInput);
  const [head, ...lines] = FIRST_REVOKED.split("\n");
  const cut = [head, ...lines.slice(2)].join("\n");
  assert.throws(() => new RevocationLists(cut), MalformedInput);
});

/** Creates a port that greets the clients whose certificate is signed by the test CA. */
async function greeter(t: TestContext) {
  const options = { cert, key, ca: AUTHORITY, requestCert: true, rejectUnauthorized: true };
  const renewable = new RenewableTls(options);
  const warned: string[] = [];
  const served = t.mock.fn();
  const port = new Port({
    tls: renewable,
    onConnection: ({ socket, handshakeDone }) => {
      served();
      handshakeDone();
      socket.resume().write("hello");
    },
    warnings: new PeerWarnings((_from, text) => warned.push(text)),
  });
  t.after(() => port.close());
  return { options, renewable, warned, served, address: await port.listen({ host: "127.0.0.1", port: 0 }) };
}

/** Connects, and resolves to the connection once it is greeted, or to undefined if it is closed first. */
async function greeted(
  address: Address,
  client: { readonly cert: string; readonly key: string },
  ca: string = SERVER_AUTHORITY,
): Promise<TLSSocket | undefined> {
  const socket = tls.connect({ ...address, ...client, ca, servername: "localhost" });
  socket.on("error", () => {});
  const closed = once(socket, "close").then(() => undefined);
  return Promise.race([once(socket, "data").then(() => socket), closed]);
}

test("a client with a revoked certificate is disconnected and refused, others stay", async (t) => {
  const { address, options, renewable, warned } = await greeter(t);
  const [first, second] = [await greeted(address, FIRST_CLIENT), await greeted(address, SECOND_CLIENT)];
  assert.ok(first !== undefined && second !== undefined);
  const ended = once(first, "close");
  renewable.renew({ ...options, revoked: new RevocationLists(FIRST_REVOKED) });
  await ended;
  assert.equal(await greeted(address, FIRST_CLIENT), undefined);
  assert.deepEqual(warned, ["its certificate was revoked"]);
  assert.equal(second.destroyed, false);
  second.destroy();
});

test("a client is disconnected when its certificate expires", async (t) => {
  const { address, warned } = await greeter(t);
  const now = Date.parse(new X509Certificate(FIRST_CLIENT.cert).validTo) - 60_000;
  t.mock.timers.enable({ apis: ["setTimeout", "Date"], now });
  const ended = once((await greeted(address, FIRST_CLIENT))!, "close");
  t.mock.timers.tick(60_000);
  assert.equal(warned.length, 0);
  t.mock.timers.tick(1000);
  assert.deepEqual(warned, ["its certificate has expired"]);
  await ended;
});

test("a client is not served if TLS has accepted its expired certificate", async (t) => {
  const { address, served } = await greeter(t);
  const now = Date.parse(new X509Certificate(FIRST_CLIENT.cert).validTo) + 1000;
  t.mock.timers.enable({ apis: ["Date"], now });
  assert.equal(await greeted(address, FIRST_CLIENT), undefined);
  assert.equal(served.mock.callCount(), 0);
});

test("a client is disconnected when its authority is removed, and stays when another one is", async (t) => {
  const { address, options, renewable, warned } = await greeter(t);
  const ended = once((await greeted(address, FIRST_CLIENT))!, "close");
  renewable.renew({ ...options, ca: [options.ca, options.cert] });
  renewable.renew(options);
  assert.equal(warned.length, 0);
  renewable.renew({ ...options, ca: options.cert });
  assert.deepEqual(warned, ["closed: a trusted CA was removed"]);
  await ended;
});

test("new connections get the new certificate, without a restart of the port", async (t) => {
  const { address, options, renewable } = await greeter(t);
  const before = await greeted(address, SECOND_CLIENT);
  assert.equal(before?.getPeerX509Certificate()?.subject, new X509Certificate(cert).subject);
  renewable.renew({ ...options, ...FIRST_CLIENT });
  const connect = tls.connect({ ...address, ...SECOND_CLIENT, ca: AUTHORITY, checkServerIdentity: () => undefined });
  await once(connect, "data");
  assert.equal(connect.getPeerX509Certificate()?.subject, "CN=first");
  connect.destroy();
  before.destroy();
});
