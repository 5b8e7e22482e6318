/** Describes proof of authority to the simulator. */

import { authorityGenesis, authorityInvariants, ProofOfAuthority } from "@quorate/blockchain";
import type { Subject } from "@quorate/lab";

import { authorityBugs } from "./authority-bugs.ts";
import type { SimNode, SimVocabulary } from "./sim-node.ts";
import { chainSubject } from "./subject.ts";
import { FINAL, FIRST, REORGANISED } from "./workload.ts";

export const proofOfAuthority: Subject<SimVocabulary, SimNode<ProofOfAuthority>> = chainSubject<ProofOfAuthority>({
  name: "proof-of-authority",
  summary: "signers take turns, and the heaviest chain wins (Clique)",
  parameters: {
    finalityDepth: {
      summary: "number of following blocks after which a block is final",
      fallback: 10,
      min: 1,
      max: 1_000,
      swarm: [10, 20],
    },
    epochBlocks: {
      summary: "number of blocks after which votes are discarded",
      fallback: 30_000,
      min: 2,
      max: 1_000_000,
      swarm: [5, 30_000],
    },
  },
  invariants: authorityInvariants,
  marks: [FINAL, REORGANISED],
  bugs: authorityBugs.map(({ bug }) => bug),
  make(settings, common, nodes, bug) {
    const genesis = authorityGenesis(common.crypto, nodes, FIRST);
    const config = {
      ...common,
      genesis,
      finalityDepth: settings["finalityDepth"]!,
      epochBlocks: settings["epochBlocks"]!,
      wiggleMs: 200,
    };
    const planted = authorityBugs.find((each) => each.bug.name === bug);
    return { genesis, engine: planted?.make(config) ?? new ProofOfAuthority(config) };
  },
  // A signer may sign only one of any ⌊N/2⌋+1 consecutive blocks. The chain therefore needs ⌊N/2⌋+1 running signers.
  lost: ({ nodes = 1 }) => nodes - Math.floor(nodes / 2) - 1,
});
