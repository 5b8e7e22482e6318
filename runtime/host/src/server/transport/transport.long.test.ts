import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";

import { bytes, uint } from "@quorate/kernel";
import { type Address, parseAddress, PeerWarnings, Turn } from "@quorate/net";
import { Authority } from "@quorate/testkit/authority";
import { TcpProxy } from "@quorate/testkit/proxy";
import { until } from "@quorate/testkit/wait";
import { Wire } from "@quorate/testkit/wire";

import { ADMISSION } from "../../core/hosted-admission.ts";
import type { PeerTls } from "./certificates.ts";
import { Transport } from "./transport.ts";

const LOOPBACK: Address = { host: "127.0.0.1", port: 0 };
const GROUP = 1;

/** One end of a connection, with everything it has received. Unless a test says otherwise, a node's run is its name. */
class End {
  /** The runs that this end accepts in place of the peers' names. */
  readonly runs = new Map<string, string>();
  readonly received: number[] = [];
  readonly admissions: number[] = [];
  readonly warned: string[] = [];
  readonly states: string[] = [];
  readonly transport: Transport;
  private readonly peers: ReadonlyMap<string, Address | readonly Address[]>;

  constructor(node: string, peers: End["peers"], tls?: PeerTls, run: string = node) {
    this.peers = peers;
    this.transport = new Transport({
      tls,
      identity: { node, clusterToken: "c", run },
      settings: () => [],
      listen: LOOPBACK,
      addressesOf: (peer) => [peers.get(peer) ?? []].flat(),
      gateOf: (peer) => ({ run: this.runs.get(peer) ?? peer, isOpen: true }),
      turn: new Turn(),
      frameBytes: 1000,
      onPeer: (_peer, state) => this.states.push(state),
      onRefused: () => {},
      warnings: new PeerWarnings((_from, text) => this.warned.push(text)),
    });
    this.transport.register(GROUP, { accept: (_from, reader) => void this.received.push(uint.read(reader)) });
    this.transport.register(ADMISSION, { accept: (_from, reader) => void this.admissions.push(uint.read(reader)) });
  }

  connect(): void {
    this.transport.update([...this.peers.keys()]);
  }

  async is(state: string, times: number = 1): Promise<void> {
    await until(() => this.states.filter((each) => each === state).length >= times);
  }

  isUp(times: number = 1): Promise<void> {
    return this.is("up", times);
  }

  async has(count: number): Promise<readonly number[]> {
    await until(() => this.received.length >= count);
    return this.received;
  }
}

test("a run that is not accepted reaches only the admission process, which can answer it", async (t) => {
  const member = new End("n1", new Map());
  const toMember = new Map([["n1", await member.transport.listen()]]);
  const [real, copy] = [new End("n2", toMember), new End("n2", toMember, undefined, "copy")];
  t.after(() => Promise.all([member, real, copy].map(({ transport }) => transport.close())));
  for (const [index, end] of [real, copy].entries()) {
    end.connect();
    await end.isUp();
    end.transport.send("n1", GROUP, uint, index);
    await setImmediate();
    await setImmediate();
    end.transport.sendAdmission("n1", "", uint, index);
    await until(() => member.admissions.includes(index));
  }
  assert.deepEqual(member.received, [0]);
  member.transport.sendAdmission("n2", "n2", uint, 5);
  member.transport.sendAdmission("n2", "copy", uint, 6);
  await until(() => copy.admissions.length > 0 && real.admissions.length > 0);
  assert.deepEqual([real.admissions, copy.admissions], [[5], [6]]);
});

test("messages wait until the run at the peer's address is accepted", async (t) => {
  const member = new End("n1", new Map(), undefined, "second run");
  const other = new End("n2", new Map([["n1", await member.transport.listen()]]));
  t.after(() => Promise.all([member.transport.close(), other.transport.close()]));
  other.connect();
  await other.is("connected");
  other.transport.send("n1", GROUP, uint, 7);
  await setImmediate();
  await setImmediate();
  other.transport.sendAdmission("n1", "", uint, 1);
  await until(() => member.admissions.length > 0);
  assert.deepEqual(member.received, []);
  other.runs.set("n1", "second run");
  other.connect();
  assert.deepEqual(await member.has(1), [7]);
});

