/**
 * Brings a node into its chain before its consensus engine takes part. What that needs depends on where the node comes
 * from:
 *
 * - A node that restarts, or that founds the chain, needs nothing.
 * - A restored node has a full store, but its engine has an empty log. The store is verified, and the engine skips
 *   to its checkpoint.
 * - A joining node (a new validator, a validator with a new disk, or a follower) downloads a recent state, and its
 *   engine skips to that. It then executes the earlier blocks in the background, unless it prunes. If it has a
 *   validator's key, it abstains until it cannot contradict what that key has signed on another disk.
 * - Under proof of work, a joining node executes every block, because no signatures prove a header final there. A miner
 *   abstains too, until it has received a new block. It would otherwise begin a second chain if it could reach no peer.
 *
 * It also says whether the node may answer clients: only from a state that it has, and against which no source has
 * proven a conflicting history.
 */

import { setTimeout as pause } from "node:timers/promises";

import type {
  Block,
  BlockId,
  ChainCheckpoint,
  ConsensusState,
  EngineRequest,
  EngineResponse,
  Hash,
  Header,
  Rules,
} from "@quorate/blockchain";
import type { NodeId } from "@quorate/kernel";
import type { ServiceNode } from "@quorate/host";

import { numberOf } from "../chain/executed-block.ts";
import type { ConsensusAdapter, OpenExecution } from "../consensus/consensus-adapter.ts";
import { storedBlock, storedCheckpoint } from "../consensus/engine-blocks.ts";
import type { TrustedBlock } from "../settings.ts";
import { type DownloadMessage, type DownloadOptions, Downloads } from "./downloads.ts";
import { executeHistory } from "./history.ts";
import { InitialSync } from "./initial-sync.ts";
import { verifyRestored } from "./restored-chain.ts";
import { SigningGuard } from "./signing-guard.ts";
import { executedHash } from "./state-sync.ts";

/** The parts of an engine that are read here, whatever its kind. */
interface SyncedEngine {
  readonly rules: Rules<ConsensusState>;
  readonly head: BlockId;
  readonly tree: {
    readonly isEmpty: boolean;
    readonly isWaiting: boolean;
    get(hash: Hash): ChainCheckpoint | undefined;
  };
  offendersOf(header: Header): readonly string[];
}

export interface NodeSyncOptions extends Pick<DownloadOptions, "originOf"> {
  readonly node: Pick<ServiceNode, "logger" | "warnings" | "clock">;
  readonly engine: SyncedEngine;
  readonly genesis: Block;
  /** A block is final once this many blocks follow it. */
  readonly finalityDepth: number;
  /** A block that the operator knows to be in the true chain. */
  readonly trusted: TrustedBlock | undefined;
  readonly ask: (request: EngineRequest) => Promise<EngineResponse>;
  readonly adapter: ConsensusAdapter;
  /** The address of this node's validator key, if its blocks are signed with one. */
  readonly address: string | undefined;
  /** Whether the chain may have run before this node had its disk. */
  readonly isJoining: () => boolean;
  /** Whether the chain uses proof of work. */
  readonly isMined: boolean;
  /**
   * A joining node starts this many blocks behind its sources. That must be enough to make a block final. It also
   * leaves some recent blocks for the node to execute, whose receipts clients need to estimate fees.
   */
  readonly depth: number;
  readonly prunes: boolean;
  /**
   * The nodes from which this node downloads, whether or not they are up. The operator must have chosen them, because
   * any of them that has an early validator set's keys can make a new node report a conflict and stop serving.
   */
  readonly sources: () => readonly NodeId[];
  readonly send: (to: NodeId, message: DownloadMessage) => void;
  /**
   * Called when the consensus engine may take part in the chain. The handler tells the engine the time, without which
   * it accepts no blocks.
   */
  readonly onReady: () => void;
  /** Called when {@link NodeSync.fault} may have changed. */
  readonly onChange: () => void;
  readonly onFatal: (error: unknown) => void;
}

