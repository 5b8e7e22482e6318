/**
 * The execution layer of an Ethereum node: state, transactions and blocks, but no consensus.
 *
 * A consensus protocol asks it to build blocks and to validate other nodes' blocks, and tells it which block is the
 * head. This is the same boundary as Ethereum's own Engine API.
 */

import type { Block } from "@ethereumjs/block";
import type { TypedTransaction } from "@ethereumjs/tx";
import { type Account, type Address, bigIntMin, bytesToHex, KECCAK256_RLP } from "@ethereumjs/util";
import type { VM } from "@ethereumjs/vm";
import { LRUCache } from "lru-cache";

import { Chain } from "./chain/chain.ts";
import { type ExecutedBlock, parentOf } from "./chain/executed-block.ts";
import { Executor, nextBaseFee, type BlockAttributes } from "./chain/executor.ts";
import { PendingStates } from "./chain/pending-states.ts";
import { createGenesis } from "./execution/genesis.ts";
import type { Genesis } from "./execution/genesis-state.ts";
import { CallMachines, Slices } from "./execution/call-machines.ts";
import { loadFastHashing } from "./execution/hashing.ts";
import { type Base, Machine, type MachineOptions } from "./execution/machine.ts";
import { Rules } from "./execution/rules.ts";
import { StateView } from "./execution/state-view.ts";
import type { Hex } from "./execution/transactions.ts";
import type { ExecutionParameters } from "./genesis/parameters.ts";
import { TransactionPool } from "./pool/pool.ts";
import { BlockStore } from "./storage/block-store.ts";
import { type HistoryOptions, StateHistory } from "./storage/state-history.ts";
import type { Store } from "./storage/store.ts";
import { TrieNodes } from "./storage/trie-nodes.ts";

export interface ChainSettings extends ExecutionParameters {
  readonly genesis: Genesis;
  /** Whether a transaction may come from any account, even a contract, without a valid signature. */
  readonly impersonation?: boolean;
  /** The only accounts whose transactions the pool accepts, as addresses in lower case. By default, it accepts all. */
  readonly senders?: ReadonlySet<string> | undefined;
  /** Limits how many old states are kept. By default, all are kept. */
  readonly history?: HistoryOptions;
  /**
   * Called for each contract call that the EVM makes while it executes a new block, an `eth_call`, or a failing gas
   * estimate.
   */
  readonly onMessage?: MachineOptions["onMessage"];
}

interface PreviewState {
  readonly nodes: TrieNodes;
  readonly calls: CallMachines;
  readonly executor: Executor;
}

/** The time limit for an execution outside of a block, such as `eth_call`. */
const CALL_MS = 5000;
const CACHED_ACCOUNTS = 10_000;
/** Maximum time to build the block that JSON-RPC calls `pending`. */
const PENDING_MS = 200;
/**
 * An effectively unlimited block gas limit. It is used to execute all of a sender's pending transactions at once, which
 * could otherwise fill several blocks.
 */
const ANY_GAS = 2n ** 62n;

export class ExecutionClient {
  readonly chain: Chain;
  readonly nodes: TrieNodes;
  readonly executor: Executor;
  readonly pool: TransactionPool;
  readonly onMessage: ChainSettings["onMessage"];
  /** Returns the expected attributes of the next block. A development chain replaces this function. */
  nextAttributes: () => BlockAttributes;
  private readonly firstRules: Rules;
  private readonly firstCallRules: Rules;
  private readonly store: Store;
  private readonly machine: Machine;
  private readonly history: StateHistory | undefined;
  private readonly slices = new Slices();
  private readonly calls: CallMachines;
  /**
   * Caches the accounts that the pool has read from the head's state, because many transactions have the same sender.
   */
  private readonly headAccounts = new LRUCache<string, Promise<Account>, Address>({
    max: CACHED_ACCOUNTS,
    memoMethod: (_key, _stale, { context: address }) => this.stateAfter(this.chain.head).account(address),
  });
  private pendingBlock: { readonly key: string; readonly block: Promise<ExecutedBlock> } | undefined;
  private pendingStates: PendingStates | undefined;
  /** The temporary state of each preview block, such as the `pending` block. It is never written to the store. */
  private readonly previews = new WeakMap<ExecutedBlock, PreviewState>();

