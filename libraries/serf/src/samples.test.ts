/**
 * What an earlier build has sent and written: gossip over UDP and TCP, replies on the RPC port, and files. These
 * formats and their versions are HashiCorp's, and `tests/src/serf` checks them against that agent.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";

import type { Part } from "@quorate/gossip";
import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { storedJson } from "@quorate/testkit/stored-files";

import { readKeyring, readTags, writeKeyring, writeTags } from "./agent/files.ts";
import { lineOf, parseLine } from "./agent/snapshot-lines.ts";
import { RpcClient } from "./rpc/client.fixture.ts";
import { run } from "./service-harness.fixture.ts";
import { Keyring } from "./wire/keyring.ts";
import { decodePacket, encodePacket } from "./wire/packet.ts";
import { decodePart, encodePart } from "./wire/parts.ts";
import { PARTS, STREAM_MESSAGES } from "./wire/samples.fixture.ts";
import { encodeStream, StreamDecoder } from "./wire/stream.ts";
import { serfWire } from "./wire/wire.ts";

const KEYS = [32, 16].map((length) => new Uint8Array(length).fill(length));
const LAYERS = [undefined, new Keyring(KEYS)].flatMap((keyring) =>
  [false, true].map((compress) => ({ keyring, compress })),
);
const TAGS = { role: "web", city: "Zürich" };

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");
const bytesOf = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, "hex"));

test("each part of a packet is encoded as in the stored samples", async () => {
  const encoded = PARTS.map((part) => hex(encodePart(part)));
  const stored = await storedJson("parts-of-serf", () => encoded);
  assert.deepEqual(encoded, stored);
  assert.deepEqual(
    stored.map(bytesOf).map((bytes) => decodePart(bytes)),
    PARTS,
  );
});

test("the payloads of tags and of Serf's own queries are encoded as in the stored samples", async () => {
  const member = {
    name: "n1",
    address: "10.0.0.1:7946",
    tags: TAGS,
    status: "alive",
    versions: [1, 5, 2, 2, 5, 5],
  } as const;
  const answer = { result: true, message: "fine", keys: ["a2V5"], primaryKey: "a2V5" };
  const encoded = [
    serfWire.packTags(TAGS),
    serfWire.packKey(KEYS[0]!),
    serfWire.packKeyAnswer(answer),
    serfWire.packConflict(member),
  ].map(hex);
  assert.deepEqual(encoded, await storedJson("payloads-of-serf", () => encoded));
});

test("stored packets and streams are decoded, whether compressed or encrypted", async () => {
  const stored = await storedJson("messages-of-serf", () =>
    LAYERS.map((layers) => ({
      packet: hex(encodePacket({ type: "packet", parts: PARTS, checksum: true }, layers)),
      streams: STREAM_MESSAGES.map((message) => hex(encodeStream(message, layers))),
    })),
  );
  for (const [i, { keyring }] of LAYERS.entries()) {
    const parts: Part[] = [];
    decodePacket(bytesOf(stored[i]!.packet), keyring, {
      part: (part) => parts.push(part),
      fault: (fault) => assert.fail(fault),
    });
    assert.deepEqual(parts, PARTS);
    const decoded = stored[i]!.streams.map((text) => new StreamDecoder("reply", keyring).decode(bytesOf(text)));
    assert.deepEqual(
      decoded.map((message) => Object.assign({ exchange: 1 }, message)),
      STREAM_MESSAGES,
    );
  }
  // Only the plain form is always the same, because encryption uses a random nonce.
  assert.equal(hex(encodePacket({ type: "packet", parts: PARTS, checksum: true }, LAYERS[0]!)), stored[0]!.packet);
  assert.deepEqual(
    STREAM_MESSAGES.map((message) => hex(encodeStream(message, LAYERS[0]!))),
    stored[0]!.streams,
  );
});

test("the stored snapshot, keyring and tags files are read, and written in the same way", async (t) => {
  const lines = [
    { type: "alive", name: "web 1", address: "[2001:db8::2]:7946" },
    { type: "notAlive", name: "web 2" },
    { type: "clock", ltime: 3 },
    { type: "eventClock", ltime: 4 },
    { type: "queryClock", ltime: 5 },
    { type: "leave" },
  ] as const;
  const directory = temporaryDirectory(t);
  const [keyring, tags] = [path.join(directory, "keyring"), path.join(directory, "tags")];
  writeKeyring(keyring, new Keyring(KEYS));
  writeTags(tags, TAGS);
  const written = {
    snapshot: lines.map(lineOf),
    keyring: fs.readFileSync(keyring, "utf8"),
    tags: fs.readFileSync(tags, "utf8"),
  };
  assert.deepEqual(written, await storedJson("files-of-serf", () => written));
  assert.deepEqual(
    written.snapshot.map((line) => parseLine(line.trimEnd())),
    lines,
  );
  assert.deepEqual([readKeyring(keyring).list(), readTags(tags)], [KEYS, TAGS]);
});

/**
 * Each request of the RPC port, with the number of values that follow from it. `stats` and `monitor` report what
 * varies.
 */
const REQUESTS: readonly (readonly [command: string, body: object | undefined, values: number])[] = [
  ["handshake", { Version: 1 }, 1],
  ["auth", { AuthKey: "secret" }, 1],
  ["tags", { Tags: { zone: "b" }, DeleteTags: ["city"] }, 1],
  ["members", undefined, 2],
  ["members-filtered", { Tags: { role: "db" }, Status: "alive", Name: "a" }, 2],
  ["get-coordinate", { Node: "a" }, 2],
  ["join", { Existing: [], Replay: false }, 2],
  ["force-leave", { Node: "nobody", Prune: true }, 1],
  ["install-key", { Key: Buffer.alloc(16, 1).toString("base64") }, 2],
  ["use-key", { Key: Buffer.alloc(16, 1).toString("base64") }, 2],
  ["remove-key", { Key: Buffer.from(KEYS[1]!).toString("base64") }, 2],
  ["list-keys", undefined, 2],
  ["stream", { Type: "user,query,member-update" }, 1],
  ["tags", { Tags: { zone: "c" } }, 3],
  ["event", { Name: "deploy", Payload: Uint8Array.of(1), Coalesce: false }, 3],
  ["query", { Name: "load", Payload: Uint8Array.of(2), FilterNodes: ["a"], RequestAck: true, Timeout: 6e10 }, 5],
  ["respond", { ID: 1, Payload: Uint8Array.of(3) }, 3],
  ["stop", { Stop: 12 }, 1],
  ["leave", undefined, 1],
];

/** Sends the requests to a new agent, and returns each with what has followed, as JSON. */
async function converse(t: TestContext): Promise<readonly string[]> {
  // Key operations are queries, which must not time out on a busy machine.
  const protocol = { queryTimeoutMult: 1000 };
  const { addresses } = await run(t, "a", { tags: TAGS, keyring: new Keyring(KEYS), rpcAuthKey: "secret", protocol });
  const client = await RpcClient.connect(addresses.rpc.port);
  t.after(() => client.close());
  const lines: string[] = [];
  for (const [seq, [command, body, count]] of REQUESTS.entries()) {
    const values = [await client.request(command, body, seq)];
    while (values.length < count) values.push(await client.next());
    lines.push(
      JSON.stringify([command, body, ...values], (key, value: unknown) =>
        key === "Port" ? 7946 : value instanceof Uint8Array ? hex(value) : value,
      ),
    );
  }
  return lines;
}

test("the RPC port gives the stored replies", async (t) => {
  assert.deepEqual(await converse(t), await storedJson("rpc-of-serf", () => converse(t)));
});
