/**
 * Decides when to prune old states, on nodes that are configured to keep only recent ones. Blocks, receipts and logs
 * are never deleted.
 */

import type { Chain } from "../chain/chain.ts";
import { numberOf } from "../chain/executed-block.ts";
import { pruneStates } from "./state-pruning.ts";
import type { Store } from "./store.ts";
import type { TrieNodes } from "./trie-nodes.ts";

/**
 * Minimum for the `--state-history` setting. The states of recent blocks must be kept, because those blocks may still
 * be replaced, or be executed again after a restart.
 */
export const LEAST_HISTORY = 128;

export interface HistoryOptions {
  /** How many blocks' states to keep before the last finalized block. */
  readonly blocks: number;
  /** Called if pruning fails because of a disk error. */
  readonly onError: (error: unknown) => void;
}

export class StateHistory {
  private readonly chain: Chain;
  private readonly store: Store;
  private readonly nodes: TrieNodes;
  private readonly blocks: number;
  private readonly onError: (error: unknown) => void;
  /**
   * Pruning starts only once the finalized block has reached this height. Until then, the chain could still switch to a
   * fork that was stored before the last restart. `recent` does not know that fork's states, so pruning would delete
   * them.
   */
  private readonly begin: number;
  /**
   * The state roots of all blocks added since this process started, canonical or not, that have not been pruned yet.
   */
  private recent: { readonly number: number; readonly stateRoot: Uint8Array }[] = [];
  private running: Promise<unknown> | undefined;
  private isClosed = false;
  private readonly release: readonly (() => void)[];

  constructor(chain: Chain, store: Store, nodes: TrieNodes, { blocks, onError }: HistoryOptions) {
    this.chain = chain;
    this.store = store;
    this.nodes = nodes;
    this.blocks = blocks;
    this.onError = onError;
    this.begin = numberOf(chain.head) + blocks;
    this.release = [
      chain.onAdded((block) => {
        this.recent.push({ number: numberOf(block), stateRoot: block.stateRoot });
      }),
      chain.onHead(() => this.onHead()),
    ];
  }

  /** Stops pruning, and resolves once the store is no longer in use. */
  async close(): Promise<void> {
    this.isClosed = true;
    for (const release of this.release) release();
    await this.running;
  }

  private onHead(): void {
    const final = numberOf(this.chain.finalized);
    const oldest = final - this.blocks;
    if (final < this.begin || oldest < this.chain.historyFrom) return;
    // Each pruning pass has to traverse all states that are kept, which is expensive. So wait until `this.blocks` old
    // states have piled up, and delete them in one pass.
    if (this.running !== undefined || oldest < this.chain.oldestState + this.blocks) return;
    this.running = this.prune(oldest)
      .catch(this.onError)
      .finally(() => (this.running = undefined));
  }

  private async prune(oldest: number): Promise<void> {
    const { chain, store, nodes } = this;
    await chain.forgetStates(oldest);
    // Collect the state roots to keep. Only the oldest must be read from the chain, because `recent` has those of all
    // later blocks.
    const first = (await chain.at(oldest))!;
    this.recent = this.recent.filter(({ number }) => number >= oldest);
    const roots = [first.stateRoot, ...this.recent.map(({ stateRoot }) => stateRoot)];
    await pruneStates(store, nodes, roots, () => this.isClosed);
  }
}