  private constructor(
    settings: ChainSettings,
    parts: Pick<ExecutionClient, "rules" | "chain"> & {
      readonly store: Store;
      readonly nodes: TrieNodes;
      readonly machine: Machine;
      readonly history: StateHistory | undefined;
    },
  ) {
    const { rules, chain, store, nodes, machine, history } = parts;
    this.firstRules = rules;
    this.firstCallRules = new Rules({ ...settings, transactionGasLimit: Number.MAX_SAFE_INTEGER });
    this.chain = chain;
    this.onMessage = settings.onMessage;
    this.store = store;
    this.nodes = nodes;
    this.machine = machine;
    this.nextAttributes = () => attributesAfter(chain.head);
    this.pool = new TransactionPool({
      freeGas: rules.freeGas,
      senders: settings.senders,
      head: () => chain.head,
      gasLimit: () => this.gasLimit,
      accountOf: (address) => this.headAccounts.memo(address.toString(), { context: address }),
    });
    this.executor = new Executor({
      rules,
      machine,
      impersonation: settings.impersonation ?? false,
      get: (hash) => chain.get(hash),
      waiting: (hash) => this.pool.get(hash),
      onInvalid: (hash, message) => this.pool.drop(hash, { reason: "invalid", message }),
    });
    this.calls = new CallMachines(this.callsOn(nodes));
    this.history = history;
    let poolRules = this.rules;
    chain.onHead((change) => {
      if (poolRules !== this.rules) this.pool.onHardfork((poolRules = this.rules));
      const { header } = chain.head.block;
      if (rules.gasLimitAfter(header) < header.gasLimit) this.pool.onGasLimit(this.gasLimit);
      this.headAccounts.clear();
      this.pendingStates = undefined;
      return this.pool.onHead(change);
    });
  }

  /**
   * Opens the chain in `store`, or creates its genesis block if the store is empty.
   * @throws ForeignChain if the store holds a chain with other settings.
   */
  static async open(store: Store, settings: ChainSettings): Promise<ExecutionClient> {
    await loadFastHashing();
    const rules = new Rules(settings);
    const nodes = new TrieNodes(store, settings.history !== undefined);
    const blocks = new BlockStore(store, rules);
    let chain: Chain | undefined;
    const machine = new Machine({
      rules,
      nodes,
      ancestorOf: async (descendant, number) => chain?.ancestorOf(descendant, number),
      onMessage: settings.onMessage,
    });
    const nothing = { hash: "0x", stateRoot: KECCAK256_RLP } as const;
    const genesis = await machine.run(nothing, (vm) => {
      return createGenesis(vm, rules.at(settings.genesis.timestamp), settings.genesis);
    });
    chain = await Chain.open(blocks, nodes, genesis);
    const history = await StateHistory.open(chain, store, nodes, settings.history);
    return new ExecutionClient(settings, { rules, chain, store, nodes, machine, history });
  }

  /** The rules of the head block. `rules.at` gives those for any other. */
  get rules(): Rules {
    return this.firstRules.at(this.chain.head.block.header.timestamp);
  }

  /**
   * Returns the rules for calls such as `eth_call` in a block. They omit EIP-7825's gas cap per transaction, because
   * the node applies its own limit to calls.
   */
  callRulesIn({ header }: Block): Rules {
    return this.firstCallRules.at(header.timestamp);
  }

  private callsOn(nodes: TrieNodes): MachineOptions {
    const { rules, chain, slices } = this;
    const ancestorOf = chain.ancestorOf.bind(chain);
    return { rules, nodes, ancestorOf, limitMs: CALL_MS, pause: () => slices.next() };
  }

  /** Returns an executor for old blocks that keeps their states in `nodes`. It works beside the one for new blocks. */
  executorOn(nodes: TrieNodes): Executor {
    const { rules, chain } = this;
    return this.executor.uncachedOn(new Machine({ rules, nodes, ancestorOf: chain.ancestorOf.bind(chain) }));
  }

  /** The next block's base fee. */
  get baseFee(): bigint {
    return this.nextAttributes().baseFeePerGas ?? nextBaseFee(this.chain.head, this.rules);
  }

  /** The most gas that the next block can use. */
  get gasLimit(): bigint {
    const limit = this.nextAttributes().gasLimit ?? this.rules.gasLimitAfter(this.chain.head.block.header);
    return bigIntMin(limit, this.rules.usableGas);
  }

  stateAfter(block: ExecutedBlock): StateView {
    const nodes = this.previews.get(block)?.nodes ?? this.nodes;
    return new StateView(nodes, this.rules, block.stateRoot);
  }

  /**
   * Runs `work` on the state after a block, and then discards its changes.
   * @throws ExecutionTimeout if it exceeds the time limit for calls.
   */
  call<T>(block: ExecutedBlock, work: (vm: VM) => Promise<T>): Promise<T> {
    const base = this.baseAfter(block);
    const calls = this.previews.get(block)?.calls ?? this.calls;
    return calls.run(base, work);
  }

  /** Runs `work` on the state before a block's transactions, and then discards its changes. */
  async replay<T>(block: ExecutedBlock, work: (vm: VM) => Promise<T>): Promise<T> {
    const parent = (await this.chain.get(parentOf(block))) ?? this.chain.genesis;
    return this.calls.run({ ...parent, rules: block.block.common }, work);
  }

