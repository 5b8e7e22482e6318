/**
 * Derives the validator set of a proof-of-stake chain from its headers.
 *
 * The validators decide by their votes who may validate (see `validator-changes.ts`). On a chain without stakes, that
 * is all: a change takes effect in the block after the deciding vote.
 *
 * On a chain with stakes, the execution layer decides how much power each admitted account has. A change made by one
 * block's payload is recorded in the next block's header, and takes effect in the block after that. So light clients
 * can follow the validator set without any payloads.
 */

import { type Ballot, endsEpoch } from "../ballots.ts";
import type { Entry } from "../block-tree.ts";
import type { Header } from "../block.ts";
import type { SignerVote, StakeSeal, Validator } from "../seals.ts";
import { type Address, type Hash, LONGEST_TEXT } from "../crypto.ts";
import { equalPower, type Rules } from "../rules.ts";
import { decidedChange, grantedPowers, withVote } from "./validator-changes.ts";
import type { StakeConfig } from "./config.ts";
import { chainNameAt, checkTransitions, withTransition } from "./transitions.ts";
import { isQuorum, proposerOf, rotate, withUpdates } from "./validators.ts";
import { isEquivocation, votedHash } from "./votes.ts";
import type { StakeState } from "../state.ts";

export interface StakeRulesConfig extends Pick<
  StakeConfig,
  "crypto" | "hasStakes" | "epochBlocks" | "evidenceBlocks" | "downtimeBlocks" | "transitions"
> {
  /** Hash of the first block. */
  readonly chain: Hash;
}

/**
 * Only this many failed rounds of a height are attributed, because each takes longer to work out than the one before.
 */
const MISSED_MAX = 100;

export class StakeRules implements Rules<StakeState> {
  private readonly config: StakeRulesConfig;

  constructor(config: StakeRulesConfig) {
    const { crypto, chain, hasStakes, epochBlocks, evidenceBlocks, downtimeBlocks, transitions } = config;
    checkTransitions(transitions, hasStakes);
    const own = { crypto, chain, hasStakes, epochBlocks, evidenceBlocks, downtimeBlocks, transitions };
    this.config = Object.freeze(own);
  }

  initial({ seal }: Header): StakeState {
    const validators = seal.type === "stake" ? withUpdates([], seal.updates) : [];
    if (validators.length === 0) throw new RangeError("the first block must list the validators");
    const admitted = validators.map(({ address }) => address);
    return stateOf({ height: 0, validators, admitted, ballots: [], expelled: [], departed: [] });
  }

  next(last: StakeState, header: Header): StakeState | string {
    const before = withTransition(this.config.transitions, last);
    const { seal, height, proposer } = header;
    const { validators, expelled } = before;
    if (seal.type !== "stake") return "stake-R1: the block belongs to another engine";
    // A validator that a transition has replaced may have built the block on which the others are already locked.
    if (![validators, last.validators].some((set) => set.some(({ address }) => address === proposer))) {
      return `stake-R1: ${proposer} is not a validator`;
    }
    const fault = this.faultOf(before, height, seal);
    if (fault !== undefined) return fault;
    const offenders = offendersOf(seal);
    const rotated = rotate(validators).validators;
    const counted = rotated.map(({ address, power, priority, missed }) => {
      // A faulty validator can make a correct one's votes come too late every time, but cannot keep it from proposing.
      const isAbsent = address !== proposer && seal.absent.includes(address);
      return { address, power, priority, missed: isAbsent ? missed + 1 : 0 };
    });
    const jailed = counted.filter(({ missed }) => missed >= this.config.downtimeBlocks);
    const gone = [...expelled, ...offenders];
    const ballots = this.ballotsAfter(before, header, seal.vote);
    const change = decidedChange(before, ballots);
    const added = change?.authorize === true ? [change.candidate] : [];
    const removed = change?.authorize === false ? [change.candidate] : [];
    const leaving = [...removed, ...offenders];
    const admitted = [...before.admitted, ...added].filter((each) => !leaving.includes(each));
    const updates = this.config.hasStakes ? grantedPowers(counted, admitted, seal.updates) : equalPower(added);
    const removals = [...jailed.map(({ address }) => address), ...leaving].map(removal);
    const after = withUpdates(counted, [...updates, ...removals]);
    // Keep the old validators if the changes would remove all of them, because the chain could not continue.
    const staying = after.length === 0 ? counted : after;
    const departed = [...before.departed, ...validators.map(({ address }) => ({ address, height }))]
      .filter((each) => each.height > height - this.config.evidenceBlocks)
      .filter(({ address }) => !gone.includes(address))
      .filter(({ address }) => !staying.some((each) => each.address === address));
    const open = ballots.filter(({ voter, candidate }) => {
      return admitted.includes(voter) && ![...added, ...leaving].includes(candidate);
    });
    return stateOf({
      height,
      validators: staying,
      admitted: [...new Set([...admitted, ...staying.map(({ address }) => address)])],
      ballots: open,
      expelled: gone,
      departed: this.config.hasStakes ? departed : [],
    });
  }

