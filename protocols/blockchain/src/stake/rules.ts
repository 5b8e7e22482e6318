/**
 * Derives the validator set of a proof-of-stake chain from its headers.
 *
 * The execution layer decides each validator's stake. A change made by one block's payload is recorded in the next
 * block's header, and takes effect in the block after that. So light clients can follow the validator set without any
 * payloads.
 */

import type { Entry } from "../block-tree.ts";
import type { Header } from "../block.ts";
import type { Validator, StakeSeal } from "../seals.ts";
import type { Address, Crypto, Hash } from "../crypto.ts";
import type { Rules } from "../rules.ts";
import { isQuorum, rotate, type Seat, updated } from "./validators.ts";
import { isEquivocation, votedHash } from "./votes.ts";
import type { Departure, StakeState } from "../state.ts";

export interface StakeRulesConfig {
  readonly crypto: Crypto;
  /** Hash of the first block. */
  readonly chain: Hash;
  /**
   * For how many blocks after a double vote a validator can still be punished. Its stake must stay locked for longer
   * than that.
   */
  readonly evidenceBlocks: number;
  /** A validator that misses this many blocks in a row is jailed: it is removed from the validator set. */
  readonly downtimeBlocks: number;
}

export class StakeRules implements Rules<StakeState> {
  private readonly config: StakeRulesConfig;

  constructor(config: StakeRulesConfig) {
    this.config = Object.freeze(config);
  }

  initial({ seal }: Header): StakeState {
    const validators = seal.type === "stake" ? updated([], seal.updates) : [];
    if (validators.length === 0) throw new RangeError("the first block must list the validators");
    return stateOf(0, validators, [], []);
  }

  next(before: StakeState, header: Header): StakeState | string {
    const { seal, height, proposer } = header;
    const { validators, expelled } = before;
    if (seal.type !== "stake") return "stake-R1: the block is of another engine";
    if (!validators.some(({ address }) => address === proposer)) {
      return `stake-R1: ${proposer} is no validator`;
    }
    const fault = this.faultOf(before, height, seal);
    if (fault !== undefined) return fault;
    const offenders = offendersOf(seal);
    const { seats } = rotate(validators);
    const counted = seats.map(({ address, power, priority, missed }) => {
      return { address, power, priority, missed: seal.absent.includes(address) ? missed + 1 : 0 };
    });
    const jailed = counted.filter(({ missed }) => missed >= this.config.downtimeBlocks);
    const gone = [...expelled, ...offenders];
    const updates = [
      ...seal.updates.filter(({ address }) => !gone.includes(address)),
      ...[...jailed.map(({ address }) => address), ...offenders].map(removal),
    ];
    const after = updated(counted, updates);
    // Keep the old validators if the changes would remove all of them, because the chain could not continue.
    const staying = after.length === 0 ? counted : after;
    const departed = [...before.departed, ...validators.map(({ address }) => ({ address, height }))]
      .filter((each) => each.height > height - this.config.evidenceBlocks)
      .filter(({ address }) => !gone.includes(address))
      .filter(({ address }) => !staying.some((seat) => seat.address === address));
    return stateOf(height, staying, gone, departed);
  }

  private faultOf(
    before: StakeState,
    height: number,
    { absent, evidence }: StakeSeal,
  ): string | undefined {
    const { crypto, chain, evidenceBlocks } = this.config;
    if (!isQuorum(before.validators, ({ address }) => !absent.includes(address))) {
      return "stake-R3: more than two thirds have committed the parent";
    }
    const offenders = new Set<Address>();
    for (const each of evidence) {
      const { voter, height: at } = each.first;
      const isCurrent = at < height && at >= height - evidenceBlocks;
      if (
        !isCurrent ||
        !isPunishable(before, voter) ||
        offenders.has(voter) ||
        !isEquivocation(crypto, chain, each)
      ) {
        return `stake-R4: the evidence against ${voter} is wrong`;
      }
      offenders.add(voter);
    }
    return undefined;
  }

  /** Whether validators with more than two thirds of the power have signed a precommit for the block. */
  isProven(before: StakeState, { height, proof }: Header, hash: Hash): boolean {
    const { crypto, chain } = this.config;
    const { round, signatures } = proof;
    const signers = new Set(signatures.map(({ signer }) => signer));
    const voters = before.validators.filter(({ address }) => signers.has(address));
    // Reject duplicate signatures and those of non-validators. Otherwise any node could make a block arbitrarily large
    // by adding signatures.
    if (signatures.length !== voters.length) return false;
    if (!isQuorum(before.validators, ({ address }) => signers.has(address))) return false;
    const signed = votedHash(crypto, chain, { kind: "precommit", height, round, hash });
    return signatures.every(({ signer, signature }) => crypto.verify(signer, signed, signature));
  }

  weightOf({ height }: StakeState): bigint {
    return BigInt(height);
  }

  validatorsOf({ validators }: StakeState): readonly Validator[] {
    return validators.map(({ address, power }) => ({ address, power }));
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
export function absentFrom({
  block,
  state,
}: Pick<Entry<StakeState>, "block" | "state">): readonly Address[] {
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
    a.length === b.length &&
    a.every(({ address, power }, i) => b[i]!.address === address && b[i]!.power === power)
  );
}

function removal(address: Address): Validator {
  return { address, power: 0 };
}

function stateOf(
  height: number,
  validators: readonly Seat[],
  expelled: readonly Address[],
  departed: readonly Departure[],
): StakeState {
  return Object.freeze({ type: "stake", height, validators, expelled, departed });
}