  /**
   * Runs `work` that builds simulated blocks on top of `block`, and then discards its changes.
   * @param hashes - The hashes of `block` and of the simulated blocks, by block number.
   * @throws ExecutionTimeout if it exceeds the time limit for calls.
   */
  simulate<T>(block: ExecutedBlock, hashes: ReadonlyMap<number, Hex>, work: (vm: VM) => Promise<T>): Promise<T> {
    const nodes = (this.previews.get(block)?.nodes ?? this.nodes).temporary();
    const options = this.callsOn(nodes);
    const machine = new Machine({
      ...options,
      ancestorOf: async (descendant, number) => {
        return hashes.get(number) ?? options.ancestorOf(descendant, number);
      },
    });
    return machine.run(this.baseAfter(block), work);
  }

  private baseAfter(executed: ExecutedBlock): Base {
    const { block, stateRoot } = executed;
    return { hash: parentOf(executed), stateRoot, rules: this.rules.at(block.header.timestamp) };
  }

  /** Returns the `pending` block: what the next block would be if it were proposed now from the pool's transactions. */
  pending(): Promise<ExecutedBlock> {
    const { head } = this.chain;
    const attributes = this.nextAttributes();
    const state = bytesToHex(head.stateRoot);
    const key = [head.hash, state, this.pool.changes, ...Object.values(attributes)].join(" ");
    if (this.pendingBlock?.key !== key) {
      const block = this.preview(this.previewState(), head, attributes, this.candidates(), PENDING_MS);
      this.pendingBlock = { key, block };
    }
    return this.pendingBlock.block;
  }

  /**
   * Executes a sender's pending transactions with nonces below `nonce`, in a temporary block on top of the head.
   * Returns that block, or undefined if there are no such transactions.
   * @param nonce - Defaults to the sender's next unused nonce.
   */
  afterWaiting(sender: Address, nonce?: bigint): Promise<ExecutedBlock> | undefined {
    const waiting = this.pool.before(sender, nonce);
    if (waiting.length === 0) return undefined;
    const { head } = this.chain;
    this.pendingStates ??= new PendingStates((transactions, earlier) => {
      const previewState = earlier === undefined ? this.previewState() : this.previews.get(earlier)!;
      const parent = { ...head, stateRoot: (earlier ?? head).stateRoot };
      return this.preview(previewState, parent, { ...this.nextAttributes(), gasLimit: ANY_GAS }, transactions);
    });
    return this.pendingStates.after(sender.toString(), waiting);
  }

  private previewState(): PreviewState {
    const nodes = this.nodes.temporary();
    const options = this.callsOn(nodes);
    const executor = this.executor.on(new Machine(options));
    return { nodes, calls: new CallMachines(options), executor };
  }

  /** Builds a block that is never stored. */
  private async preview(
    previewState: PreviewState,
    parent: ExecutedBlock,
    attributes: BlockAttributes,
    candidates: readonly TypedTransaction[],
    beginMs: number = Infinity,
  ): Promise<ExecutedBlock> {
    const block = await previewState.executor.build(parent, attributes, candidates, { beginMs });
    this.previews.set(block, previewState);
    return block;
  }

  /** Changes the state after the head without a block. Only for development chains. */
  async edit(work: (vm: VM) => Promise<void>): Promise<void> {
    const { head } = this.chain;
    const stateRoot = await this.machine.run(head, async (vm) => {
      await work(vm);
      return vm.stateManager.getStateRoot();
    });
    await this.chain.add({ ...head, stateRoot });
    await this.chain.adopt(head.hash, { safe: head.hash, finalized: head.hash });
  }

  /** Finds a transaction in the canonical chain or in the pool, even while it moves from one to the other. */
  async findTransaction(
    hash: Hex,
  ): Promise<{ tx: TypedTransaction; place?: { executed: ExecutedBlock; index: number } } | undefined> {
    const { chain, pool } = this;
    // Look in the pool first, because the transaction may be mined while the disk is being read.
    const waiting = pool.get(hash);
    const found = await chain.find(hash);
    if (found !== undefined) {
      const { block: executed, index } = found;
      return { tx: executed.block.transactions[index]!, place: { executed, index } };
    }
    if (waiting !== undefined) return { tx: waiting };
    // A reorganisation removes a transaction from the disk before it returns it to the pool.
    await chain.settled();
    const returned = pool.get(hash);
    return returned && { tx: returned };
  }

  /** Transactions for the next block, in the pool's order. */
  candidates(): readonly TypedTransaction[] {
    return this.pool.executable(this.baseFee);
  }

  async close(): Promise<void> {
    await this.history?.close();
    await this.store.close();
  }
}

/**
 * Guesses the attributes of the next block. Its proposer and random value are unknown, so they are taken from the head
 * block. Zeros would make gas estimates too low, because storing a zero is cheaper.
 */
function attributesAfter({ block: { header } }: ExecutedBlock): BlockAttributes {
  const now = Math.floor(Date.now() / 1000);
  const timestamp = Math.max(now, Number(header.timestamp) + 1);
  return { timestamp, coinbase: header.coinbase, random: header.hash() };
}