const POLL_MS = 50;

export class NodeSync {
  readonly downloads: Downloads;
  /** Whether this node has a state, so that the engine may take part in the chain. */
  isReady = false;
  /** The hash that this node's chain has at the trusted block's height, if it is that long. */
  private hashAtTrusted: string | undefined;
  private initial: InitialSync | undefined;
  private isDownloading = false;
  private readonly options: NodeSyncOptions;
  private readonly stopping = new AbortController();
  private execution: OpenExecution | undefined;
  private guard: SigningGuard | undefined;
  private running: Promise<void> | undefined;

  constructor(options: NodeSyncOptions) {
    this.options = options;
    this.downloads = new Downloads({
      send: options.send,
      originOf: options.originOf,
      offered: () => (this.isReady && !this.contradictsTrusted ? this.execution : undefined),
      onError: (error) => this.fail(error),
    });
  }

  /** Whether this node has a validator's key, but may not sign with it yet. */
  get isAbstaining(): boolean {
    return this.guard?.isAbstaining === true;
  }

  /** While this node downloads the chain, the number of blocks that it has verified. */
  get downloaded(): number | undefined {
    return this.isDownloading ? this.initial!.height : undefined;
  }

  /** Why this node must not answer clients or give backups, or "" if it may. */
  get fault(): string {
    const { trusted } = this.options;
    const conflict = this.initial?.conflict;
    if (this.contradictsTrusted) {
      return `this node's Ethereum block ${trusted!.height} is not that of --trusted-block: check the hash, and if it is right, keep this data directory, and start with another --data-dir`;
    }
    if (conflict !== undefined) {
      return `${conflict.source} has proven another Ethereum block ${conflict.height} than this node has, so one of two histories is forged: restart with a later block as --trusted-block`;
    }
    if (!this.isReady)
      return "this node has no state of the Ethereum chain yet, because it is downloading, or is waiting until enough of its peers answer";
    if (this.options.isMined && this.isAbstaining && this.options.engine.head.height === 0) {
      return "this miner has no block of the Ethereum chain yet, and waits for its peers: if the chain is new, its founders must run quorate init";
    }
    if (trusted === undefined || this.hashAtTrusted !== undefined) return "";
    return `this node's Ethereum chain has not yet reached --trusted-block ${trusted.height}`;
  }

  private get contradictsTrusted(): boolean {
    return this.hashAtTrusted !== undefined && this.hashAtTrusted !== this.options.trusted?.hash;
  }

  /**
   * Must resolve before the adapter handles the engine's outputs. The slow parts of the work continue in the
   * background.
   */
  async start(execution: OpenExecution): Promise<void> {
    const { address, node } = this.options;
    const { client, store } = execution;
    const onBegin = (): void => node.logger.info("verifies the restored chain");
    await verifyRestored(execution, this.options.engine.rules, this.options.genesis, onBegin);
    this.execution = execution;
    // A checkpoint beside an empty chain only marks how far an interrupted download has come.
    const checkpoint = numberOf(client.chain.head) > 0 ? await storedCheckpoint(store) : undefined;
    if (checkpoint !== undefined) await this.skipTo(checkpoint);
    const { engine, genesis, finalityDepth, depth, trusted, sources, onChange } = this.options;
    const { downloads, stopping } = this;
    const chain = { rules: engine.rules, genesis, finalityDepth, depth, trusted };
    this.initial = await InitialSync.open({
      ...chain,
      node,
      execution,
      downloads,
      sources,
      onChange,
      signal: stopping.signal,
    });
    if (trusted !== undefined) await this.watchTrusted(execution, trusted);
    if (address !== undefined) {
      this.guard = await SigningGuard.open(store, address, node.clock.wallMs());
    }
    this.running = this.run(execution).catch((error: unknown) => this.fail(error));
  }

