import assert from "node:assert/strict";
import { test } from "node:test";

import { fakeCrypto } from "../fake-crypto.ts";
import { stakeGenesis } from "./genesis.ts";
import { HeightProposals } from "./height-proposals.ts";

test("a proposer whose block was abandoned as too slow gets no second try in that round", () => {
  const block = stakeGenesis(fakeCrypto, [{ address: "a", power: 1 }], { timestamp: 0, payload: new Uint8Array() });
  const book = new HeightProposals();
  book.add({ height: 1, round: 0, block, validRound: -1, signature: "" }, "slow", false);
  book.abandon("slow");
  assert.deepEqual([book.of(0), book.isTaken(0), book.isTaken(1)], [undefined, true, false]);
});
