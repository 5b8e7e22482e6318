/** The invariants that must hold across all nodes. They are numbered in protocols/blockchain/PROTOCOL.md. */

import { BoundedMap, type Invariant, type NodeId } from "@quorate/kernel";

import { type BlockTree, idOf } from "./block-tree.ts";
import { type Block, type BlockId, hasEmptyProof } from "./block.ts";
import type { Validator, Vote } from "./seals.ts";
import type { Address, Hash } from "./crypto.ts";
import type { Engine } from "./engine.ts";
import type { Message } from "./messages.ts";
import { idText } from "./format.ts";
import type { Rules } from "./rules.ts";
import { hasCorrect, totalPower } from "./stake/validators.ts";
import { isBounded } from "./stake/votes.ts";
import type { StakeState } from "./state.ts";
import type { HeightVoteSet } from "./stake/height-vote-set.ts";

/** What the invariants see of any engine. */
export interface ObservedChain {
  readonly finalized: BlockId;
  readonly tree: BlockTree<unknown>;
  readonly rules: Pick<Rules<unknown>, "weightOf">;
}

/** The additional state that the proof-of-stake invariants see. */
export interface ObservedVotes extends Pick<Engine, "catchUp"> {
  readonly tree: BlockTree<unknown>;
  readonly height: number;
  readonly votes: HeightVoteSet;
  readonly validators: readonly Validator[];
}

/** The part of a node's state that the invariant about the validator set (stake-R5) reads. */
interface ObservedValidatorSet {
  readonly tree: BlockTree<StakeState>;
}

/**
 * How many blocks the invariants remember for comparison. It must exceed the number of blocks by which one node can lag
 * behind another.
 */
const BLOCKS_MAX = 4_096;

class FinalBlocksStay implements Invariant<ObservedChain> {
  readonly name = "blockchain-F1";
  readonly sentence = "a final block is never replaced, and is the same on all nodes";
  private readonly blocks: BoundedMap<number, Hash> = new BoundedMap(BLOCKS_MAX);

  check(node: NodeId, { finalized }: ObservedChain): string | undefined {
    const { height, hash } = finalized;
    const known = this.blocks.get(height);
    if (known === undefined) this.blocks.set(height, hash);
    else if (known !== hash) {
      return `${idText({ height, hash: known })} was final, and ${idText(finalized)} is final at ${node}`;
    }
    return undefined;
  }
}

/** If a node published a block before storing it, it could forget the block in a crash and sign a competing one. */
class OwnBlocksAreDurable implements Invariant<ObservedChain> {
  readonly name = "blockchain-F2";
  readonly sentence = "a node publishes a block of its own once that is on stable storage";

  checkMessage(node: NodeId, message: Message, { tree }: ObservedChain): string | undefined {
    if (message.type !== "block") return undefined;
    const { block } = message;
    if (block.height <= tree.root.block.height) return undefined;
    const isStored = tree.childrenOf(block.parent).some((each) => isSame(each.block, block));
    return isStored ? undefined : `${node} publishes block ${block.height}, which its disk lacks`;
  }
}

/** A signer that signed two blocks on the same parent would support two branches at once. */
class OneBlockOnEachParent implements Invariant<ObservedChain> {
  readonly name = "authority-S1";
  readonly sentence = "a signer signs one block after each parent, whatever crashes in between";
  private readonly blocks: BoundedMap<string, Block> = new BoundedMap(BLOCKS_MAX);

  checkMessage(node: NodeId, message: Message): string | undefined {
    if (message.type !== "block") return undefined;
    const { block } = message;
    const place = `${block.parent} ${block.proposer}`;
    const other = this.blocks.get(place);
    if (other === undefined) this.blocks.set(place, block);
    else if (!isSame(other, block)) return `${node} publishes two blocks of height ${block.height}`;
    return undefined;
  }
}

class HeadIsHeaviest implements Invariant<ObservedChain> {
  readonly name = "blockchain-F3";
  readonly sentence = "no valid block has a heavier chain than the head";
  /** Each node's head and block count at its last check, so that an unchanged tree is not checked again. */
  private readonly checked: Map<NodeId, string> = new Map();

