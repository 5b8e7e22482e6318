/**
 * The validators of a chain under proof of stake, as a function of its headers.
 *
 * Execution decides on the stake of each. What a payload changes is in the header of the next block, and counts for the block
 * after that. So light clients can follow the validators without payloads.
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
  /** For how many blocks a validator can be punished. Its stake must stay locked for longer. */
  readonly evidenceBlocks: number;
  /** A validator without a vote in so many blocks in a row is jailed. */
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
    // A chain without validators would have ended.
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

  /** More than two thirds of the power have committed the block. */
  isProven(before: StakeState, { height, proof }: Header, hash: Hash): boolean {
    const { crypto, chain } = this.config;
    const { round, signatures } = proof;
    const signers = new Set(signatures.map(({ signer }) => signer));
    const voters = before.validators.filter(({ address }) => signers.has(address));
    // Otherwise any node could make blocks longer, by signatures with keys of its own.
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

/** Whether a block after this state may have evidence against an account: leaving must not avert the punishment. */
export function isPunishable({ validators, departed }: StakeState, voter: Address): boolean {
  return [...validators, ...departed].some(({ address }) => address === voter);
}

export function offendersOf({ evidence }: StakeSeal): readonly Address[] {
  return evidence.map(({ first }) => first.voter);
}

/** Validators that a block after this one lists as absent: as many as a block may. */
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
    // Newcomers could not vote, and may be too many to be listed.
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
