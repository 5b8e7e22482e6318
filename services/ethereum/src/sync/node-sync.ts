/**
 * Brings a node into its chain before its consensus engine takes part. What that needs depends on where the node comes from:
 *
 * - A node that restarts, or that founds the chain, needs nothing.
 * - A restored node has a full store, but its engine has an empty log. The engine skips to the store's checkpoint.
 * - A newcomer (a new member, a member with a new disk, or a follower) downloads a recent state, and its engine skips to
 *   that. It then executes the earlier blocks in the background, unless it prunes. If it has a validator's key, it
 *   abstains until it cannot contradict what that key has signed on another disk.
 */

import { setTimeout as pause } from "node:timers/promises";

import type {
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
import type { ConsensusLink, OpenExecution } from "../consensus/consensus-link.ts";
import { storedCheckpoint } from "../consensus/engine-blocks.ts";
import { type DownloadMessage, Downloads, SourceFailure } from "./downloads.ts";
import { executeHistory } from "./history.ts";
import { SigningGuard } from "./signing-guard.ts";
import { syncState } from "./state-sync.ts";

/** The parts of an engine that are read here, whatever its kind. */
interface SyncedEngine {
  readonly rules: Rules<ConsensusState>;
  readonly tree: {
    readonly isEmpty: boolean;
    readonly root: ChainCheckpoint;
    get(hash: Hash): ChainCheckpoint | undefined;
  };
  offendersOf(header: Header): readonly string[];
}

export interface NodeSyncOptions {
  readonly node: Pick<ServiceNode, "logger" | "warnings" | "clock">;
  readonly engine: SyncedEngine;
  readonly ask: (request: EngineRequest) => Promise<EngineResponse>;
  readonly link: ConsensusLink;
  /** The address of this node's validator key, if its blocks are signed with one. */
  readonly address: string | undefined;
  /** Whether the chain may have run before this node had its disk. It returns undefined while that is not known. */
  readonly isNewcomer: () => boolean | undefined;
  /** A newcomer starts this many blocks behind its source. On a shorter chain it executes every block. */
  readonly depth: number;
  readonly prunes: boolean;
  /** The nodes from which this node can download now. */
  readonly sources: () => readonly NodeId[];
  readonly send: (to: NodeId, message: DownloadMessage) => void;
  /**
   * Called when the consensus engine may take part in the chain. The handler tells the engine the time, without which
   * it accepts no blocks.
   */
  readonly onReady: () => void;
  readonly onFatal: (error: unknown) => void;
}

const POLL_MS = 50;
/** The pause before a download continues with the next source. */
const RETRY_MS = 250;

export class NodeSync {
  readonly downloads: Downloads;
  /** Whether the engine may take part in the chain. */
  isReady = false;
  /** While this node downloads the chain, the number of blocks that it has verified. */
  downloaded: number | undefined;
  private readonly options: NodeSyncOptions;
  private readonly stopping = new AbortController();
  private execution: OpenExecution | undefined;
  private guard: SigningGuard | undefined;
  private running: Promise<void> | undefined;

  constructor(options: NodeSyncOptions) {
    this.options = options;
    this.downloads = new Downloads({
      send: options.send,
      offered: () => (this.isReady ? this.execution : undefined),
      onError: (error) => this.fail(error),
    });
  }

  /** Whether this node has a validator's key, but may not sign with it yet. */
  get isAbstaining(): boolean {
    return this.guard?.isAbstaining === true;
  }

  /** Must resolve before the link handles the engine's outputs. The slow parts of the work continue in the background. */
  async start(execution: OpenExecution): Promise<void> {
    const { address, node } = this.options;
    const { client, store } = execution;
    this.execution = execution;
    // A checkpoint beside an empty chain only marks how far an interrupted download has come.
    const checkpoint = numberOf(client.chain.head) > 0 ? await storedCheckpoint(store) : undefined;
    if (checkpoint !== undefined) await this.skipTo(checkpoint);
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
  }

  /** Resolves once the chain's store is no longer in use. */
  async close(): Promise<void> {
    this.stopping.abort();
    this.downloads.close();
    await this.running;
  }

  private async run(execution: OpenExecution): Promise<void> {
    const { engine, ask, isNewcomer, prunes, onReady, node } = this.options;
    const { signal } = this.stopping;
    const isEmpty = engine.tree.isEmpty;
    if (isEmpty || this.isAbstaining) {
      while (isNewcomer() === undefined && !signal.aborted) await pause(POLL_MS);
    }
    if (isNewcomer() === false) await this.resumeSigning();
    if (isNewcomer() === true && isEmpty) await this.download(execution);
    if (signal.aborted) return;
    if (this.isAbstaining) {
      node.logger.info("this validator's disk is new, so it signs only after a new block has shown that this is safe");
      await ask({ type: "abstain", isAbstaining: true });
    }
    this.isReady = true;
    onReady();
    // The skipped blocks cannot be executed if this node prunes old states or did so before a restart, because
    // execution needs the state before the first skipped block.
    if (prunes || execution.client.chain.oldestState > 0) return;
    await executeHistory(execution, (header) => engine.offendersOf(header), signal);
  }

  /** Tries one source after another, until one has given this node a verified state or has shown that none is needed. */
  private async download(execution: OpenExecution): Promise<void> {
    const { engine, depth, sources, node, isNewcomer } = this.options;
    const { signal } = this.stopping;
    const known = { ...execution, rules: engine.rules, genesis: engine.tree.root, depth };
    for (let turn = 0; !signal.aborted; turn++, await pause(RETRY_MS)) {
      // A consortium's founders wait for each other here, until they agree that the chain is new.
      if (isNewcomer() === false) break;
      const all = sources();
      const source = all[turn % all.length];
      if (source === undefined) continue;
      try {
        const checkpoint = await syncState({
          ...known,
          ask: (wanted) => {
            if (wanted.type === "blocks") this.downloaded = wanted.from - 1;
            return this.downloads.ask(source, wanted);
          },
        });
        this.downloaded = undefined;
        if (checkpoint === undefined) return;
        node.logger.info(`starts from the verified state of block ${checkpoint.block.height}`);
        return await this.skipTo(checkpoint);
      } catch (error) {
        if (!(error instanceof SourceFailure)) throw error;
        if (this.stopping.signal.aborted) return;
        node.warnings.warn(source, `cannot download its chain: ${error.message}`);
      }
    }
    this.downloaded = undefined;
  }

  private async skipTo(checkpoint: ChainCheckpoint): Promise<void> {
    const { engine, link, ask } = this.options;
    if (!engine.tree.isEmpty) return;
    link.firstHeight = checkpoint.block.height;
    await ask({ type: "skip", checkpoint });
  }

  private fail(error: unknown): void {
    // Errors are expected during a shutdown, because the store may be closed while it is being read.
    if (!this.stopping.signal.aborted) this.options.onFatal(error);
  }
}
