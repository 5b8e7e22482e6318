/**
 * Describes a consortium's chain to the simulator: Byzantine consensus without stakes, whose validators keep voting
 * each other in and out while some of them misbehave.
 */

import {
  validatorSetInvariants,
  ProofOfStake,
  type SignerVote,
  stakeGenesis,
  stakeInvariants,
} from "@quorate/blockchain";
import type { NodeId } from "@quorate/kernel";
import type { Settings, Subject } from "@quorate/lab";

import { bftBugs, withRulesOf } from "./bft-bugs.ts";
import { ATTACKS, ATTACKS_SUMMARY, VotesForIntruder } from "./faulty-validators.ts";
import { HostileNode } from "./hostile-nodes.ts";
import type { SimNode, SimVocabulary } from "./sim-node.ts";
import type { StakeSettings } from "./settings.ts";
import { ROUND_TIMES } from "./stake.ts";
import { chainSubject } from "./subject.ts";
import { FINAL, FIRST } from "./workload.ts";

/**
 * Number of nodes that are not validators at first. They are the last nodes in the list, and are repeatedly voted in
 * and out.
 */
const CANDIDATES = 2;
/** The operators change their minds about a candidate at this interval. */
const PHASE_MS = 8_000;

const BFT_ATTACKS = [...ATTACKS, (config: StakeSettings) => new VotesForIntruder(config)];

export const bft: Subject<SimVocabulary, SimNode<ProofOfStake>> = chainSubject<ProofOfStake>({
  name: "bft",
  summary: "validators agree on each block (Tendermint), and vote on who validates (Clique)",
  parameters: {
    nodes: {
      summary: "number of nodes, of which all but the last two are validators at first",
      fallback: 6,
      min: 3,
      max: 30,
      swarm: [6, 7],
    },
    faulty: { summary: "number of faulty validators", fallback: 0, min: 0, max: 30, swarm: [0, 1] },
    attack: {
      summary: `${ATTACKS_SUMMARY}, 6 votes for an intruder`,
      fallback: 0,
      min: 0,
      max: BFT_ATTACKS.length - 1,
      swarm: [0, 1, 2, 3, 4, 5, 6],
    },
    lying: {
      summary: "number of followers that claim false heights, repeat requests and mutate messages",
      fallback: 0,
      min: 0,
      max: 1_000,
    },
    emptyPeriodS: {
      summary: "seconds between blocks while there are no transactions or votes",
      fallback: 1,
      min: 1,
      max: 86_400,
      swarm: [1, 300],
    },
  },
  marks: [
    FINAL,
    { name: "round", text: "a height needs a further round" },
    { name: "admitted", text: "the votes add a validator" },
    { name: "removed", text: "the votes remove a validator" },
  ],
  bugs: bftBugs.map(({ bug }) => bug),
  invariants: () => [...stakeInvariants(), ...validatorSetInvariants()],
  make(settings, common, nodes, bug, _release, follower) {
    const { faulty = 0, attack = 0, emptyPeriodS = 1 } = settings;
    const founders = nodes.slice(0, -CANDIDATES).map((address) => ({ address, power: 1 }));
    const genesis = stakeGenesis(common.crypto, founders, FIRST);
    const config = { ...common, ...ROUND_TIMES, genesis, hasStakes: false, emptyPeriodMs: emptyPeriodS * 1000 };
    const isFaulty = nodes.slice(0, faulty).includes(common.signer?.address ?? "");
    const planted = bftBugs.find((each) => each.bug.name === bug);
    if (follower >= 0 && follower < settings["lying"]!) {
      return {
        genesis,
        isFaulty: true,
        lies: true,
        engine: new HostileNode(config, follower % 2 === 0 ? "flooding" : "mutating"),
      };
    }
    const engine = isFaulty
      ? BFT_ATTACKS[attack]!(config, faulty)
      : (planted?.make(config) ?? new ProofOfStake(config));
    return { genesis, reportsDemand: true, isFaulty, engine: withRulesOf(bug, engine, config) };
  },
  votesAt,
  // The validator set is smallest while no candidate is in it.
  lost: ({ nodes = 1, faulty = 0 }) => {
    return Math.max(0, Math.floor((nodes - CANDIDATES - 1) / 3) - faulty);
  },
});

/**
 * Returns the votes that every operator asks its node to cast at the time `nowMs`. The candidates join and leave in all
 * combinations, and the faulty validators are voted out in every third phase and back in afterwards.
 */
function votesAt(nowMs: number, nodes: readonly NodeId[], settings: Settings): SignerVote[] {
  const phase = 1 + Math.floor(nowMs / PHASE_MS);
  const candidates = nodes.slice(-CANDIDATES).map((candidate, i) => {
    return { candidate, authorize: Math.floor(phase / 2 ** i) % 2 === 1 };
  });
  const faulty = nodes.slice(0, settings["faulty"]).map((candidate) => {
    return { candidate, authorize: phase % 3 !== 0 };
  });
  return [...candidates, ...faulty];
}
