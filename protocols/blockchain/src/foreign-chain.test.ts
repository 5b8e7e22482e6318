import assert from "node:assert/strict";
import { test } from "node:test";

import { authorityGenesis, ProofOfAuthority } from "./authority/proof-of-authority.ts";
import { fakeCrypto, fakeSigner } from "./fake-crypto.ts";
import { ForeignChain } from "./foreign-chain.ts";
import { hashOf } from "./hashing.ts";
import type { Record } from "./messages.ts";
import { stakeGenesis } from "./stake/genesis.ts";
import { ProofOfStake } from "./stake/proof-of-stake.ts";

const FIRST = { timestamp: 0, payload: new Uint8Array() };
const COMMON = { crypto: fakeCrypto, signer: fakeSigner("a"), peers: [] };

test("the log of a chain with other validators or another engine is refused with ForeignChain", () => {
  const genesis = authorityGenesis(fakeCrypto, ["a"], FIRST);
  const other = authorityGenesis(fakeCrypto, ["b"], FIRST);
  const first = { ...other, height: 1, parent: hashOf(fakeCrypto, other) };
  const stake = new ProofOfStake({ ...COMMON, genesis: stakeGenesis(fakeCrypto, [{ address: "a", power: 1 }], FIRST) });
  const { block, state, updates } = stake.tree.root;
  const vote = { kind: "prevote", height: 1, round: 0, hash: "", voter: "a", signature: "" } as const;
  const records: readonly Record[] = [
    { type: "block", block: first, updates: [] },
    { type: "root", block, state, updates },
    { type: "vote", vote },
  ];
  for (const record of records) {
    const engine = new ProofOfAuthority({ ...COMMON, genesis });
    assert.throws(() => engine.recover(record), ForeignChain, record.type);
  }
});
