import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { test } from "node:test";

import { bytes, encode, uint, Writer } from "@quorate/kernel";
import { type Address, beginFrame, endFrame, parseAddress, PeerWarnings, Turn } from "@quorate/net";
import { Authority } from "@quorate/testkit/authority";
import { TcpProxy } from "@quorate/testkit/proxy";
import { until } from "@quorate/testkit/wait";
import { Wire } from "@quorate/testkit/wire";

import type { Refusal } from "../../core/refusals.ts";
import type { Departure } from "../../core/membership.ts";
import { DisksInMemory, freshDisk } from "../members/known-disks.fixture.ts";
import type { PeerTls } from "./certificates.ts";
import { answerCodec, NEWEST_VERSION } from "./handshake.ts";
import { Transport } from "./transport.ts";

const LOOPBACK: Address = { host: "127.0.0.1", port: 0 };
const GROUP = 1;

/** One end of a connection, with everything it has received. */
class End {
  departure: Departure = undefined;
  position = 0;
  readonly disks: DisksInMemory = new DisksInMemory();
  readonly received: number[] = [];
  readonly warned: string[] = [];
  private readonly refusals: Refusal[] = [];
  private ups = 0;
  readonly transport: Transport;

  constructor(node: string, peers: ReadonlyMap<string, Address>, tls?: PeerTls) {
    this.transport = new Transport({
      tls,
      identity: { node, cluster: "c", disk: freshDisk(node) },
      settings: () => [],
      listen: LOOPBACK,
      peers: peers.keys(),
      addressOf: (peer) => peers.get(peer),
      known: this.disks,
      durablePosition: () => this.position,
      departure: () => this.departure,
      turn: new Turn(),
      frameBytes: 1000,
      onPeer: (_peer, state) => {
        if (state === "up") this.ups++;
      },
      onRefused: (_peer, { reason }) => {
        this.refusals.push(reason);
      },
      warnings: new PeerWarnings((_from, text) => this.warned.push(text)),
    });
    this.transport.register(GROUP, {
      accept: (_from, reader) => {
        this.received.push(uint.read(reader));
      },
    });
  }

  async isUp(times: number = 1): Promise<void> {
    await until(() => this.ups >= times);
  }

  async isRefused(): Promise<Refusal | undefined> {
    await until(() => this.refusals.length > 0);
    return this.refusals[0];
  }

  async has(count: number): Promise<readonly number[]> {
    await until(() => this.received.length >= count);
    return this.received;
  }
}

test("messages of a removed node are accepted until the removal is committed; then it is disconnected and rejected", async () => {
  const member = new End("n1", new Map([["n2", { host: "127.0.0.1", port: 1 }]]));
  const leaver = new End("n2", new Map([["n1", await member.transport.listen()]]));
  try {
    leaver.transport.connect();
    await leaver.isUp();
    member.departure = "pending";
    member.transport.retain(new Map());
    leaver.transport.send("n1", GROUP, uint, 7);
    assert.deepEqual(await member.has(1), [7]);

    member.departure = "certain";
    member.transport.retain(new Map());
    assert.equal(await leaver.isRefused(), "removedNode");
  } finally {
    await Promise.all([leaver.transport.close(), member.transport.close()]);
  }
});

test("a node receives the durable position of the member that it dials", async () => {
  const member = new End("n1", new Map([["n2", { host: "127.0.0.1", port: 1 }]]));
  const other = new End("n2", new Map([["n1", await member.transport.listen()]]));
  try {
    member.transport.connect();
    other.transport.connect();
    for (const position of [3, 17]) {
      member.position = position;
      await until(() => other.disks.get("n1")?.position === position);
    }
    assert.equal(member.disks.size, 0, "a hello without a certificate does not authenticate its sender");
  } finally {
    await Promise.all([other.transport.close(), member.transport.close()]);
  }
});

