/**
 * The part of an Ethereum node that executes: state, transactions and blocks, without consensus.
 *
 * A consensus protocol asks it for blocks, has blocks of others validated, and reports which one is
 * the head: the boundary of Ethereum's own Engine API.
 */

import type { TypedTransaction } from "@ethereumjs/tx";
import { type Account, type Address, bytesToHex, KECCAK256_RLP } from "@ethereumjs/util";
import type { VM } from "@ethereumjs/vm";

import { Chain } from "./chain/chain.ts";
import { type ExecutedBlock, parentOf } from "./chain/executed-block.ts";
import { Executor, nextBaseFee, type Proposal } from "./chain/executor.ts";
import { Predecessors } from "./chain/predecessors.ts";
import { createGenesis } from "./execution/genesis.ts";
import type { Genesis } from "./execution/genesis-state.ts";
import { CallMachines, Slices } from "./execution/call-machines.ts";
import { loadFastHashing } from "./execution/hashing.ts";
import { Machine, type MachineOptions } from "./execution/machine.ts";
import { type HardforkName, Rules } from "./execution/rules.ts";
import { StateView } from "./execution/state-view.ts";
import type { Hex } from "./execution/transactions.ts";
import { TransactionPool } from "./pool/pool.ts";
import { BlockStore } from "./storage/block-store.ts";
import { type HistoryOptions, StateHistory } from "./storage/state-history.ts";
import type { Store } from "./storage/store.ts";
import { TrieNodes } from "./storage/trie-nodes.ts";

export interface ChainSettings {
  readonly chainId: number;
  readonly hardfork: HardforkName;
  readonly genesis: Genesis;
  /** Whether transactions may come from contracts, without a valid signature. */
  readonly impersonation?: boolean;
  /** Default: all states are kept. */
  readonly history?: HistoryOptions;
  /** Sees the calls of contracts in new blocks, in `eth_call`, and in an estimate that fails. */
  readonly onMessage?: MachineOptions["onMessage"];
}

interface Draft {
  readonly nodes: TrieNodes;
  readonly calls: CallMachines;
  readonly executor: Executor;
}

/** Maximum duration of a call that no block contains. */
const CALL_MS = 5000;
const CACHED_ACCOUNTS = 10_000;
/** Maximum time to build the block that JSON-RPC calls `pending`. */
const PENDING_MS = 200;
/** For the waiting transactions of a sender, which may fill several blocks. */
const ANY_GAS = 2n ** 62n;

export class ExecutionClient {
  readonly rules: Rules;
  /** For calls. The node limits their gas, and not EIP-7825. */
  readonly callRules: Rules;
  readonly chain: Chain;
  readonly nodes: TrieNodes;
  readonly executor: Executor;
  readonly pool: TransactionPool;
  readonly onMessage: ChainSettings["onMessage"];
  /** The next block, as far as it is known. A development chain controls it. */
  proposal: () => Proposal;
  private readonly store: Store;
  private readonly machine: Machine;
  private readonly history: StateHistory | undefined;
  private readonly slices = new Slices();
  private readonly calls: CallMachines;
  /** Accounts after the head that the pool has read: many transactions have the same sender. */
  private readonly headAccounts = new Map<string, Promise<Account>>();
  private pendingBlock:
    | { readonly key: string; readonly block: Promise<ExecutedBlock> }
    | undefined;
  private predecessors: Predecessors | undefined;
  /** The state of pending blocks, which is never stored. */
  private readonly drafts = new WeakMap<ExecutedBlock, Draft>();

  private constructor(
    settings: ChainSettings,
    parts: Pick<ExecutionClient, "rules" | "chain"> & {
      readonly store: Store;
      readonly nodes: TrieNodes;
      readonly machine: Machine;
    },
  ) {
    const { rules, chain, store, nodes, machine } = parts;
    const { chainId, hardfork } = settings;
    this.rules = rules;
    this.callRules = new Rules({ chainId, hardfork, anyGasLimit: true });
    this.chain = chain;
    this.onMessage = settings.onMessage;
    this.store = store;
    this.nodes = nodes;
    this.machine = machine;
    this.proposal = () => proposalAfter(chain.head);
    this.pool = new TransactionPool({
      head: () => chain.head,
      gasLimit: () => this.gasLimit,
      accountOf: (address) => this.headAccount(address),
    });
    this.executor = new Executor({
      rules,
      machine,
      impersonation: settings.impersonation ?? false,
      get: (hash) => chain.get(hash),
      waiting: (hash) => this.pool.get(hash),
      onUnacceptable: (hash, message) => this.pool.drop(hash, { reason: "invalid", message }),
    });
    this.calls = new CallMachines(this.callsOn(nodes));
    const { history } = settings;
    this.history = history && new StateHistory(chain, store, nodes, history);
    chain.onHead((change) => {
      this.headAccounts.clear();
      this.predecessors = undefined;
      return this.pool.onHead(change);
    });
  }

