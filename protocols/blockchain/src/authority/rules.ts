/**
 * The rules of Clique (EIP-225): a fixed set of signers takes turns, and a majority of them adds or removes others.
 *
 * A block of the signer in turn weighs 2, any other 1, and the heaviest chain wins. A signer may sign one of any
 * ⌊N/2⌋+1 consecutive blocks, so a minority of N signers cannot build a long chain.
 */

import { type Ballot, endsEpoch, isUseful, withBallot } from "../ballots.ts";
import type { Header } from "../block.ts";
import type { Validator, AuthoritySeal, SignerVote } from "../seals.ts";
import { type Address, type Crypto, type Hash, LONGEST_TEXT } from "../crypto.ts";
import { equalPower, isSignedByProposer, type Rules } from "../rules.ts";
import type { AuthorityState } from "../state.ts";

export interface AuthorityRulesConfig {
  readonly crypto: Crypto;
  /** Least time between two blocks, in seconds. */
  readonly periodMs: number;
  /** Length of an epoch in blocks. The block that ends an epoch discards pending votes and lists all signers. */
  readonly epochBlocks: number;
}

export class AuthorityRules implements Rules<AuthorityState> {
  private readonly config: AuthorityRulesConfig;

  constructor({ crypto, periodMs, epochBlocks }: AuthorityRulesConfig) {
    this.config = Object.freeze({ crypto, periodMs, epochBlocks });
  }

  initial({ seal, timestamp }: Header): AuthorityState {
    const signers = seal.type === "authority" ? seal.signers : [];
    if (signers.length === 0) throw new RangeError("the first block must list the signers");
    return stateOf({ weight: 0, timestamp, signers, recent: [], ballots: [] });
  }

  next(before: AuthorityState, header: Header): AuthorityState | string {
    const { proposer, height, timestamp, seal } = header;
    const { signers, recent } = before;
    if (seal.type !== "authority") return "authority-R1: the block belongs to another engine";
    if (!signers.includes(proposer)) return `authority-R1: ${proposer} is not a signer`;
    if (recent.includes(proposer)) return `authority-R2: ${proposer} has signed a recent block`;
    if (timestamp < before.timestamp + this.config.periodMs / 1000) {
      return "authority-R3: the block is too soon after its parent";
    }
    if ((seal.vote?.candidate.length ?? 0) > LONGEST_TEXT) return "blockchain-B1: the candidate's address is too long";
    const isLast = endsEpoch(height, this.config.epochBlocks);
    if (!isSame(seal.signers, isLast ? signers : []) || (isLast && seal.vote !== undefined)) {
      return "authority-R4: only the last block of an epoch lists all signers, and it must have no vote";
    }
    const ballots = isLast ? [] : withVote(before, proposer, seal);
    const weight = before.weight + (isInTurn(before, height, proposer) ? 2 : 1);
    const after = { weight, timestamp, signers, recent: [...recent, proposer], ballots };
    return stateOf(tallied(after, seal.vote));
  }

  isProven(_before: AuthorityState, header: Header, hash: Hash): boolean {
    return isSignedByProposer(this.config.crypto, header, hash);
  }

  weightOf({ weight }: AuthorityState): bigint {
    return BigInt(weight);
  }

  validatorsOf({ signers }: AuthorityState): readonly Validator[] {
    return equalPower(signers);
  }
}

/** Whether it is the signer's turn to propose the block of this height. */
export function isInTurn({ signers }: AuthorityState, height: number, signer: Address): boolean {
  return signers[height % signers.length] === signer;
}

export function maySign({ signers, recent }: AuthorityState, signer: Address): boolean {
  return signers.includes(signer) && !recent.includes(signer);
}

/** A signer's vote replaces its earlier one on the same candidate. */
function withVote({ signers, ballots }: AuthorityState, voter: Address, { vote }: AuthoritySeal): readonly Ballot[] {
  if (vote === undefined) return ballots;
  const { candidate, authorize } = vote;
  return withBallot(ballots, { voter, candidate, authorize }, isUseful(signers, vote));
}

type Fields = Omit<AuthorityState, "type">;

/** Adds or removes the vote's candidate once a majority of the signers has voted for that. */
function tallied(state: Fields, vote: SignerVote | undefined): Fields {
  const { signers, ballots } = state;
  const agreeing = ballots.filter(({ candidate }) => candidate === vote?.candidate);
  if (vote === undefined || agreeing.length <= signers.length / 2) return state;
  const { candidate, authorize } = vote;
  const others = signers.filter((signer) => signer !== candidate);
  return {
    ...state,
    signers: authorize ? [...others, candidate] : others,
    ballots: ballots.filter((each) => each.voter !== candidate && each.candidate !== candidate),
  };
}

function stateOf({ weight, timestamp, signers, recent, ballots }: Fields): AuthorityState {
  const blocked = Math.min(recent.length, Math.floor(signers.length / 2));
  return Object.freeze({
    type: "authority",
    weight,
    timestamp,
    signers: signers.toSorted(),
    recent: recent.slice(recent.length - blocked),
    ballots,
  });
}

function isSame(a: readonly Address[], b: readonly Address[]): boolean {
  return a.length === b.length && a.every((each, i) => each === b[i]);
}
