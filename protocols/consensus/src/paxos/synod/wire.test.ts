import assert from "node:assert/strict";
import { test } from "node:test";

import { decode, encode } from "@quorate/kernel";

import type { Message } from "./messages.ts";
import { synodCodecs } from "./wire.ts";

test("a promise keeps the accepted proposal, without which a second value could be chosen", () => {
  const [earlier, ballot] = [1, 2].map((round) => ({ round, node: "a" }));
  const promise: Message = {
    type: "promise",
    ballot: ballot!,
    accepted: { ballot: earlier!, value: Uint8Array.of(7) },
  };
  assert.deepEqual(decode(synodCodecs.messages, encode(synodCodecs.messages, promise)), promise);
});
