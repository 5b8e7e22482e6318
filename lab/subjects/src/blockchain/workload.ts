/**
 * The workload of a simulated blockchain. It submits transactions, sets the nodes' clocks, and waits until all nodes
 * have the same head.
 */

import type { EngineVocabulary, GenesisFields, SignerVote } from "@quorate/blockchain";
import type { Broken, NodeId, Random } from "@quorate/kernel";
import type { Mark, RunView, Settled, Workload } from "@quorate/lab";

import { EMPTY_PAYLOAD } from "./execution.ts";
import type { SimNode, SimRequest, SimVocabulary } from "./sim-node.ts";
import { paying } from "./payments.ts";

export const MARKS: readonly Mark[] = [{ name: "proposed", text: "a node proposes a block" }];

export const FINAL: Mark = { name: "final", text: "a block becomes final" };

/** A situation that some run should reach: a chain reorganisation. It only applies to engines whose chains can fork. */
export const REORGANISED: Mark = { name: "reorganised", text: "the head moves to another branch" };

/** Unix time at the start of each run, in seconds: the timestamp of the first block. */
export const GENESIS_S = 1_700_000_000;

export const FIRST: GenesisFields = { timestamp: GENESIS_S, payload: EMPTY_PAYLOAD };

/** Interval at which the clock of each node is set, as NTP would do. */
const CLOCK_MS = 2_000;

export const BATCH_BLOCKS = 4;
/**
 * A node may send another one 16 batches in a second. The check allows half as much again, and some more at once,
 * because clocks drift and jump, and a restart renews the allowance.
 */
const SERVED = { perSecond: 24 * BATCH_BLOCKS, atOnce: 200 * BATCH_BLOCKS };

export class ChainWorkload implements Workload<SimVocabulary, SimNode> {
  private readonly world: RunView<SimVocabulary, SimNode>;
  /** The types of notes that count as coverage points (marks). */
  private readonly marks: ReadonlySet<string>;
  private readonly clockSet: Map<NodeId, number> = new Map();
  /** Returns the operators' current votes on validators. Each node gets them whenever its clock is set. */
  private readonly votes: () => readonly SignerVote[];
  /** The number of validators after the highest block so far, to notice when it changes. */
  private newest = { height: -1, validators: 0 };
  /** How many blocks each node has sent to each other one in answers. */
  private readonly served: Map<string, number> = new Map();
  private broken: Broken | undefined;

  constructor(
    world: RunView<SimVocabulary, SimNode>,
    marks: readonly Mark[],
    votes: () => readonly SignerVote[] = () => [],
  ) {
    this.votes = votes;
    this.world = world;
    this.marks = new Set(marks.map(({ name }) => name));
  }

  started(node: NodeId): void {
    this.setClock(node);
  }

  stepped(node: NodeId): Broken | undefined {
    if (this.world.now >= (this.clockSet.get(node) ?? 0) + CLOCK_MS) this.setClock(node);
    return this.broken;
  }

  sent(from: NodeId, to: NodeId, message: SimVocabulary["Message"]): void {
    if (message.type !== "blocks" || this.world.process(from)?.isFaulty !== false) return;
    const count = (this.served.get(`${from} ${to}`) ?? 0) + message.blocks.length;
    this.served.set(`${from} ${to}`, count);
    if (count <= SERVED.atOnce + (SERVED.perSecond * this.world.now) / 1000) return;
    this.broken = {
      invariant: "blockchain-B2",
      text: `${from} has sent ${to} ${count} blocks in ${this.world.now} ms`,
    };
  }

  private setClock(node: NodeId): void {
    const { now } = this.world;
    this.clockSet.set(node, now);
    this.world.request(node, { type: "clock", unixMs: GENESIS_S * 1000 + now });
    for (const vote of this.votes()) this.world.request(node, { type: "vote", ...vote });
  }

  noted(_node: NodeId, { type }: EngineVocabulary["Note"]): void {
    if (this.marks.has(type)) this.world.mark(type);
  }

  output(node: NodeId, { finalized }: SimVocabulary["Output"]): void {
    if (finalized.height > 0 && this.marks.has(FINAL.name)) this.world.mark(FINAL.name);
    const engine = this.world.process(node)?.engine;
    if (!this.marks.has("admitted") || engine === undefined) return;
    const { newest } = this;
    if (engine.head.height <= newest.height) return;
    this.newest = { height: engine.head.height, validators: engine.validators.length };
    if (newest.height < 0 || this.newest.validators === newest.validators) return;
    this.world.mark(this.newest.validators > newest.validators ? "admitted" : "removed");
  }

  /** Submits a transaction. If the run gives `words`, they are the coin and the payee of a payment. */
  ask(op: number, _random: Random, _node: NodeId, words: readonly string[] = []): SimRequest {
    const [coin, payee] = words;
    const isPayment = coin !== undefined && payee !== undefined;
    return { type: "submit", transaction: isPayment ? paying({ coin, payee }) : `tx${op}` };
  }

  answered(): Settled {
    return { type: "served" };
  }

  missing(core: readonly NodeId[]): string | undefined {
    const processes = core.map((node) => this.world.process(node));
    const heads = processes.filter((process) => process?.isFaulty !== true).map((process) => process?.engine.head);
    const [first] = heads;
    if (first === undefined || heads.some((head) => head?.hash !== first.hash)) {
      return `the heads have heights ${heads.map((head) => head?.height ?? "-").join(", ")}`;
    }
    return undefined;
  }
}
