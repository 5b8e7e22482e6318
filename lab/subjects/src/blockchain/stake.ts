/**
 * Describes proof of stake to the simulator, with optional Byzantine validators. The `upgrade` action makes a node run
 * software that signs twice.
 */

import { ProofOfStake, type StakeConfig, stakeGenesis, stakeInvariants } from "@quorate/blockchain";
import type { Subject } from "@quorate/lab";

import { ATTACKS, ATTACKS_SUMMARY, DoubleSigner } from "./faulty-validators.ts";
import { PROPOSAL_BYTES } from "./hostile-nodes.ts";
import type { SimNode, SimVocabulary } from "./sim-node.ts";
import { stakeBugs } from "./stake-bugs.ts";
import { chainSubject } from "./subject.ts";
import { FINAL, FIRST } from "./workload.ts";

/** Timeouts that are shorter than in production, so that a short run has many rounds. */
export const ROUND_TIMES: Partial<StakeConfig> = {
  proposeMs: 1_000,
  voteMs: 300,
  growthMs: 200,
  resendMs: 300,
  proposalBytes: PROPOSAL_BYTES,
};

export const proofOfStake: Subject<SimVocabulary, SimNode<ProofOfStake>> = chainSubject<ProofOfStake>({
  name: "proof-of-stake",
  summary: "validators agree on each block in two voting steps (Tendermint)",
  parameters: {
    nodes: { summary: "number of validators", fallback: 4, min: 1, max: 30, swarm: [4, 5, 7] },
    faulty: { summary: "number of faulty validators", fallback: 0, min: 0, max: 30, swarm: [0, 1] },
    attack: { summary: ATTACKS_SUMMARY, fallback: 0, min: 0, max: ATTACKS.length - 1, swarm: [0, 1, 2, 3, 4, 5] },
  },
  marks: [
    FINAL,
    { name: "round", text: "a height needs a further round" },
    { name: "equivocated", text: "evidence of a double vote is found" },
  ],
  bugs: stakeBugs.map(({ bug }) => bug),
  invariants: stakeInvariants,
  make(settings, common, nodes, bug, release) {
    const validators = nodes.map((address) => ({ address, power: 1 }));
    const genesis = stakeGenesis(common.crypto, validators, FIRST);
    const config = { ...common, ...ROUND_TIMES, genesis };
    if (release > 0) return { genesis, isFaulty: true, engine: new DoubleSigner(config) };
    const isFaulty = nodes.slice(0, settings["faulty"]).includes(common.signer?.address ?? "");
    if (isFaulty) {
      return { genesis, isFaulty, engine: ATTACKS[settings["attack"]!]!(config, settings["faulty"]!) };
    }
    const planted = stakeBugs.find((each) => each.bug.name === bug);
    return { genesis, engine: planted?.make(config) ?? new ProofOfStake(config) };
  },
  lost: ({ nodes = 1, faulty = 0 }) => Math.max(0, Math.floor((nodes - 1) / 3) - faulty),
});
