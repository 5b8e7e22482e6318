import assert from "node:assert/strict";
import dgram from "node:dgram";
import net from "node:net";
import { type TestContext, test } from "node:test";

import type { Part } from "@quorate/gossip";
import { Random } from "@quorate/kernel";
import { until } from "@quorate/testkit/wait";

import { run, type Running } from "../service-harness.fixture.ts";
import { Keyring } from "../wire/keyring.ts";
import { encodePacket } from "../wire/packet.ts";
import { PARTS } from "../wire/samples.fixture.ts";

/** Two agents in a cluster, and a UDP socket that is not a member. */
async function pair(
  t: TestContext,
  keyring?: () => Keyring,
): Promise<{ a: Running; b: Running; outsider: dgram.Socket }> {
  const a = await run(t, "a", { keyring: keyring?.() });
  const b = await run(t, "b", { keyring: keyring?.() });
  await b.service.agent.join([a.address], false);
  const outsider = dgram.createSocket("udp4");
  await new Promise<void>((resolve) => outsider.bind(0, "127.0.0.1", resolve));
  t.after(() => outsider.close());
  return { a, b, outsider };
}

function send(socket: dgram.Socket, to: Running, bytes: Uint8Array): Promise<void> {
  return new Promise((resolve) => socket.send(bytes, to.addresses.gossip.port, "127.0.0.1", () => resolve()));
}

const statuses = ({ service }: Running): string =>
  service.agent
    .members()
    .map(({ name, status }) => `${name} ${status}`)
    .toSorted()
    .join(", ");

test("thousands of damaged packets are counted, logged once a minute, and have no effect", async (t) => {
  const { a, b, outsider } = await pair(t);
  const random = new Random(7);
  const whole = encodePacket(
    { type: "packet", parts: PARTS.slice(0, 6), checksum: false },
    { keyring: undefined, compress: false },
  );
  for (let i = 0; i < 3000; i++) {
    const bytes = whole.slice(0, 1 + random.below(whole.length));
    // The first byte makes each message incomplete or invalid.
    bytes[0] = [200, 9, 7, 3, 244][i % 5]!;
    for (let change = 0; change < 4; change++) bytes[1 + random.below(Math.max(1, bytes.length - 1))] = 0xc1;
    await send(outsider, a, bytes.subarray(0, 1400));
  }
  const faults = (): number =>
    Object.values(a.service.agent.counters.packetFaults).reduce((sum, count) => sum + count, 0);
  await until("the packets were received", () => faults() > 1000);
  const lines = a.log.filter((line) => line.includes("damaged packet"));
  assert.ok(lines.length >= 1 && lines.length < 60, `${lines.length} lines`);
  await until("both members are alive", () => statuses(a) === "a alive, b alive" && statuses(b) === "a alive, b alive");
});

test("replayed packets have no effect", async (t) => {
  const { a, b, outsider } = await pair(t);
  await until("both are members", () => statuses(a) === "a alive, b alive");
  const old = encodePacket(
    {
      type: "packet",
      checksum: false,
      parts: [
        {
          type: "alive",
          node: "b",
          address: "127.0.0.1:1",
          incarnation: 0,
          meta: new Uint8Array(0),
          versions: [1, 5, 2, 2, 5, 5],
        },
        { type: "dead", node: "b", incarnation: 0, from: "x" },
        { type: "suspect", node: "b", incarnation: 0, from: "x" },
      ],
    },
    { keyring: undefined, compress: false },
  );
  for (let i = 0; i < 50; i++) await send(outsider, a, old);
  await b.service.agent.userEvent("later", new Uint8Array(0), false);
  assert.equal(statuses(a), "a alive, b alive");
  assert.equal(a.service.agent.members().find(({ name }) => name === "b")?.address, b.address);
});