  /** @throws ForeignChain if the store has a chain with other settings. */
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
    const genesis = await machine.run(nothing, true, (vm) => {
      return createGenesis(vm, rules, settings.genesis);
    });
    chain = await Chain.open(blocks, nodes, genesis);
    return new ExecutionClient(settings, { rules, chain, store, nodes, machine });
  }

  private callsOn(nodes: TrieNodes): MachineOptions {
    const { rules, chain, slices } = this;
    const ancestorOf = chain.ancestorOf.bind(chain);
    return { rules, nodes, ancestorOf, limitMs: CALL_MS, pause: () => slices.next() };
  }

  /** That of the next block. */
  get baseFee(): bigint {
    return this.proposal().baseFeePerGas ?? nextBaseFee(this.chain.head);
  }

  /** That of the next block. */
  get gasLimit(): bigint {
    return this.proposal().gasLimit ?? this.chain.head.block.header.gasLimit;
  }

  stateAfter(block: ExecutedBlock): StateView {
    const nodes = this.drafts.get(block)?.nodes ?? this.nodes;
    return new StateView(nodes, this.rules, block.stateRoot);
  }

  /**
   * Runs calls on the state after a block. Nothing of them remains.
   * @throws ExecutionTimeout
   */
  call<T>(block: ExecutedBlock, work: (vm: VM) => Promise<T>): Promise<T> {
    const base = { hash: parentOf(block), stateRoot: block.stateRoot };
    const calls = this.drafts.get(block)?.calls ?? this.calls;
    return calls.run(base, work);
  }

  /** The same, on the state before its transactions. */
  async replay<T>(block: ExecutedBlock, work: (vm: VM) => Promise<T>): Promise<T> {
    const parent = (await this.chain.get(parentOf(block))) ?? this.chain.genesis;
    const { common } = block.block;
    if (common === this.rules) return this.calls.run(parent, work);
    // A block of an earlier hardfork.
    const options = { ...this.callsOn(this.nodes), rules: common };
    return new Machine(options).run(parent, false, work);
  }

  /**
   * Runs work that creates blocks after another one. Nothing of it remains.
   * @param hashes - Of that block and the new ones, by number.
   * @throws ExecutionTimeout
   */
  simulate<T>(
    block: ExecutedBlock,
    hashes: ReadonlyMap<number, Hex>,
    work: (vm: VM) => Promise<T>,
  ): Promise<T> {
    const nodes = (this.drafts.get(block)?.nodes ?? this.nodes).temporary();
    const options = this.callsOn(nodes);
    const machine = new Machine({
      ...options,
      ancestorOf: async (descendant, number) => {
        return hashes.get(number) ?? options.ancestorOf(descendant, number);
      },
    });
    return machine.run({ hash: parentOf(block), stateRoot: block.stateRoot }, false, work);
  }

  /** The next block, if it were proposed now with the transactions in the pool. */
  pending(): Promise<ExecutedBlock> {
    const { head } = this.chain;
    const proposal = this.proposal();
    const state = bytesToHex(head.stateRoot);
    const key = [head.hash, state, this.pool.changes, ...Object.values(proposal)].join(" ");
    if (this.pendingBlock?.key !== key) {
      const block = this.preview(this.draft(), head, proposal, this.candidates(), PENDING_MS);
      this.pendingBlock = { key, block };
    }
    return this.pendingBlock.block;
  }

  /**
   * A block after the head, with the state after the transactions of a sender that wait before a nonce. Undefined if there are none.
   * @param nonce - Default: the next unused one.
   */
  afterWaiting(sender: Address, nonce?: bigint): Promise<ExecutedBlock> | undefined {
    const waiting = this.pool.before(sender, nonce);
    if (waiting.length === 0) return undefined;
    const { head } = this.chain;
    this.predecessors ??= new Predecessors((transactions, earlier) => {
      const draft = earlier === undefined ? this.draft() : this.drafts.get(earlier)!;
      const parent = { ...head, stateRoot: (earlier ?? head).stateRoot };
      return this.preview(draft, parent, { ...this.proposal(), gasLimit: ANY_GAS }, transactions);
    });
    return this.predecessors.after(sender.toString(), waiting);
  }

  private headAccount(address: Address): Promise<Account> {
    const key = address.toString();
    let account = this.headAccounts.get(key);
    if (account === undefined) {
      if (this.headAccounts.size >= CACHED_ACCOUNTS) this.headAccounts.clear();
      account = this.stateAfter(this.chain.head).account(address);
      this.headAccounts.set(key, account);
    }
    return account;
  }

  private draft(): Draft {
    const nodes = this.nodes.temporary();
    const options = this.callsOn(nodes);
    const executor = this.executor.on(new Machine(options));
    return { nodes, calls: new CallMachines(options), executor };
  }

  /** Builds a block that is never stored. */
  private async preview(
    draft: Draft,
    parent: ExecutedBlock,
    proposal: Proposal,
    candidates: readonly TypedTransaction[],
    beginMs: number = Infinity,
  ): Promise<ExecutedBlock> {
    const block = await draft.executor.build(parent, proposal, candidates, { beginMs });
    this.drafts.set(block, draft);
    return block;
  }

  /** Changes the state after the head without a block. Only for development chains. */
  async edit(work: (vm: VM) => Promise<void>): Promise<void> {
    const { head } = this.chain;
    const stateRoot = await this.machine.run(head, true, async (vm) => {
      await work(vm);
      return vm.stateManager.getStateRoot();
    });
    await this.chain.add({ ...head, stateRoot });
    await this.chain.adopt(head.hash, { safe: head.hash, finalized: head.hash });
  }

  /** Transactions for the next block, the most profitable first. */
  candidates(): readonly TypedTransaction[] {
    return this.pool.executable(this.baseFee);
  }

  async close(): Promise<void> {
    await this.history?.close();
    await this.store.close();
  }
}

/** Proposer and random value are unknown. Zeros in their place would cost a contract less gas to store. */
function proposalAfter({ block: { header } }: ExecutedBlock): Proposal {
  const now = Math.floor(Date.now() / 1000);
  const timestamp = Math.max(now, Number(header.timestamp) + 1);
  return { timestamp, coinbase: header.coinbase, random: header.hash() };
}