  /**
   * Returns the ballots after a block's vote has been recorded. Those that now form a majority are still included; the
   * caller removes them.
   */
  protected ballotsAfter(
    before: StakeState,
    { height, proposer }: Header,
    vote: SignerVote | undefined,
  ): readonly Ballot[] {
    if (endsEpoch(height, this.config.epochBlocks)) return [];
    return vote === undefined ? before.ballots : withVote(before, proposer, vote);
  }

  private faultOf(before: StakeState, height: number, { absent, evidence, vote }: StakeSeal): string | undefined {
    const { crypto, evidenceBlocks, hasStakes } = this.config;
    if ((vote?.candidate.length ?? 0) > LONGEST_TEXT) {
      return "stake-R5: the candidate's address is too long";
    }
    if (!hasStakes && absent.length + evidence.length > 0) {
      return "stake-R7: without stakes, nobody is jailed or slashed";
    }
    if (absent.length !== before.validators.filter(({ address }) => absent.includes(address)).length) {
      return "stake-R3: only validators may be listed as absent, each of them once";
    }
    if (!isQuorum(before.validators, ({ address }) => !absent.includes(address))) {
      return "stake-R3: the validators that are not absent must form a quorum";
    }
    const offenders = new Set<Address>();
    for (const each of evidence) {
      const { voter, height: at } = each.first;
      const isCurrent = at < height && at >= height - evidenceBlocks;
      if (
        !isCurrent ||
        !isPunishable(before, voter) ||
        offenders.has(voter) ||
        !isEquivocation(crypto, this.chainNameAt(each.first.height), each)
      ) {
        return `stake-R4: the evidence against ${voter} is wrong`;
      }
      offenders.add(voter);
    }
    return undefined;
  }

  /** The name of the chain that the signatures for this height cover. */
  chainNameAt(height: number): string {
    return chainNameAt(this.config.transitions, this.config.chain, height);
  }

  /** Whether validators with more than two thirds of the power have signed a precommit for the block. */
  isProven(last: StakeState, { height, proof }: Header, hash: Hash): boolean {
    const { crypto, transitions } = this.config;
    const before = withTransition(transitions, last);
    const { round, signatures } = proof;
    const signers = new Set(signatures.map(({ signer }) => signer));
    const voters = before.validators.filter(({ address }) => signers.has(address));
    // Reject duplicate signatures and those of non-validators. Otherwise any node could make a block arbitrarily large
    // by adding signatures.
    if (signatures.length !== voters.length) return false;
    if (!isQuorum(before.validators, ({ address }) => signers.has(address))) return false;
    const signed = votedHash(crypto, this.chainNameAt(height), { kind: "precommit", height, round, hash });
    return signatures.every(({ signer, signature }) => crypto.verify(signer, signed, signature));
  }

  weightOf({ height }: StakeState): bigint {
    return BigInt(height);
  }

  validatorsOf(state: StakeState): readonly Validator[] {
    return withTransition(this.config.transitions, state).validators.map(({ address, power }) => ({ address, power }));
  }

  /**
   * Returns the validators whose turn it was in a round that ended without this block, once for each such round. A
   * quorum has signed the deciding round's number, so no single validator can make another look absent.
   */
  missedBy(last: StakeState, { proposer, proof }: Header): readonly Address[] {
    const { validators } = withTransition(this.config.transitions, last);
    const rounds = Math.min(proof.round, MISSED_MAX);
    return Array.from({ length: rounds }, (_, round) => proposerOf(validators, round)).filter(
      (each) => each !== proposer,
    );
  }
}

/**
 * Whether the next block may include evidence against this account. Recently departed validators count too, so that
 * leaving does not avert punishment.
 */
export function isPunishable({ validators, departed }: StakeState, voter: Address): boolean {
  return [...validators, ...departed].some(({ address }) => address === voter);
}

export function offendersOf({ evidence }: StakeSeal): readonly Address[] {
  return evidence.map(({ first }) => first.voter);
}

/**
 * Returns the validators that did not sign this block, for the next block to list as absent. Absence can get a
 * validator removed, so the list is limited: the validators that are not on it must still form a quorum.
 */
export function absentFrom({ block, state }: Pick<Entry<StakeState>, "block" | "state">): readonly Address[] {
  // The first block has no votes.
  if (block.height === 0) return [];
  const { validators } = state;
  const present = new Set(block.proof.signatures.map(({ signer }) => signer));
  const absent = new Set<Address>();
  for (const { address } of validators) {
    if (present.has(address)) continue;
    absent.add(address);
    // The signers alone may not be a quorum of the current set, because validators that have just joined could not sign
    // this block. So take this validator off the list again if those not listed would fall short of a quorum.
    if (!isQuorum(validators, (each) => !absent.has(each.address))) absent.delete(address);
  }
  return [...absent];
}

export function isSameUpdates(a: readonly Validator[], b: readonly Validator[]): boolean {
  return (
    a.length === b.length && a.every(({ address, power }, i) => b[i]!.address === address && b[i]!.power === power)
  );
}

function removal(address: Address): Validator {
  return { address, power: 0 };
}

function stateOf(fields: Omit<StakeState, "type">): StakeState {
  return Object.freeze({ type: "stake", ...fields });
}
