/**
 * Checks that our transports and storages pass the conformance suites, and that the suites catch deliberately broken
 * ones. IndexedDB is tested in Chromium, with the example.
 */

import assert from "node:assert/strict";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { after, describe, test } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { until } from "@quorate/testkit/wait";
import { WebSocket, WebSocketServer } from "ws";

import { storageIn } from "../members.fixture.ts";
import { memoryStorage } from "../memory-storage.ts";
import { tcpTransport } from "../node-defaults.ts";
import type { Storage, Transport } from "../options.ts";
import { broadcastChannelTransport, messagePortTransport } from "../port-transports.ts";
import { webSocketRelay, webSocketTransport } from "../web-socket-transport.ts";
import { type ConformanceCase, storageConformance, transportConformance } from "./index.ts";
import { kernelCases } from "./kernel-cases.ts";

/** Remembers the result for each key. */
function cached<T>(create: () => T): (key: string) => T {
  const values = new Map<string, T>();
  return (key) => values.getOrInsertComputed(key, create);
}

/**
 * Starts a WebSocket server with one message relay per URL path. The query parameter `member` simulates an
 * authenticated member name.
 */
async function relayServer(): Promise<{ url: string; server: WebSocketServer }> {
  const relayOf = cached(webSocketRelay);
  const server = new WebSocketServer({ host: "127.0.0.1", port: 0 });
  server.on("connection", (socket, { url = "" }) => {
    const [path = "", member] = url.split("?member=");
    relayOf(path)(socket, member);
  });
  after(() => server.close());
  await once(server, "listening");
  return { server, url: `ws://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

const { url: relay, server } = await relayServer();
const connect = (url: string) => new WebSocket(url);
const channelOf = cached(() => new MessageChannel());
const host = ownAddress();
const addresses = { a: `${host}:7001`, b: `${host}:7002`, c: `${host}:7003` };
const logger = { debug() {}, info() {}, warn() {}, error() {} };
const storageOf = cached(memoryStorage);

const SUITES: Record<string, readonly ConformanceCase[]> = {
  memoryStorage: storageConformance(cached(memoryStorage)),
  broadcastChannelTransport: transportConformance((_, cluster) => broadcastChannelTransport(cluster)),
  messagePortTransport: transportConformance((name, cluster) => {
    const portTo = (peer: string) =>
      channelOf(cluster + [name, peer].toSorted().join())[name < peer ? "port1" : "port2"];
    return messagePortTransport(
      new Map(["a", "b", "c"].filter((peer) => peer !== name).map((peer) => [peer, portTo(peer)])),
    );
  }),
  "webSocketTransport with one relay": transportConformance((_, cluster) =>
    webSocketTransport({ url: `${relay}/${cluster}`, connect }),
  ),
  "webSocketTransport with a relay for each member": transportConformance(
    (_, cluster) => webSocketTransport({ connect: (url) => connect(url + cluster) }),
    { addresses: { a: `${relay}/a`, b: `${relay}/b`, c: `${relay}/c` } },
  ),
  TCP: transportConformance(
    (name, cluster) =>
      tcpTransport({ name, cluster, members: new Map(Object.entries(addresses)), logger, onFatal() {} }),
    { addresses },
  ),
  "the other rules of the kernel": kernelCases(["K1", "K6", "K8", "K9", "K10", "K15", "K16", "K17"], {
    transport: (_, cluster) => broadcastChannelTransport(cluster),
    storage: (name, cluster) => storageOf(cluster + name),
    address: () => "",
  }),
};

describe("the suites", { concurrency: true }, () => {
  for (const [name, cases] of Object.entries(SUITES)) {
    describe(name, { concurrency: 1 }, () => {
      for (const { title, run } of cases) test(title, run);
    });
  }
});

test("a member reconnects to its relay, which lets no connection speak for another member", async (t) => {
  const received: string[] = [];
  const open = (name: string, query = ""): Transport => {
    const transport = webSocketTransport({ url: `${relay}/own${query}`, connect });
    void transport.open({ name, receive: (from) => received.push(from) });
    transport.setMembers?.(new Map(["a", "b", "c"].map((each) => [each, ""])));
    t.after(() => transport.close());
    return transport;
  };
  const senders = [open("b", "?member=b"), open("c", "?member=mallory")];
  open("a");
  for (let round = 0; round < 2; round++) {
    const known = received.length;
    await until(() => {
      for (const sender of senders) sender.send("a", Uint8Array.of(1));
      return received.length > known + 5;
    });
    for (const socket of server.clients) socket.terminate();
  }
  assert.deepEqual(new Set(received), new Set(["b"]));
});

async function firstFault(cases: readonly ConformanceCase[]): Promise<string> {
  try {
    for (const { run } of cases) await run();
  } catch (error) {
    return String(error);
  }
  return "none";
}

test("the suite for storages finds planted bugs", async () => {
  const bugs: readonly (readonly [RegExp, (sound: Storage, blocks: Map<number, Uint8Array>) => Partial<Storage>])[] = [
    [
      /blocks \[1,10,100/,
      (_, blocks) => ({ read: () => [...blocks].toSorted(([x], [y]) => `${x}`.localeCompare(`${y}`)) }),
    ],
    [
      /\[11,12\] instead of \[10,11,12\]/,
      (sound) => ({ deleteBefore: (index) => sound.deleteBefore(index === 1 ? 1 : index + 1) }),
    ],
    [/blocks \[\] instead of \[1,2,3\]/, (_, blocks) => ({ close: () => blocks.clear() })],
    [/block 1 is not/, (sound) => ({ write: (index, block) => sound.write(index, block.subarray(0, 1 << 20)) })],
  ];
  for (const [fault, plant] of bugs) {
    const blocksOf = cached(() => new Map<number, Uint8Array>());
    const create = (name: string) => ({
      ...storageIn(blocksOf(name)),
      ...plant(storageIn(blocksOf(name)), blocksOf(name)),
    });
    assert.match(await firstFault(storageConformance(create)), fault);
  }
});

test("the suite for transports finds planted bugs", async () => {
  const buffer = new Uint8Array(20);
  const bugs: readonly (readonly [RegExp, (sound: Transport) => Partial<Transport>])[] = [
    [
      /with the sender c/,
      (sound) => ({
        open: ({ name, receive }) => sound.open({ name, receive: (_, message) => receive("c", message) }),
      }),
    ],
    [
      /received a message for/,
      (sound) => ({ send: (_, message) => ["a", "b", "c"].forEach((to) => sound.send(to, message)) }),
    ],
    [/nobody sent/, (sound) => ({ send: (to, message) => sound.send(to, message.slice(0, 65_535)) })],
    [
      /received a message (for|of)/,
      (sound) => ({
        open: ({ name, receive }) =>
          sound.open({ name, receive: (from, message) => (buffer.set(message), receive(from, buffer)) }),
      }),
    ],
  ];
  for (const [fault, plant] of bugs) {
    const create = (_: string, cluster: string): Transport => {
      const sound = broadcastChannelTransport(cluster);
      return { ...sound, ...plant(sound) };
    };
    assert.match(await firstFault(transportConformance(create)), fault);
  }
});
