import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { buffer } from "node:stream/consumers";
import { test, type TestContext } from "node:test";
import tls from "node:tls";

import { encode } from "@quorate/kernel";
import { parseAddress, RenewableTls } from "@quorate/net";
import { RevocationLists } from "@quorate/net/revocation-lists";
import { Authority, localCredentials } from "@quorate/testkit/authority";
import { until } from "@quorate/testkit/wait";

import { ANSWER, HELLO, REFUSALS } from "./handshake.ts";
import { A, B, C, CHAIN, isLinked, type Linked, OUTSIDER, problemOf, senderOf, startLinks } from "./links.fixture.ts";
import { validatorName } from "./peer-links.ts";

/** Makes a server forward each connection to a node, and returns the server's address. */
async function forward(t: TestContext, target: Linked, endsTls: boolean = false): Promise<string> {
  const address = parseAddress(target.address)!;
  const onConnection = (socket: net.Socket): void => {
    const other = endsTls ? tls.connect({ ...address, rejectUnauthorized: false }) : net.connect(address);
    for (const each of [socket, other]) t.after(() => each.on("error", () => {}).destroy());
    socket.on("error", () => {});
    socket.pipe(other.on("error", () => {})).pipe(socket);
  };
  const server = endsTls ? tls.createServer(localCredentials(), onConnection) : net.createServer(onConnection);
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  // The cast is safe because the server listens on TCP.
  return `127.0.0.1:${(server.address() as net.AddressInfo).port}`;
}

function framed(message: Uint8Array, length: number = message.length): Buffer {
  const prefix = Buffer.alloc(4);
  prefix.writeUInt32BE(length);
  return Buffer.concat([prefix, message]);
}

/** Connects without a key, says that it listens at `address`, and waits for the answer. */
async function unknownNode(t: TestContext, target: Linked, address: string = "", localAddress?: string) {
  const socket = net.connect({ ...parseAddress(target.address)!, ...(localAddress && { localAddress }) });
  const secure = tls.connect({ socket, rejectUnauthorized: false }).on("error", () => {});
  t.after(() => secure.destroy());
  secure.write(
    framed(encode(HELLO, { version: 1, chain: CHAIN, run: "", address, expected: "", key: "", signature: "" })),
  );
  await once(secure, "data");
  return secure;
}

test("two validators talk in both directions, although only one lists the other", async (t) => {
  const a = await startLinks(t, A);
  const b = await startLinks(t, B, { listed: [a] });
  await until("they are linked", () => isLinked(a, B) && isLinked(b, A));
  const long = "x".repeat(3 << 20);
  a.send(validatorName(B.address), long);
  b.send(validatorName(A.address), "to a");
  assert.equal((await senderOf(b, long)).validator, A.address);
  assert.equal((await senderOf(a, "to a")).validator, B.address);
});

test("a hello of another version is refused with that reason, whatever follows the version", async (t) => {
  const socket = tls.connect({ ...parseAddress((await startLinks(t, A)).address)!, rejectUnauthorized: false });
  t.after(() => socket.destroy());
  socket.write(framed(Uint8Array.of(2, 0xff)));
  assert.deepEqual(await buffer(socket), framed(encode(ANSWER, { type: "version" })));
});

test("a node that names a validator's key without having it is refused, whichever side dials", async (t) => {
  const a = await startLinks(t, A, { acceptsFollowers: true });
  const impostor = await startLinks(t, { ...OUTSIDER, address: B.address }, { listed: [a] });
  assert.equal(await problemOf(impostor), REFUSALS.proof);
  const c = await startLinks(t, C, { listed: [impostor] });
  assert.equal(await problemOf(c), REFUSALS.proof);
  assert.ok(!isLinked(a, B) && !isLinked(c, B));
});

test("a proof is worthless to a node in the middle that passes it on", async (t) => {
  const a = await startLinks(t, A);
  const b = await startLinks(t, B, { listed: [{ key: A.address, address: await forward(t, a, true) }] });
  assert.equal(await problemOf(b), REFUSALS.proof);
  assert.ok(!isLinked(a, B));
});

test("a listed peer cannot pass its connection on to a third validator", async (t) => {
  const a = await startLinks(t, A);
  const b = await startLinks(t, B, { listed: [{ key: C.address, address: await forward(t, a) }] });
  assert.equal(await problemOf(b), REFUSALS.key);
  assert.ok(!isLinked(a, B));
});

test("an advertised address never becomes a link between validators", async (t) => {
  const a = await startLinks(t, A, { acceptsFollowers: true });
  const b = await startLinks(t, B, { acceptsFollowers: true });
  b.send(await forward(t, a), "hello");
  assert.equal((await senderOf(a, "hello")).validator, undefined);
  assert.ok(!isLinked(a, B) && !isLinked(b, A));
});

test("an answer returns on its request's link, also if the validator has dialled the follower before", async (t) => {
  const a = await startLinks(t, A, { acceptsFollowers: true });
  const follower = await startLinks(t, undefined, { listed: [a], acceptsFollowers: true });
  a.send(follower.address, "gossip");
  await senderOf(follower, "gossip");
  follower.send(a.address, "request");
  a.send((await senderOf(a, "request")).address, "answer");
  assert.equal((await senderOf(follower, "answer")).address, a.address);
});

test("without followers, a node dials only its list", async (t) => {
  const a = await startLinks(t, A, { acceptsFollowers: true });
  const b = await startLinks(t, B);
  b.send(a.address, "hello");
  await until("it is unreachable", () => b.unreachable.includes(a.address));
  assert.deepEqual(a.received, []);
});