test("urgent messages pass in both directions while much data waits for a slow link", async (t) => {
  const [toSender, toReceiver] = [new Map([["n1", LOOPBACK]]), new Map([["n2", LOOPBACK]])];
  const [sender, receiver] = [new End("n1", toReceiver), new End("n2", toSender)];
  const wire = new Wire();
  const proxy = await TcpProxy.open(await receiver.transport.listen(), wire);
  t.after(() => Promise.all([sender.transport.close(), receiver.transport.close(), proxy.close()]));
  toReceiver.set("n2", parseAddress(proxy.address)!);
  toSender.set("n1", await sender.transport.listen());
  for (const end of [sender, receiver]) end.transport.connect();
  await Promise.all([sender.isUp(), receiver.isUp()]);
  wire.speed = { bitsPerSecond: 1e5 };
  const data = new Uint8Array(900);
  for (let i = 0; i < 30_000; i++) sender.transport.send("n2", GROUP + 1, bytes, data);
  sender.transport.send("n2", GROUP, uint, 1, true);
  assert.deepEqual(await receiver.has(1), [1]);
  receiver.transport.send("n1", GROUP, uint, 2, true);
  assert.deepEqual(await sender.has(1), [2]);
});

test("a connection that delivers nothing any more is replaced", async () => {
  const member = new End("n1", new Map([["n2", { host: "127.0.0.1", port: 1 }]]));
  const target = await member.transport.listen();
  const sockets: Socket[] = [];
  const relay = createServer((near) => {
    const far = connect(target.port, target.host);
    sockets.push(near, far);
    for (const socket of [near, far]) socket.on("error", () => {});
    near.pipe(far).pipe(near);
  }).listen(0, "127.0.0.1");
  await once(relay, "listening");
  const { port } = relay.address() as AddressInfo;
  const other = new End("n2", new Map([["n1", { host: "127.0.0.1", port }]]));
  // Keep advancing the member's position, so that it never has to report the same one twice.
  const sending = setInterval(() => {
    member.position++;
    other.transport.send("n1", GROUP, uint, 7);
  }, 50);
  try {
    member.transport.connect();
    other.transport.connect();
    await member.has(5);
    // Stop forwarding without closing the sockets, as when a machine or a cable between the nodes fails.
    for (const socket of sockets) socket.unpipe().pause();
    await member.has(member.received.length + 5);
    assert.equal(sockets.length, 4);
  } finally {
    clearInterval(sending);
    await Promise.all([other.transport.close(), member.transport.close()]);
    for (const socket of sockets) socket.destroy();
    relay.close();
  }
});

test("an answer counts for the member that was dialled, whatever name it contains", async () => {
  const identity = { node: "n3", cluster: "c", disk: freshDisk("n1") };
  const writer = new Writer();
  const frame = beginFrame(writer);
  writer.raw(encode(answerCodec, { type: "welcome", version: NEWEST_VERSION, identity, settings: [] }));
  endFrame(writer, frame);
  const answer = writer.finish();
  const member = createServer((socket) => socket.end(answer)).listen(0, "127.0.0.1");
  await once(member, "listening");
  const { port } = member.address() as AddressInfo;
  const other = new End("n2", new Map([["n1", { host: "127.0.0.1", port }]]));
  try {
    await other.transport.listen();
    other.transport.connect();
    await other.isUp();
    assert.deepEqual([...other.disks.keys()], ["n1"]);
  } finally {
    await other.transport.close();
    member.close();
  }
});

test("after a renewal, the expiry of the former certificate ends no connection", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout", "Date"], now: Date.now() });
  const authority = new Authority("peers");
  const former = authority.issue({ names: ["b"], until: new Date(Date.now() + 600_000) });
  const a = new End("a", new Map([["b", LOOPBACK]]), authority.credentials("a"));
  const peers = new Map([["a", await a.transport.listen()]]);
  const b = new End("b", peers, { ...former, ca: authority.pem });
  t.after(() => Promise.all([b.transport.close(), a.transport.close()]));
  b.transport.connect();
  await b.isUp();
  b.transport.renewTls(authority.credentials("b"));
  t.mock.timers.tick(30_000);
  await until(() => !b.transport.links.get("a")!.isUp);
  t.mock.timers.tick(1);
  await b.isUp(2);
  t.mock.timers.tick(600_000);
  assert.deepEqual(a.warned, []);
});
