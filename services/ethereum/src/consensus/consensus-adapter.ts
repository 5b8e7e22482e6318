/**
 * Connects a consensus engine to the execution layer. It builds and validates payloads when the engine asks, and moves
 * the executed chain to the engine's head.
 */

import { createHash } from "node:crypto";

import { type EngineOutput, type EngineRequest, ForeignChain, type Hash } from "@quorate/blockchain";
import { invariant, OneAtATime, unreachable } from "@quorate/kernel";
import { type Address, createAddressFromString } from "@ethereumjs/util";

import { type ExecutedBlock, numberOf } from "../chain/executed-block.ts";
import { encodePayload, type BlockAttributes } from "../chain/executor.ts";
import type { ExecutionClient } from "../execution-client.ts";
import { powersIn } from "../staking/contract.ts";
import type { Change, Store } from "../storage/store.ts";
import { BlockBuilder, type Build } from "./block-builder.ts";
import { executedHashOf, indexing, storedBlock, storedBlocks, storedHash, storing } from "./engine-blocks.ts";
import { type SlowOptions, SlowTransactions } from "./slow-transactions.ts";

export interface OpenExecution {
  readonly client: ExecutionClient;
  readonly store: Store;
}

export interface AdapterOptions extends SlowOptions {
  /** Resolves once the chain's store is open. The engine's outputs are queued until then. */
  readonly execution: Promise<OpenExecution>;
  /** The genesis block's hash in the consensus engine. */
  readonly genesis: Hash;
  readonly ask: (request: EngineRequest) => void;
  /** Starts the search for a nonce. Only proof of work uses this. */
  readonly mine: (header: Hash, target: bigint) => void;
  /** Called with the reason when another node's block is rejected. */
  readonly onInvalid: (hash: Hash, reason: string) => void;
  /** Called when the chain cannot continue, for example because the disk has failed. */
  readonly onFatal: (error: unknown) => void;
}

/** How often a miner rebuilds its block to include new transactions. */
const REFRESH_MS = 500;
/**
 * A node that catches up waits for the next batch of blocks now and then. Its lag still counts for this long after a
 * block.
 */
const FETCH_MS = 5000;

interface ValidBlock {
  /** The block's hash in the consensus engine. */
  readonly hash: Hash;
  readonly block: ExecutedBlock;
}

export class ConsensusAdapter {
  /**
   * Whether the consensus engine has reported a head block since this node started. Until then, the head is the one
   * that was read from disk.
   */
  isFollowing = false;
  /**
   * The height of the checkpoint to which the consensus engine has been told to skip. Heads below it are ignored,
   * because the engine reports the genesis block as its head before it skips, and following that would undo the whole
   * chain.
   */
  firstHeight = 0;
  /** The engine's hash of the block that is the executed chain's head. */
  private head: Hash | undefined;
  private readonly options: AdapterOptions;
  private readonly outputs = new OneAtATime();
  /** Old blocks are read beside the other work, so that other nodes' requests cannot delay the next block. */
  private readonly reads = new OneAtATime();
  private readonly builder: BlockBuilder;
  private readonly slow: Promise<SlowTransactions>;
  private archived = 0;
  /** The block that was validated last. It is cached because most of the engine's outputs are about it. */
  private valid: ValidBlock | undefined;
  /**
   * Database changes that will be written together with the next change of the head block. Several blocks' changes can
   * pile up, because a slow disk can delay the consensus engine's reports of new heads.
   */
  private later: readonly Change[] = [];
  /**
   * The timestamp of the last block that the engine has asked to validate, in Unix seconds. An earlier block may have
   * had a later one, because a validator that returns after a pause can sign a new block on its old head before it
   * catches up.
   */
  private reachedS = 0;
  /** When the last validation ended, on the monotonic clock. It is Infinity during a validation. */
  private validatedMs = -Infinity;
  private isClosed = false;
  /** Unsubscribes from the transaction pool. It is set once this node mines. */
  private unwatch: (() => void) | undefined;
  private refreshing: NodeJS.Timeout | undefined;

