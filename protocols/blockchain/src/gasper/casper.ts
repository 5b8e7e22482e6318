/**
 * Casper the Friendly Finality Gadget (Buterin & Griffith 2017, arXiv 1710.09437). It makes blocks final on a chain that any
 * other rule extends. Validators vote for links between _checkpoints_, which are the blocks at the beginning of epochs.
 *
 * A checkpoint is _justified_ if two thirds of the stake have voted for a link to it from a justified one. It is _final_ if a
 * link that justifies its direct successor begins at it.
 *
 * Accountable safety: if two final checkpoints contradict each other, at least a third of the stake has broken one of two
 * rules, and the votes prove it.
 */

import type { Validator } from "../seals.ts";
import type { Address, Hash } from "../crypto.ts";
import { totalPower } from "../stake/validators.ts";

export interface EpochCheckpoint {
  readonly hash: Hash;
  readonly epoch: number;
}

/** A vote for the link from `source` to `target`. */
export interface LinkVote {
  readonly voter: Address;
  readonly source: EpochCheckpoint;
  readonly target: EpochCheckpoint;
}

/** The rule that two votes of one validator break together. */
export function brokenRule(a: LinkVote, b: LinkVote): "double vote" | "surround vote" | undefined {
  if (a.voter !== b.voter || linkOf(a) === linkOf(b)) return undefined;
  if (a.target.epoch === b.target.epoch) return "double vote";
  return surrounds(a, b) || surrounds(b, a) ? "surround vote" : undefined;
}

function surrounds(outer: LinkVote, inner: LinkVote): boolean {
  return outer.source.epoch < inner.source.epoch && inner.target.epoch < outer.target.epoch;
}

export class FinalityGadget {
  private readonly validators: readonly Validator[];
  /** Voters for each link, which are counted once its source is justified. */
  private readonly links: Map<string, LinkVote[]> = new Map();
  private readonly justified: Map<Hash, EpochCheckpoint> = new Map();
  private readonly finalized: Map<Hash, EpochCheckpoint> = new Map();

  constructor(validators: readonly Validator[], genesis: Hash) {
    this.validators = validators;
    const first = { hash: genesis, epoch: 0 };
    this.justified.set(genesis, first);
    this.finalized.set(genesis, first);
  }

  /** In the order in which they became so. */
  get justifiedCheckpoints(): readonly EpochCheckpoint[] {
    return [...this.justified.values()];
  }

  get finalCheckpoints(): readonly EpochCheckpoint[] {
    return [...this.finalized.values()];
  }

  /** Counts a vote. The caller has checked that the source is an ancestor of the target. */
  add(vote: LinkVote): void {
    const link = linkOf(vote);
    const votes = this.links.get(link) ?? [];
    this.links.set(link, votes);
    if (votes.some(({ voter }) => voter === vote.voter)) return;
    votes.push(vote);
    this.count(vote);
  }

  private count({ source, target }: LinkVote): void {
    if (this.justified.get(source.hash)?.epoch !== source.epoch) return;
    const voters = new Set(this.links.get(linkOf({ source, target }))!.map(({ voter }) => voter));
    const stake = totalPower(this.validators.filter(({ address }) => voters.has(address)));
    if (3 * stake < 2 * totalPower(this.validators)) return;
    if (target.epoch === source.epoch + 1) this.finalized.set(source.hash, source);
    if (this.justified.has(target.hash)) return;
    this.justified.set(target.hash, target);
    // Links from this checkpoint count from now on.
    for (const [vote] of this.links.values())
      if (vote!.source.hash === target.hash) this.count(vote!);
  }
}

function linkOf({ source, target }: Pick<LinkVote, "source" | "target">): string {
  return `${source.epoch}:${source.hash} ${target.epoch}:${target.hash}`;
}

/** Validators that have broken a rule, according to these votes. */
export function offendersIn(votes: readonly LinkVote[]): ReadonlySet<Address> {
  const offenders = new Set<Address>();
  for (const [i, vote] of votes.entries()) {
    const isGuilty = votes.slice(0, i).some((other) => brokenRule(vote, other) !== undefined);
    if (isGuilty) offenders.add(vote.voter);
  }
  return offenders;
}