  /** Called with each new head of the engine. */
  onHead({ hash }: BlockId): void {
    const { engine, address } = this.options;
    const head = engine.tree.get(hash);
    if (!this.isAbstaining || head === undefined) return;
    const isValidator = engine.rules.validatorsOf(head.state).some((v) => v.address === address);
    if (!this.guard!.isSafeAfter(head.block, isValidator)) return;
    this.resumeSigning().catch((error: unknown) => this.fail(error));
  }

  /** Lets the validator's key sign from now on, also after restarts. */
  async resumeSigning(): Promise<void> {
    if (!this.isAbstaining) return;
    await this.guard!.release();
    await this.options.ask({ type: "abstain", isAbstaining: false });
    this.options.onChange();
  }

  /** Resolves once the chain's store is no longer in use. */
  async close(): Promise<void> {
    this.stopping.abort();
    this.downloads.close();
    await this.running;
  }

  private async run(execution: OpenExecution): Promise<void> {
    const { engine, ask, isJoining, onReady, node } = this.options;
    const { signal } = this.stopping;
    const isEmpty = engine.tree.isEmpty;
    if (!isJoining()) await this.resumeSigning();
    if (this.isAbstaining && !signal.aborted) {
      node.logger.info("this validator's disk is new, so it signs only after a new block has shown that this is safe");
      await ask({ type: "abstain", isAbstaining: true });
    }
    if (isJoining() && isEmpty && !this.options.isMined && !(await this.download(execution))) return;
    if (signal.aborted) return;
    this.isReady = true;
    onReady();
    this.options.onChange();
    const work = [this.initial!.witness(), this.fillHistory(execution)];
    await Promise.all(work.map((each) => each.catch((error: unknown) => this.fail(error))));
  }

  private async fillHistory(execution: OpenExecution): Promise<void> {
    const { engine, prunes } = this.options;
    // The skipped blocks cannot be executed if this node prunes old states or did so before a restart, because
    // execution needs the state before the first skipped block.
    if (prunes || execution.client.chain.oldestState > 0) return;
    await executeHistory(execution, (header) => engine.offendersOf(header), this.stopping.signal);
  }

  /** Downloads a state, and has the blocks after it executed. Returns false if the node cannot go on. */
  private async download({ client }: OpenExecution): Promise<boolean> {
    const { engine, node } = this.options;
    const { signal } = this.stopping;
    if (this.contradictsTrusted) return false;
    this.isDownloading = true;
    const found = await this.initial!.download(() => !this.options.isJoining());
    this.isDownloading = false;
    if (found === undefined) return false;
    const { checkpoint, blocks } = found;
    if (checkpoint.block.height > 0)
      node.logger.info(`starts from the verified state of block ${checkpoint.block.height}`);
    await this.skipTo(checkpoint, blocks);
    const isExecuting = () => engine.tree.isWaiting || numberOf(client.chain.head) < engine.head.height;
    while (isExecuting() && !signal.aborted) await pause(POLL_MS);
    return true;
  }

  /** Keeps track of the block that this node has at the trusted block's height. */
  private async watchTrusted({ client: { chain }, store }: OpenExecution, { height }: TrustedBlock): Promise<void> {
    // An interrupted download may have stored the block, although the chain is still empty.
    const stored = height <= this.initial!.height ? await storedBlock(store, height) : undefined;
    const downloaded = stored && executedHash(stored);
    const look = async (): Promise<void> => {
      this.hashAtTrusted = (await chain.hashAt(height)) ?? downloaded;
      this.options.onChange();
    };
    chain.onHead(look);
    await look();
  }

  private async skipTo(checkpoint: ChainCheckpoint, blocks: readonly Block[] = []): Promise<void> {
    const { engine, adapter, ask } = this.options;
    if (!engine.tree.isEmpty) return;
    adapter.firstHeight = checkpoint.block.height;
    await ask({ type: "skip", checkpoint, blocks });
  }

  private fail(error: unknown): void {
    // Errors are expected during a shutdown, because the store may be closed while it is being read.
    if (!this.stopping.signal.aborted) this.options.onFatal(error);
  }
}
