/** The test cases of EIP-225. Each gives a chain of votes and the signers that must remain after it. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { fakeCrypto } from "../fake-crypto.ts";
import type { Header } from "../block.ts";
import { AuthorityRules } from "./rules.ts";

/**
 * Returns the signers after the given blocks, or the rule that a block breaks. `A+C` is a block signed by A with a vote
 * to add C, `A-C` has a vote to remove C, and `A` has no vote.
 */
function after(signers: string, blocks: string, epochBlocks = 30_000): string {
  const rules = new AuthorityRules({ crypto: fakeCrypto, periodMs: 1000, epochBlocks });
  const header = (height: number, proposer: string, seal: Header["seal"]): Header => ({
    parent: "",
    height,
    timestamp: height,
    proposer,
    payloadHash: "",
    stateHash: "",
    seal,
    proof: { round: 0, signatures: [] },
  });
  const all = signers.split("");
  let state = rules.initial(header(0, "", { type: "authority", vote: undefined, signers: all }));
  for (const [i, block] of blocks.split(" ").entries()) {
    const [proposer = "", sign, candidate = ""] = block;
    const vote = sign === undefined ? undefined : { candidate, authorize: sign === "+" };
    const isLast = (i + 1) % epochBlocks === 0;
    const seal = { type: "authority", vote, signers: isLast ? state.signers : [] } as const;
    const next = rules.next(state, header(i + 1, proposer, seal));
    if (typeof next === "string") return next;
    state = next;
  }
  return state.signers.join("");
}

for (const [name, signers, blocks, left] of [
  ["a single signer adds one, and the second needs two votes", "A", "A+B B A+C", "AB"],
  ["two signers add two, and the third needs three votes", "AB", "A+C B+C A+D B+D C A+E B+E", "ABCD"],
  ["one of two signers cannot remove the other", "AB", "A-B", "AB"],
  ["two signers can remove one of them", "AB", "A-B B-B", "A"],
  ["the last signer cannot remove itself", "A", "A-A A", "A"],
  ["two of three signers remove the third", "ABC", "A-C B-C", "AB"],
  ["two of four signers cannot remove one", "ABCD", "A-C B-C", "ABCD"],
  ["three of four signers remove one", "ABCD", "A-D B-D C-D", "ABC"],
  ["a signer's votes for one candidate count once", "AB", "A+C B A+C B A+C", "AB"],
  ["several candidates are voted on at a time", "AB", "A+C B A+D B A B+D A B+C", "ABCD"],
  ["votes to remove count once", "AB", "A-B B A-B B A-B", "AB"],
  ["a removed signer's votes to remove are discarded", "ABC", "C-B A-C B-C A-B", "AB"],
  ["a removed signer's votes to add are discarded", "ABC", "C+D A-C B-C A+D", "AB"],
  ["a removal decides no other vote", "ABCD", "A-C B C A-D B-C C A B-D C-D", "ABC"],
] as const) {
  test(name, () => {
    assert.equal(after(signers, blocks), left);
  });
}

test("the end of an epoch discards all votes", () => {
  assert.equal(after("AB", "A+C B A B+C", 3), "AB");
});

test("neither an unauthorised key nor a recent signer may sign", () => {
  assert.match(after("A", "B"), /authority-R1/);
  assert.match(after("ABC", "A A"), /authority-R2/);
  assert.match(after("ABCD", "A B A"), /authority-R2/);
});