test("an agent with a key rejects plain packets and streams", async (t) => {
  const key = new Uint8Array(32).fill(5);
  const { a, outsider } = await pair(t, () => new Keyring([key]));
  const plain = encodePacket(
    { type: "packet", parts: PARTS, checksum: false },
    { keyring: undefined, compress: false },
  );
  const other = encodePacket(
    { type: "packet", parts: PARTS, checksum: false },
    { keyring: new Keyring([new Uint8Array(32)]), compress: false },
  );
  await send(outsider, a, plain);
  await send(outsider, a, other);
  await until("both packets were rejected", () => a.service.agent.counters.packetFaults.encryption === 2);
  const c = await run(t, "c");
  await assert.rejects(
    c.service.agent.join([a.address], false),
    /Encryption is configured|encryption is not configured|no address/,
  );
  await until("the stream was rejected", () => a.service.agent.counters.streamFaults.message > 0);
  assert.equal(statuses(a), "a alive, b alive");
  assert.equal(statuses(c), "c alive");
});

test("silent connections and incomplete messages do not keep other nodes from joining", async (t) => {
  const { a, b } = await pair(t);
  let closed = 0;
  const dial = (bytes: Uint8Array): Promise<net.Socket> =>
    new Promise((resolve) => {
      const socket = net.connect(a.addresses.gossip.port, "127.0.0.1", () => {
        socket.write(bytes);
        resolve(socket);
      });
      socket.on("error", () => {});
      socket.on("close", () => closed++);
      t.after(() => socket.destroy());
    });
  for (let i = 0; i < 140; i++) await dial(Uint8Array.from([6, 0x83]));
  assert.equal(await b.service.agent.join([a.address], false), 1);
  await until("the timeout of streams has closed all", () => closed === 140, 20_000);
});

test("a malformed message over a stream is answered with the reason", async (t) => {
  const { a } = await pair(t);
  const socket = net.connect(a.addresses.gossip.port, "127.0.0.1", () => {
    socket.write(Uint8Array.from([77, 1, 2, 3]));
  });
  t.after(() => socket.destroy());
  const reply = await new Promise<Buffer>((resolve) => socket.once("data", resolve));
  // The reply must be memberlist's error message (type 13), possibly wrapped in a compress message (type 9).
  assert.ok(reply[0] === 13 || reply[0] === 9);
});

test("incomplete messages of all connections together have a memory limit", async (t) => {
  const keyring = new Keyring([new Uint8Array(32)]);
  const a = await run(t, "a", { keyring, protocol: { streamTimeoutMs: 300_000 } });
  const announced = Uint8Array.from([10, 1, 0x40, 0, 0]);
  const most = new Uint8Array(19 << 20);
  let refused = 0;
  await Promise.all(
    Array.from({ length: 12 }, async () => {
      const socket = net.connect(a.addresses.gossip.port, "127.0.0.1");
      socket.on("error", () => {});
      t.after(() => socket.destroy());
      socket.write(announced);
      socket.write(most);
      await new Promise((resolve) => {
        socket.once("close", () => (refused++, resolve(undefined)));
        socket.once("drain", resolve);
      });
    }),
  );
  assert.ok(refused >= 8, `${refused} connections were refused`);
});

test("invalid addresses of members do not stop the agent", async (t) => {
  const { a, outsider } = await pair(t);
  const versions = [1, 5, 2, 2, 5, 5] as const;
  const nowhere = ["127.0.0.1:0", "0.0.0.0:0", "255.255.255.255:9", "[::1]:7946", "[ff02::1]:0"];
  const parts = nowhere.flatMap((address, i): Part[] => [
    { type: "alive", node: `x${i}`, address, incarnation: 1, meta: new Uint8Array(0), versions },
    { type: "ping", seq: i, node: "a", source: { name: "x", address } },
    { type: "indirectPing", seq: i, node: "x", target: address, nack: true, source: { name: "x", address } },
    {
      type: "user",
      body: {
        type: "query",
        ltime: 1 + i,
        id: i,
        source: address,
        sourceNode: "x",
        filters: [],
        ack: true,
        noBroadcast: false,
        relayFactor: 2,
        timeoutMs: 1000,
        name: "x",
        payload: new Uint8Array(0),
      },
    },
  ]);
  const layers = { keyring: undefined, compress: false };
  for (const part of parts) {
    await send(outsider, a, encodePacket({ type: "packet", parts: [part], checksum: false }, layers));
  }
  await until("all are in the member list", () => a.service.agent.members().length === 2 + nowhere.length);
  await until("packets to them were dropped", () => a.service.agent.counters.packetsDropped > 0);
  await a.service.agent.userEvent("still there", new Uint8Array(0), false);
});
