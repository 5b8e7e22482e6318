/**
 * Collects every block that any node has held during a run. The picture needs this record because the nodes themselves
 * forget finalized blocks and abandoned branches.
 */

import { type Block, type ConsensusState, type Hash, ProofOfStake, type Vote } from "@quorate/blockchain";
import type { NodeId } from "@quorate/kernel";
import type { Spectator } from "@quorate/lab";
import {
  type SimMessage,
  type SimRequest,
  type Payment,
  paymentOf,
  transactionsOf,
} from "@quorate/subjects/blockchain";

import type { Frame } from "../../play/frame.ts";
import type { ChainProcess } from "./view.ts";

export interface KnownBlock {
  readonly hash: Hash;
  readonly parent: KnownBlock | undefined;
  readonly height: number;
  readonly block: Block;
  readonly transactions: readonly string[];
  /** The block's row in the drawn tree. A block's first child stays in its parent's row. */
  readonly row: number;
  /** The time at which a node first had the block. */
  readonly seenMs: number;
  /** The time at which a node first considered the block final, or `Infinity` if none has. */
  finalMs: number;
  /** The consensus engine's state after the block, or `undefined` while the block is only proposed. */
  state: ConsensusState | undefined;
  /** The number of signatures that the block had when it first entered a node's chain. */
  signatures: number;
}

export interface SentVote extends Vote {
  readonly atMs: number;
}

/** A payment that a client has sent to a node. */
export interface SentPayment extends Payment {
  readonly atMs: number;
  readonly node: NodeId;
}

export class History implements Spectator {
  /** All blocks in order of appearance, so a parent always comes before its children. */
  readonly blocks: Map<Hash, KnownBlock> = new Map();
  /** The distinct votes that nodes have sent, by block height. */
  readonly votes: Map<number, SentVote[]> = new Map();
  readonly payments: SentPayment[] = [];
  /** The last block of each row. */
  private readonly ends: KnownBlock[] = [];
  private simulation: { readonly now: number } = { now: 0 };

  opened(simulation: { readonly now: number }): void {
    this.simulation = simulation;
  }

  started(node: NodeId, process: unknown): void {
    this.stepped(node, process);
  }

  stepped(_node: NodeId, process: unknown): void {
    const { engine } = process as ChainProcess; // Safe: the simulation runs only this class.
    const { tree } = engine;
    for (const { hash, block, state } of [tree.root, ...tree.afterRoot()]) {
      const known = this.add(hash, block);
      known.state ??= state as ConsensusState; // Safe: every engine's state has this type.
      known.signatures ||= block.proof.signatures.length;
    }
    const proposed = engine instanceof ProofOfStake && engine.proposals.of(engine.round);
    if (proposed) this.add(proposed.hash, proposed.proposal.block);
    let final = this.blocks.get(tree.final.hash);
    for (; final?.finalMs === Infinity; final = final.parent) final.finalMs = this.simulation.now;
  }

  sent(_from: NodeId, _to: NodeId, sent: unknown): void {
    const message = sent as SimMessage; // Safe: the nodes send no other messages.
    if (message.type !== "votes") return;
    const votes = this.votes.get(message.height) ?? [];
    this.votes.set(message.height, votes);
    for (const vote of message.votes) {
      if (votes.some(({ signature }) => signature === vote.signature)) continue;
      votes.push({ ...vote, atMs: this.simulation.now });
    }
  }

  asked(node: NodeId, _id: unknown, asked: unknown): void {
    const request = asked as SimRequest; // Safe: the clients send no other requests.
    const payment = request.type === "submit" ? paymentOf(request.transaction) : undefined;
    if (payment !== undefined) this.payments.push({ ...payment, atMs: this.simulation.now, node });
  }

  private add(hash: Hash, block: Block): KnownBlock {
    const known = this.blocks.get(hash);
    if (known !== undefined) return known;
    const { height } = block;
    const parent = this.blocks.get(block.parent);
    const added: KnownBlock = {
      hash,
      parent,
      height,
      block,
      transactions: transactionsOf(block),
      row: this.rowAfter(parent, height),
      seenMs: this.simulation.now,
      finalMs: Infinity,
      state: undefined,
      signatures: 0,
    };
    this.blocks.set(hash, added);
    this.ends[added.row] = added;
    return added;
  }

  private rowAfter(parent: KnownBlock | undefined, height: number): number {
    if (parent !== undefined && this.ends[parent.row] === parent) return parent.row;
    const free = this.ends.findIndex((end) => end.height < height - 1);
    return free < 0 ? this.ends.length : free;
  }
}

export function historyOf({ observer }: Frame): History {
  return observer as History; // Safe: this display created the observer.
}

/** Returns the blocks that have appeared by the frame's time. */
export function blocksOf(frame: Frame): readonly KnownBlock[] {
  return [...historyOf(frame).blocks.values()].filter(({ seenMs }) => seenMs <= frame.atMs);
}

/** Returns the votes for a height that were sent by the frame's time. */
export function votesOf(frame: Frame, height: number): readonly SentVote[] {
  return (historyOf(frame).votes.get(height) ?? []).filter(({ atMs }) => atMs <= frame.atMs);
}

/** A block and its ancestors, the newest first. */
export function chainOf(frame: Frame, head: Hash): readonly KnownBlock[] {
  const chain: KnownBlock[] = [];
  for (let at = historyOf(frame).blocks.get(head); at !== undefined; at = at.parent) chain.push(at);
  return chain;
}
