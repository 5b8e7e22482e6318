/**
 * Decides when to prune old states, on nodes that are configured to keep only recent ones. Blocks, receipts and logs
 * are never deleted.
 */

import { bytesToHex, hexToBytes } from "@ethereumjs/util";

import type { Chain } from "../chain/chain.ts";
import { type ExecutedBlock, numberOf } from "../chain/executed-block.ts";
import type { Hex } from "../execution/transactions.ts";
import { pruneStates } from "./state-pruning.ts";
import type { Change, Store } from "./store.ts";
import type { TrieNodes } from "./trie-nodes.ts";

/**
 * Minimum for the `--state-history` setting. The states of recent blocks must be kept, because those blocks may still
 * be replaced, or be executed again after a restart.
 */
export const MIN_HISTORY = 128;

export interface HistoryOptions {
  /** How many blocks' states to keep before the last finalized block. */
  readonly blocks: number;
  /** Called if pruning fails because of a disk error. */
  readonly onError: (error: unknown) => void;
}

/**
 * The stored blocks that are not final yet, on whatever branch. Any of them may still become canonical without being
 * executed again, so their states must survive pruning. The list is stored with each block, so a restart does not lose
 * it.
 */
interface Unfinalized {
  /** The list is complete only for the blocks above this height, so pruning waits until this height is final. */
  readonly above: number;
  readonly states: readonly (readonly [height: number, root: Hex])[];
}

const UNFINALIZED = "mundecided";

export class StateHistory {
  private readonly chain: Chain;
  private readonly store: Store;
  private readonly nodes: TrieNodes;
  private readonly blocks: number;
  private readonly onError: (error: unknown) => void;
  private unfinalized: Unfinalized;
  private running: Promise<unknown> | undefined;
  private isClosed = false;
  private readonly release: readonly (() => void)[];

  private constructor(chain: Chain, store: Store, nodes: TrieNodes, options: HistoryOptions, unfinalized: Unfinalized) {
    const { blocks, onError } = options;
    this.chain = chain;
    this.store = store;
    this.nodes = nodes;
    this.blocks = blocks;
    this.onError = onError;
    this.unfinalized = unfinalized;
    this.release = [chain.onAdded((block) => [this.recording(block)]), chain.onHead(() => this.onHead())];
  }

  /** Starts pruning. Without `options`, the node keeps all states, and the result is undefined. */
  static async open(
    chain: Chain,
    store: Store,
    nodes: TrieNodes,
    options: HistoryOptions | undefined,
  ): Promise<StateHistory | undefined> {
    const stored = await store.get(UNFINALIZED);
    if (options === undefined) {
      // Nobody keeps the list current now, so a later run must not rely on it.
      if (stored !== undefined) await store.write([[UNFINALIZED, undefined]]);
      return undefined;
    }
    // Without a list, the forks that an earlier run has stored are unknown, so wait until the chain has left them
    // behind.
    const unknown = { above: numberOf(chain.head) + options.blocks, states: [] };
    // The cast is safe because `recording` wrote these bytes.
    const unfinalized = stored === undefined ? unknown : (JSON.parse(Buffer.from(stored).toString()) as Unfinalized);
    return new StateHistory(chain, store, nodes, options, unfinalized);
  }

  /** Stops pruning, and resolves once the store is no longer in use. */
  async close(): Promise<void> {
    this.isClosed = true;
    for (const release of this.release) release();
    await this.running;
  }

  private recording(block: ExecutedBlock): Change {
    const above = Math.max(this.unfinalized.above, numberOf(this.chain.finalized));
    const [height, root] = [numberOf(block), bytesToHex(block.stateRoot)];
    const others = this.unfinalized.states.filter((each) => each[0] !== height || each[1] !== root);
    this.unfinalized = { above, states: [...others, [height, root] as const].filter((each) => each[0] > above) };
    return [UNFINALIZED, Buffer.from(JSON.stringify(this.unfinalized))];
  }

  private onHead(): void {
    const final = numberOf(this.chain.finalized);
    const oldest = final - this.blocks;
    if (final < this.unfinalized.above || oldest < this.chain.historyFrom) return;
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
    const roots: Uint8Array[] = [];
    // Blocks leave the list of unfinalized ones as they become final. So follow the finalized block until no await is
    // left between reading the last final block and reading that list.
    for (let height = oldest; height <= numberOf(chain.finalized); height++) {
      if (this.isClosed) return;
      roots.push((await chain.at(height))!.stateRoot);
    }
    roots.push(...this.unfinalized.states.map(([, root]) => hexToBytes(root)));
    await pruneStates(store, nodes, roots, () => this.isClosed);
  }
}