  constructor(options: AdapterOptions) {
    this.options = options;
    this.builder = new BlockBuilder({
      build: (wanted, signal) => this.build(wanted, signal),
      onBuilt: ({ parent, timestamp }, payload) => {
        options.ask({ type: "built", parent, timestamp, payload });
      },
      onError: options.onFatal,
    });
    this.slow = options.execution.then(({ client }) => new SlowTransactions(client, options));
    void options.execution.then(({ client: { chain, pool } }) => {
      return chain.onHead((change) => pool.reportReturned(change));
    });
  }

  onOutput(output: EngineOutput): void {
    if (output.type === "read") return this.enqueue(() => this.read(output), this.reads);
    this.enqueue(async () => {
      await this.handle(output);
      this.builder.resume();
    });
  }

  /**
   * Returns the age in seconds of the block that this node is working on, or 0 if it has had none to execute lately.
   * That is how far the node is behind. The head's age cannot tell, because an idle chain's head is old too. Nor can
   * the heights that peers announce, because any peer could make those up, whereas the engine has verified this block.
   */
  lagS(unixMs: number): number {
    const restedMs = Math.max(0, performance.now() - this.validatedMs);
    return restedMs > FETCH_MS ? 0 : Math.max(0, Math.floor((unixMs - restedMs) / 1000) - this.reachedS);
  }

  /**
   * Passes a mined nonce to the consensus engine, but only after any received blocks have been executed. One of them
   * may make the mined block obsolete. Without the wait, a block that is slow to execute would give every miner time to
   * publish a competing one.
   */
  onMined(header: Hash, nonce: number): void {
    this.enqueue(() => this.options.ask({ type: "mined", header, nonce }));
  }

  /**
   * Calls `read` with the engine's hash of the head, at a moment when the store has exactly the chain up to that head.
   */
  atHead<T>(read: (head: Hash | undefined) => T): Promise<T> {
    return this.outputs.run(async () => read(this.head ?? (await this.storedHead())));
  }

  /** Reads the engine's hash of the head from the store, for a backup before the engine has reported a head. */
  private async storedHead(): Promise<Hash | undefined> {
    const { client, store } = await this.options.execution;
    const height = numberOf(client.chain.head);
    return height === 0 ? this.options.genesis : storedHash(store, height);
  }

  /** Ignores all further engine outputs. Resolves once the adapter no longer uses the chain's store. */
  async close(): Promise<void> {
    this.isClosed = true;
    await this.reads.run(() => Promise.resolve());
    return this.outputs.run(() => {
      this.unwatch?.();
      clearTimeout(this.refreshing);
      return this.builder.close();
    });
  }

  private enqueue(work: () => Promise<void> | void, queue: OneAtATime = this.outputs): void {
    const run = async (): Promise<void> => {
      if (!this.isClosed) await work();
    };
    queue.run(run).catch(this.options.onFatal);
  }

  private async handle(output: Exclude<EngineOutput, { readonly type: "read" }>): Promise<void> {
    switch (output.type) {
      case "build":
        return this.builder.request(output);
      case "validate":
        this.builder.pause();
        this.reachedS = output.block.timestamp;
        this.validatedMs = Infinity;
        return this.validate(output).finally(() => (this.validatedMs = performance.now()));
      case "head":
        this.builder.onHead(output.head.height);
        return this.follow(output);
      case "mine":
        return this.mine(output);
      default:
        return unreachable(output);
    }
  }

  private async build(wanted: Build, signal: AbortSignal): Promise<Uint8Array> {
    const { parent, timestamp, proposer, offenders } = wanted;
    const slow = await this.slow;
    const base = await this.executed(parent);
    const coinbase = createAddressFromString(proposer);
    const attributes = { ...attributesOf(parent, timestamp, coinbase), offenders };
    return encodePayload(await slow.build(base, attributes, signal));
  }

  private async mine(wanted: Extract<EngineOutput, { readonly type: "mine" }>): Promise<void> {
    this.options.mine(wanted.header, wanted.target);
    const { client } = await this.options.execution;
    this.unwatch ??= client.pool.onAdded(() => {
      this.refreshing ??= setTimeout(() => {
        this.refreshing = undefined;
        this.options.ask({ type: "propose" });
      }, REFRESH_MS);
    });
  }