test("an unknown node cannot take the address of a listed validator", async (t) => {
  const a = await startLinks(t, A, { listed: [{ key: B.address, address: "127.0.0.1:1" }], acceptsFollowers: true });
  (await unknownNode(t, a, "127.0.0.1:1")).write(framed(Buffer.from("hello")));
  assert.notEqual((await senderOf(a, "hello")).address, "127.0.0.1:1");
});

test("a node is told why it is refused, and a listed key needs no --accept-followers", async (t) => {
  const a = await startLinks(t, A);
  assert.equal(await problemOf(await startLinks(t, OUTSIDER, { listed: [a] })), REFUSALS.followers);
  const advice = "if it runs one, upgrade all nodes of the chain together";
  assert.equal(
    await problemOf(await startLinks(t, B, { listed: [a], chain: "0x02" })),
    `${REFUSALS.chain}. A release with an earlier protocol between nodes can give this answer too: ${advice}`,
  );
  const c = await startLinks(t, C, { listed: [{ key: OUTSIDER.address, address: "127.0.0.1:1" }] });
  await startLinks(t, OUTSIDER, { listed: [c] });
  await until("the listed key is accepted", () => isLinked(c, OUTSIDER));
  assert.deepEqual(c.links.problems, new Map());
});

test("an expelled validator becomes an unknown node, and an admitted one a validator, without a new connection", async (t) => {
  const open = await startLinks(t, A, { acceptsFollowers: true });
  const closed = await startLinks(t, C);
  const b = await startLinks(t, B, { listed: [open, closed] });
  await until("they are linked", () => isLinked(b, A) && isLinked(b, C));
  for (const { links } of [open, closed]) links.setValidators([A.address, C.address]);
  assert.ok(!isLinked(closed, B));
  b.send(open.address, "expelled");
  assert.equal((await senderOf(open, "expelled")).validator, undefined);
  open.links.setValidators([A.address, B.address]);
  b.send(open.address, "admitted");
  assert.equal((await senderOf(open, "admitted")).validator, B.address);
});

test("a key has only one accepted link", async (t) => {
  const a = await startLinks(t, A);
  const first = await startLinks(t, B, { listed: [a] });
  await until("the first is linked", () => isLinked(first, A));
  await startLinks(t, B, { listed: [a] });
  await until("the first is dropped", () => !isLinked(first, A));
});

test("unknown nodes from one machine displace only each other", async (t) => {
  const a = await startLinks(t, A, { acceptsFollowers: true, unknownMax: 3 });
  const b = await startLinks(t, B, { listed: [a] });
  await until("they are linked", () => isLinked(b, A));
  const honest = await unknownNode(t, a, "", "127.0.0.2");
  const flood: tls.TLSSocket[] = [];
  for (let i = 0; i < 6; i++) flood.push(await unknownNode(t, a));
  await until("the oldest are closed", () => flood.filter((socket) => socket.destroyed).length === 4);
  honest.write(framed(Buffer.from("follower")));
  b.send(a.address, "validator");
  await Promise.all([senderOf(a, "follower"), senderOf(a, "validator")]);
});

test("a validator's messages are handled while unknown nodes have used up their budget", async (t) => {
  const heard: string[] = [];
  const a: Linked = await startLinks(t, A, {
    acceptsFollowers: true,
    // An unknown node's message counts as an hour of work.
    onMessage: ({ validator = "unknown" }) => {
      heard.push(validator);
      if (validator === "unknown") a.links["sharedBudget"].charge(3_600_000);
    },
  });
  const b = await startLinks(t, B, { listed: [a] });
  const message = framed(Buffer.from("flood"));
  (await unknownNode(t, a)).write(Buffer.concat([message, message, message]));
  await until("the first is heard", () => heard.length > 0);
  b.send(a.address, "vote");
  await until("the validator is heard", () => heard.includes(B.address));
  assert.deepEqual(heard, ["unknown", B.address]);
});

test("a message that is too long closes its link before it has arrived", async (t) => {
  const a = await startLinks(t, A, { acceptsFollowers: true });
  const socket = await unknownNode(t, a);
  socket.write(framed(new Uint8Array(), (16 << 20) + 1));
  await until("it is closed", () => socket.destroyed);
});

test("certificates decide about followers, and never about validators", async (t) => {
  const authority = new Authority("a's authority");
  const strict = { ...authority.credentials("a"), requestCert: true, rejectUnauthorized: true };
  const renewable = new RenewableTls(strict);
  const a = await startLinks(t, A, { acceptsFollowers: true, tls: renewable });
  const own = authority.credentials("b");
  const b = await startLinks(t, B, { listed: [a], tls: own });
  await startLinks(t, C, { listed: [a], tls: { ...localCredentials(), requestCert: true } });
  const trusted = await startLinks(t, OUTSIDER, { listed: [a], tls: own });
  await until("all are linked", () => [B, C, OUTSIDER].every((key) => isLinked(a, key)));
  const untrusted = await startLinks(t, undefined, { listed: [a], tls: localCredentials() });
  untrusted.send(a.address, "hello");
  assert.equal(await problemOf(untrusted), REFUSALS.certificate);

  renewable.renew({ ...strict, revoked: new RevocationLists(authority.revocationList(own.cert)) });
  await until("the follower is dropped", () => !isLinked(trusted, A));
  trusted.send(a.address, "hello");
  assert.equal(await problemOf(trusted), REFUSALS.certificate);
  assert.ok(isLinked(a, B) && isLinked(b, A));
});