test("a link tries each of a member's addresses in turn", async (t) => {
  const member = new End("n1", new Map());
  const other = new End("n2", new Map([["n1", [{ host: "127.0.0.1", port: 1 }, await member.transport.listen()]]]));
  t.after(() => Promise.all([member.transport.close(), other.transport.close()]));
  other.connect();
  await other.isUp();
});

test("urgent messages pass in both directions while much data waits for a slow link", async (t) => {
  const [toSender, toReceiver] = [new Map([["n1", LOOPBACK]]), new Map([["n2", LOOPBACK]])];
  const [sender, receiver] = [new End("n1", toReceiver), new End("n2", toSender)];
  const wire = new Wire();
  const proxy = await TcpProxy.open(await receiver.transport.listen(), wire);
  t.after(() => Promise.all([sender.transport.close(), receiver.transport.close(), proxy.close()]));
  toReceiver.set("n2", parseAddress(proxy.address)!);
  toSender.set("n1", await sender.transport.listen());
  for (const end of [sender, receiver]) end.connect();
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
  const sending = setInterval(() => other.transport.send("n1", GROUP, uint, 7), 50);
  try {
    member.connect();
    other.connect();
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

test("after a renewal, the expiry of the former certificate ends no connection", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout", "Date"], now: Date.now() });
  const authority = new Authority("peers");
  const former = authority.issue({ names: ["b"], until: new Date(Date.now() + 600_000) });
  const a = new End("a", new Map([["b", LOOPBACK]]), authority.credentials("a"));
  const peers = new Map([["a", await a.transport.listen()]]);
  const b = new End("b", peers, { ...former, ca: authority.pem });
  t.after(() => Promise.all([b.transport.close(), a.transport.close()]));
  b.connect();
  await b.isUp();
  b.transport.renewTls(authority.credentials("b"));
  t.mock.timers.tick(30_000);
  await until(() => !b.transport.links.get("a")!.isUp);
  t.mock.timers.tick(1);
  await b.isUp(2);
  t.mock.timers.tick(600_000);
  assert.deepEqual(a.warned, []);
});

test("a peer is dialled ten times a second while only a port forwarder answers at its address", async (t) => {
  let attempts = 0;
  const forwarder = createServer((socket) => {
    attempts++;
    socket.destroy();
  }).listen(0, "127.0.0.1");
  await once(forwarder, "listening");
  const end = new End("a", new Map([["b", { ...LOOPBACK, port: (forwarder.address() as AddressInfo).port }]]));
  t.after(() => end.transport.close().then(() => forwarder.close()));
  const pauses = t.mock.method(globalThis, "setTimeout");
  end.connect();
  await until(() => attempts >= 8);
  // Without the limit, the pauses would have doubled beyond it by now.
  assert.ok(!pauses.mock.calls.some(({ arguments: [, ms] }) => ms === 160 || ms === 320));
});

test("a connection that was meant for another member carries no urgent messages", async (t) => {
  const [toOther, toMember] = [new Map<string, Address>(), new Map<string, Address>()];
  const [member, other] = [new End("n1", toOther), new End("n2", toMember)];
  t.after(() => Promise.all([member.transport.close(), other.transport.close()]));
  toOther.set("n2", await other.transport.listen());
  toMember.set("n1", await member.transport.listen());
  for (const end of [member, other]) end.connect();
  await Promise.all([member.isUp(), other.isUp()]);
  // The address of a third member now leads to n1 too.
  toMember.set("n3", toMember.get("n1")!);
  other.connect();
  await other.is("connected", 2);
  member.transport.send("n2", GROUP, uint, 7, true);
  assert.deepEqual(await other.has(1), [7]);
});