  private async validate(asked: Extract<EngineOutput, { readonly type: "validate" }>) {
    const { hash, block, offenders, limitMs } = asked;
    const { ask, onInvalid } = this.options;
    const { client } = await this.options.execution;
    if (this.valid?.hash === hash) {
      // This block was already validated as a proposal. If the validators have now committed it, store it again with
      // their signatures. If it is only proposed once more, store nothing, because that copy could overwrite a signed
      // one.
      if (block.proof.signatures.length > 0) this.later = [...this.later, storing(hash, block, this.valid.block.hash)];
      return ask(accepted(this.valid));
    }
    const proposer = addressOf(block.proposer);
    if (proposer === undefined) return ask({ type: "verdict", hash, isValid: false });
    const parent = await this.executed(block.parent);
    const attributes = { ...attributesOf(block.parent, block.timestamp, proposer), offenders };
    const verdict = await client.executor.execute(block.payload, parent, attributes, limitMs);
    if (verdict.type === "late") return ask({ type: "late", hash });
    if (verdict.type === "invalid") {
      onInvalid(hash, verdict.reason);
      return ask({ type: "verdict", hash, isValid: false });
    }
    this.valid = { hash, block: verdict.block };
    // Answer before the block is on disk. This is safe because the engine asks again after a crash.
    ask(accepted(this.valid));
    await client.chain.add(verdict.block, [storing(hash, block, verdict.block.hash)]);
  }

  private async follow(change: Extract<EngineOutput, { readonly type: "head" }>): Promise<void> {
    const { head, finalized, removed, added } = change;
    const { client } = await this.options.execution;
    if (head.height < this.firstHeight) return;
    const { chain } = client;
    const final = (await this.executed(finalized.hash)).hash;
    const first = head.height - added.length + 1;
    const lost = removed.map((_hash, i) => indexing(first + i, undefined));
    const gained = added.map((hash, i) => indexing(first + i, hash));
    const executed = await this.executed(head.hash);
    const others = [...lost, ...gained, ...this.later];
    this.later = [];
    await chain.adopt(executed.hash, { safe: final, finalized: final }, others);
    this.isFollowing = true;
    this.head = head.hash;
    if (finalized.height <= this.archived) return;
    this.archived = finalized.height;
    this.options.ask({ type: "archived", height: finalized.height });
  }

  private async read(asked: Extract<EngineOutput, { readonly type: "read" }>): Promise<void> {
    const { to, from, count, bytes } = asked;
    const { store } = await this.options.execution;
    const blocks = await storedBlocks(store, { from, count, bytes });
    this.options.ask({ type: "blocks", to, blocks });
  }

  /** Returns the executed block for an engine hash. The block must have been validated before. */
  private async executed(hash: Hash): Promise<ExecutedBlock> {
    const { client, store } = await this.options.execution;
    const { chain } = client;
    if (hash === this.options.genesis) return chain.genesis;
    if (hash === this.valid?.hash) return this.valid.block;
    const own = await executedHashOf(store, hash);
    const block = own && (await chain.get(own));
    invariant(block !== undefined, `block ${hash} was executed`);
    return block;
  }
}

/**
 * Checks that the stored chain was built on this genesis block of the consensus engine.
 * @throws ForeignChain if it was built on another.
 */
export async function checkGenesis(store: Store, genesis: Hash): Promise<void> {
  const first = await storedBlock(store, 1);
  if (first !== undefined && first.parent !== genesis) throw new ForeignChain();
}

/**
 * Builds the verdict that tells the engine that a block is valid, with any changes to voting power that the block
 * makes.
 */
function accepted({ hash, block }: ValidBlock): EngineRequest {
  return { type: "verdict", hash, isValid: true, updates: powersIn(block) };
}

function addressOf(proposer: string): Address | undefined {
  return /^0x[0-9a-f]{40}$/.test(proposer) ? createAddressFromString(proposer) : undefined;
}

/**
 * Builds the block attributes that a proposer chooses. The block's random value is derived from the parent's hash, so
 * all nodes agree on it, but it is predictable.
 */
export function attributesOf(parent: Hash, timestamp: number, coinbase: Address): BlockAttributes {
  return { timestamp, coinbase, random: randomAfter(parent) };
}

/** Returns the `mixHash` of the block after the one with this hash in the engine. */
export function randomAfter(parent: Hash): Uint8Array {
  return createHash("sha256").update(parent).digest();
}
