import assert from "node:assert/strict";
import { test } from "node:test";

import type { StreamMessage } from "@quorate/gossip";
import { MalformedInput } from "@quorate/kernel";
import * as fc from "fast-check";

import { Keyring } from "./keyring.ts";
import { STREAM_MESSAGES } from "./samples.fixture.ts";
import { encodeStream, StreamDecoder, type Unnumbered } from "./stream.ts";

const ring = new Keyring([new Uint8Array(16).fill(3)]);
const LAYERS = [undefined, ring].flatMap((keyring) => [false, true].map((compress) => ({ keyring, compress })));

function unnumbered(message: StreamMessage): Unnumbered {
  const copy: { exchange?: number } = { ...message };
  delete copy.exchange;
  // The cast is safe because a stream message without its exchange number is an `Unnumbered`.
  return copy as Unnumbered;
}

test("each message is decoded to itself, with every combination of layers and in pieces of any size", async () => {
  await fc.assert(
    fc.property(
      fc.constantFrom(...STREAM_MESSAGES),
      fc.constantFrom(...LAYERS),
      fc.integer({ min: 1, max: 300 }),
      (message, layers, step) => {
        const bytes = encodeStream(message, layers);
        const decoder = new StreamDecoder("reply", layers.keyring);
        for (let end = step; end < bytes.length + step; end += step) {
          const decoded = decoder.decode(bytes.subarray(0, end));
          const isLast = end >= bytes.length;
          assert.deepEqual(decoded, isLast ? unnumbered(message) : undefined);
        }
      },
    ),
  );
});

test("the reply of a Go agent is decoded", () => {
  const decoder = new StreamDecoder("reply", undefined);
  const decoded = decoder.decode(new Uint8Array(Buffer.from(ANSWER, "hex")));
  assert.ok(decoded?.type === "pushPull");
  assert.deepEqual(
    decoded.members.map(({ name, address, incarnation, state }) => ({ name, address, incarnation, state })),
    [{ name: "real", address: "127.0.0.1:21946", incarnation: 1, state: "alive" }],
  );
  assert.deepEqual(decoded.members[0]?.versions, [1, 5, 2, 2, 5, 5]);
  assert.deepEqual(decoded.state, {
    ltime: 1,
    statusLTimes: [["real", 0]],
    left: [],
    eventLTime: 1,
    events: [],
    queryLTime: 1,
  });
});

test("encrypted and plain messages are rejected by nodes without and with a key, with the reason", () => {
  const plain = encodeStream(STREAM_MESSAGES[3]!, { keyring: undefined, compress: false });
  const encrypted = encodeStream(STREAM_MESSAGES[3]!, { keyring: ring, compress: false });
  const other = new Keyring([new Uint8Array(16)]);
  assert.throws(() => new StreamDecoder("reply", ring).decode(plain), /remote state is not encrypted/);
  assert.throws(() => new StreamDecoder("reply", undefined).decode(encrypted), /encryption is not configured/);
  assert.throws(() => new StreamDecoder("reply", other).decode(encrypted), /No installed keys/);
});

test("a message that announces or exceeds the maximum length is rejected", () => {
  const announced = [
    "0affffffff", // encrypted, 4 GiB
    "0683a44a6f696ec2a54e6f646573ce7fffffffac5573657253746174654c656e00",
    "0683a44a6f696ec2a54e6f64657300ac5573657253746174654c656ece7fffffff",
  ];
  for (const message of announced) {
    const decoder = new StreamDecoder("request", message.startsWith("0a") ? ring : undefined);
    assert.throws(() => decoder.decode(new Uint8Array(Buffer.from(message, "hex"))), /too large/);
  }
  const decoder = new StreamDecoder("request", undefined, 1000);
  // Feed the decoder the start of a message that announces a string of 64 KiB.
  const text = new Uint8Array(1001);
  text.set([6, 0x81, 0xda, 0xff, 0xff]);
  assert.equal(decoder.decode(text.subarray(0, 1000)), undefined);
  assert.throws(() => decoder.decode(text), /too large/);
});

test("arbitrary bytes are decoded, incomplete or malformed", async () => {
  const attempt = (bytes: Uint8Array): void => {
    for (const keyring of [undefined, ring]) {
      try {
        new StreamDecoder("request", keyring).decode(bytes);
      } catch (error) {
        assert.ok(error instanceof MalformedInput, String(error));
      }
    }
  };
  await fc.assert(fc.property(fc.uint8Array({ maxLength: 200 }), attempt));
  await fc.assert(
    fc.property(
      fc.constantFrom(...STREAM_MESSAGES),
      fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 4 }),
      fc.boolean(),
      (message, changes, compress) => {
        const bytes = encodeStream(message, { keyring: undefined, compress });
        for (const [at, byte] of changes) bytes[at % bytes.length] = byte;
        attempt(bytes);
      },
    ),
  );
});

/** The reply of a lone Serf 0.9.4 agent to an agent that joins it. */
const ANSWER =
  "0982a4416c676f00a3427566da00cf000d0c22a5e44d1a37c34a397943a6cc9c00acaacc2923670a9d3074ca3029e3" +
  "a69900268748052143460ea93f0000045895c4cd983072dc604cf3c64d00524dca5c34f52f50a830a162907212a64d" +
  "195272ca8461430aca1b39749a55d155ca22c63200465999e3c6548002020414006b4855113b1ce930a192c6680053" +
  "67d3cee1260000b0bb78f3eaddcbb7afdfbf80030b1e4cb8b0e1c388132b5eccb8b1e3c790234b9e4cb970a9b56dcb" +
  "acdc68864ece366228ce81a42a4a1d8a7930bb6565954e9d39aa1d0642aa940d8080";