  check(node: NodeId, { tree, rules }: ObservedChain): string | undefined {
    const { head } = tree;
    const state = `${head.hash} ${tree.size}`;
    if (this.checked.get(node) === state) return undefined;
    this.checked.set(node, state);
    const weight = rules.weightOf(head.state);
    for (const { block, isValid, state } of tree.afterRoot()) {
      if (!isValid || rules.weightOf(state) <= weight) continue;
      return `${node} has the head ${idText(idOf(head))}, and a heavier block ${block.height}`;
    }
    return undefined;
  }
}

function isSame(a: Block, b: Block): boolean {
  return a.proposer === b.proposer && a.timestamp === b.timestamp && a.payloadHash === b.payloadHash;
}

/**
 * Two votes in the same step of a round could help to decide two different blocks. The check assumes that a node's
 * address equals its name.
 */
class OneVoteInEachStep implements Invariant<ObservedVotes> {
  readonly name = "stake-S1";
  readonly sentence = "a validator votes once in each step of a round, whatever crashes in between";
  private readonly hashes: BoundedMap<string, Hash> = new BoundedMap(BLOCKS_MAX);

  checkMessage(node: NodeId, message: Message): string | undefined {
    for (const { voter, kind, height, round, hash } of ownVotes(node, message)) {
      const step = `${voter} ${kind} ${height}/${round}`;
      const other = this.hashes.get(step);
      if (other === undefined) this.hashes.set(step, hash);
      else if (other !== hash) return `${node} votes twice: ${kind} in round ${height}/${round}`;
    }
    return undefined;
  }
}

class VotesAreDurable implements Invariant<ObservedVotes> {
  readonly name = "stake-S2";
  readonly sentence = "a vote is sent once it is on stable storage";

  checkMessage(node: NodeId, message: Message, disk: ObservedVotes): string | undefined {
    for (const { voter, kind, height, round } of ownVotes(node, message)) {
      if (height < disk.height || disk.votes.of(round, kind, voter).length > 0) continue;
      return `${node} sends its ${kind} in round ${height}/${round}, which its disk lacks`;
    }
    return undefined;
  }
}

/**
 * Checks Tendermint's locking rule. Without it, a later round could decide a different block than an earlier round did.
 */
class LocksAreKept implements Invariant<ObservedVotes> {
  readonly name = "stake-S3";
  readonly sentence =
    "a validator that has locked a block prevotes for another one only if that had a quorum in a later round";
  /** For each height, round and block, the correct validators that have prevoted for it. */
  private readonly prevotes: BoundedMap<string, readonly Address[]> = new BoundedMap(BLOCKS_MAX);
  /** The last precommit of each validator, by height. */
  private readonly locks: BoundedMap<string, Pick<Vote, "hash" | "round">> = new BoundedMap(BLOCKS_MAX);

  checkMessage(node: NodeId, message: Message, { validators }: ObservedVotes): string | undefined {
    for (const vote of ownVotes(node, message)) {
      const { voter, kind, height, round, hash } = vote;
      const place = `${voter} ${height}`;
      const locked = this.locks.get(place);
      if (hash === "" || (locked !== undefined && round <= locked.round)) continue;
      if (kind === "precommit") {
        this.locks.set(place, { hash, round });
        continue;
      }
      const key = `${height}/${round} ${hash}`;
      this.prevotes.set(key, [...(this.prevotes.get(key) ?? []), voter]);
      if (locked === undefined || locked.hash === hash) continue;
      if (this.hadQuorum(vote, locked.round, validators)) continue;
      return `${node} has locked a block in round ${height}/${locked.round}, and prevotes for another one in ${round}`;
    }
    return undefined;
  }

  /**
   * Whether the block in `vote` may have received a quorum of prevotes in round `since` or later. The check cannot see
   * faulty validators' votes, so it assumes that they all voted for the block.
   */
  private hadQuorum({ height, round, hash }: Vote, since: number, validators: readonly Validator[]): boolean {
    for (let earlier = since; earlier < round; earlier++) {
      const voters = this.prevotes.get(`${height}/${earlier} ${hash}`) ?? [];
      if (hasCorrect(validators, ({ address }) => voters.includes(address))) return true;
    }
    return false;
  }
}

/** Whatever a correct node keeps for a faulty one, it may resend every second to all others. */
class MessagesAreBounded implements Invariant<ObservedVotes> {
  readonly name = "blockchain-B1";
  readonly sentence = "a node keeps and relays only votes and proposals of a bounded size";

  checkMessage(node: NodeId, message: Message): string | undefined {
    if (message.type === "votes" && !message.votes.every(isBounded)) return `${node} relays an oversized vote`;
    const isPadded = message.type === "proposal" && !hasEmptyProof(message.proposal.block);
    return isPadded ? `${node} proposes a block with a padded proof` : undefined;
  }
}

/** An operator's backups and a client's `eth_syncing` depend on the height that a node says it is catching up to. */
class HeightsAreVerified implements Invariant<ObservedVotes> {
  readonly name = "blockchain-B3";
  readonly sentence = "a height counts only once its blocks are verified";

  check(node: NodeId, { catchUp, tree }: ObservedVotes): string | undefined {
    const verified = tree.root.block.height + tree.size - 1;
    if (catchUp === undefined || catchUp.to <= verified) return undefined;
    return `${node} reports the height ${catchUp.to}, but has verified only ${verified} blocks`;
  }
}

/**
 * Counts the votes in the final blocks independently of the engine, and checks that a majority has voted for each
 * account that was admitted or removed. It also checks that only admitted accounts have voting power.
 */
class MajoritiesAdmit implements Invariant<ObservedValidatorSet> {
  readonly name = "stake-R5";
  readonly sentence =
    "an account begins or ceases to be a validator only if more than half of the power has voted for that";
  /** The state after the last block that was checked. */
  private last: StakeState | undefined;
  /** For each candidate, the validators whose latest vote asks to admit or remove it. */
  private readonly supporters: Map<Address, Set<Address>> = new Map();

  check(_node: NodeId, { tree }: ObservedValidatorSet): string | undefined {
    const { block, state } = tree.head;
    const before = (this.last ??= state);
    // Each height is checked once, on the first correct node that reaches it.
    if (state.height <= before.height || block.seal.type !== "stake") return undefined;
    if (state.height > before.height + 1) return `no correct node had block ${before.height + 1}`;
    this.last = state;
    const { vote } = block.seal;
    if (vote !== undefined) {
      const voters = this.supporters.get(vote.candidate) ?? new Set();
      if (vote.authorize === before.admitted.includes(vote.candidate)) voters.delete(block.proposer);
      else this.supporters.set(vote.candidate, voters.add(block.proposer));
    }
    const outsider = state.validators.find(({ address }) => !state.admitted.includes(address));
    if (outsider !== undefined) return `${outsider.address} has power, but is not admitted`;
    return this.unsupportedChange(before, state);
  }

  private unsupportedChange(before: StakeState, after: StakeState): string | undefined {
    for (const account of new Set([...before.admitted, ...after.admitted])) {
      const isSame = before.admitted.includes(account) === after.admitted.includes(account);
      if (isSame || after.expelled.includes(account)) continue;
      const voters = this.supporters.get(account) ?? new Set();
      this.supporters.delete(account);
      const agreeing = before.validators.filter(({ address }) => voters.has(address));
      if (2 * totalPower(agreeing) > totalPower(before.validators)) continue;
      const change = after.admitted.includes(account) ? "admits" : "removes";
      return `block ${after.height} ${change} ${account} by the votes of ${agreeing.length} of ${before.validators.length} validators`;
    }
    return undefined;
  }
}

function ownVotes(node: NodeId, message: Message): readonly Vote[] {
  return message.type === "votes" ? message.votes.filter(({ voter }) => voter === node) : [];
}

/** Creates the invariants that hold for every engine. They keep state, so create new ones for each run. */
export function chainInvariants(): readonly Invariant<ObservedChain>[] {
  return [new FinalBlocksStay(), new OwnBlocksAreDurable(), new HeadIsHeaviest()];
}

/** Creates the additional invariants of proof of authority. They keep state, so create new ones for each run. */
export function authorityInvariants(): readonly Invariant<ObservedChain>[] {
  return [new OneBlockOnEachParent()];
}

/** Creates the invariants about changes of the validator set. They keep state, so create new ones for each run. */
export function validatorSetInvariants(): readonly Invariant<ObservedValidatorSet>[] {
  return [new MajoritiesAdmit()];
}

/** Creates the additional invariants of proof of stake. They keep state, so create new ones for each run. */
export function stakeInvariants(): readonly Invariant<ObservedVotes>[] {
  return [
    new OneVoteInEachStep(),
    new VotesAreDurable(),
    new LocksAreKept(),
    new MessagesAreBounded(),
    new HeightsAreVerified(),
  ];
}
