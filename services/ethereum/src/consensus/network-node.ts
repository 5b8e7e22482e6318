/**
 * An Ethereum node on a chain with several validators. It combines a consensus engine that orders blocks, gossip that
 * spreads transactions, and the execution layer with its JSON-RPC port. State and blocks are stored on disk.
 */

import { setTimeout as pause } from "node:timers/promises";

import {
  type Block,
  CHAIN_DEFAULTS,
  type EngineVocabulary,
  type Hash,
  messageCodec,
  ProofOfStake,
  recordCodec,
  type Signer,
  type StakeState,
} from "@quorate/blockchain";
import { DISK_HANGS, type Driver, type ServiceNode } from "@quorate/host";
import type { AllowedOrigins } from "@quorate/http";
import type { NodeId } from "@quorate/kernel";
import type { Address, PortTls } from "@quorate/net";
import { SampledMetrics } from "@quorate/net/metrics";
import type { OwnBackup } from "@quorate/service";

import { type ExecutedBlock, numberOf } from "../chain/executed-block.ts";
import { DEVELOPMENT_KEYS, fundedAccounts, keysByAddress } from "../development/accounts.ts";
import { type ChainSettings, ExecutionClient } from "../execution-client.ts";
import { Rules } from "../execution/rules.ts";
import { Endpoint } from "../gateway/endpoint.ts";
import { type ChainPlan, genesisOf, isByzantine } from "../genesis/chain-plan.ts";
import { NETWORK_GAS } from "../genesis/parameters.ts";
import type { RpcNode } from "../rpc/method.ts";
import type { TrustedBlock } from "../settings.ts";
import { OwnStake } from "../staking/own-stake.ts";
import { summariesOf, type ValidatorSummary } from "../staking/validator-summary.ts";
import { checkVersion, upgradeStore } from "../storage/format.ts";
import { LevelStore } from "../storage/level-store.ts";
import { closeIfNew, defaultOrigins } from "../storage/origins.ts";
import { backupPieces, type GenesisSettings, restartFault } from "../sync/backup.ts";
import { NodeSync } from "../sync/node-sync.ts";
import { BlockDemand } from "./block-demand.ts";
import { checkGenesis, ConsensusAdapter, type OpenExecution } from "./consensus-adapter.ts";
import { checkpointing } from "./engine-blocks.ts";
import { type CreatedEngine, createEngine, type EngineOptions, type ValidatorSet } from "./engines.ts";
import { evmVersion } from "./evm-version.ts";
import { chainOf, genesisFieldsOf } from "./genesis-block.ts";
import { CREATEX_DEPLOYER, hardhatMethods } from "./hardhat-methods.ts";
import { signerOf } from "./identity.ts";
import { IncomingTransactions } from "./incoming-transactions.ts";
import { type ChainInspection, inspectionOf } from "./inspection.ts";
import { Miner } from "./miner.ts";
import { Overlay, type Peering } from "./overlay.ts";
import { ValidatorMonitor } from "./validator-monitor.ts";
import { OwnTransactions } from "./own-transactions.ts";
import { overdueS, type Pace, paceAt } from "./pace.ts";
import { qbftMethods } from "./qbft-methods.ts";
import { Schedule } from "./schedule.ts";

export interface NetworkOptions extends Omit<EngineOptions, "signer" | "first"> {
  /** The node that hosts the consensus engine. Create the `NetworkNode` before starting it. */
  readonly node: ServiceNode;
  /** The group ids under which the node hosts the consensus engine and the transaction gossip. */
  readonly ids: readonly [engine: number, gossip: number];
  /** The directory for the chain's data. Nothing else may use it. */
  readonly dataDir: string;
  readonly chain: ChainSettings;
  /** How many blocks' states to keep before the last finalized block. With 0, all are kept. */
  readonly stateHistory: number;
  /** A block that the operator knows to be in the true chain. The node serves no history that lacks it. */
  readonly trusted?: TrustedBlock | undefined;
  /** The only accounts whose transactions this node takes. By default, it takes everybody's. */
  readonly senders?: ChainSettings["senders"];
  /** The private key with which this node signs blocks, if it is a validator. */
  readonly key: Uint8Array | undefined;
  /** The private key by which a validator recognises this follower. It signs no blocks and no votes. */
  readonly followerKey?: Uint8Array | undefined;
  readonly peering: Peering;
  /**
   * Whether the chain may have run before this node had its disk. Such a node starts from a downloaded state, and waits
   * before it signs, unless the founders agree that the chain is new. Only tests set it to false.
   */
  readonly isJoining: boolean;
  /** The origins of the web pages that may use the JSON-RPC port. Default: see {@link defaultOrigins}. */
  readonly origins: AllowedOrigins | undefined;
  readonly tls: PortTls | undefined;
  readonly version: string;
  /** Called when the chain cannot continue. The caller must then close it. */
  readonly onFatal: (error: unknown) => void;
}

/**
 * Returns the settings of a new chain. Unless a genesis file lists other accounts, the development accounts are funded.
 * Their keys are public, so the ether on such a chain has no value.
 */
export function networkChain(plan: Pick<ChainPlan, "rules" | "genesis">): ChainSettings {
  const funded = fundedAccounts(keysByAddress(DEVELOPMENT_KEYS).keys());
  const usual = { accounts: new Map([...funded, CREATEX_DEPLOYER]), timestamp: GENESIS_TIMESTAMP };
  return { ...plan.rules, usableGas: NETWORK_GAS, genesis: genesisOf(plan, usual) };
}

/**
 * The node counts as caught up if its latest block is younger than this. In such a short time, the chain cannot have
 * grown by much.
 */
const RECENT_MS = 3000;
const CATCH_UP_MS = 10_000;
/** A node is far behind if it lags by this many times the time limit for a proposal, which makes 30 s by default. */
const LAG_PROPOSALS = 10;
const POLL_MS = 50;
/** The default genesis timestamp: 1 January 2026. */
const GENESIS_TIMESTAMP = 1_767_225_600;
/**
 * Interval at which the consensus engine is given the current time and list of peers. Pending transactions are resent
 * at the same interval.
 */
const TICK_MS = 5000;

type OpenStore = OpenExecution & { readonly store: LevelStore };

export class NetworkNode {
  readonly engine: CreatedEngine["engine"];
  /** Where this node accepts other nodes. It is undefined before `listen`. */
  peerAddress: Address | undefined;
  private readonly options: NetworkOptions;
  /** The genesis block's hash in the consensus engine. */
  private readonly genesis: Hash;
  /** The Ethereum address of this node's validator key, if it has one. */
  private readonly address: string | undefined;
  private readonly stakeState: () => StakeState | undefined;
  private readonly genesisBlock: Block;
  private readonly schedule: Schedule;
  /** Watches the other validators. It exists only under Byzantine consensus, once the chain is open. */
  private monitor: ValidatorMonitor | undefined;
  private readonly execution = Promise.withResolvers<OpenExecution>();
  private readonly consensus: Driver<EngineVocabulary>;
  private readonly overlay: Overlay;
  private readonly metrics: SampledMetrics;
  private readonly createdMs: number;
  private isClosed = false;
  private blocksRejected = 0;
  private readonly miner: Miner;
  private readonly adapter: ConsensusAdapter;
  private readonly sync: NodeSync;
  private endpoint: Endpoint | undefined;
  private open: OpenStore | undefined;
  private isServing = false;
  private own: OwnTransactions | undefined;
  /** Asks for blocks when transactions wait. It exists only on a chain that slows down when idle. */
  private demand: BlockDemand | undefined;
  /** Manages this validator's stake. It exists only under proof of stake, and only if the node has a key. */
  private stake: OwnStake | undefined;
  private readonly incoming = new IncomingTransactions((...accepted) => this.overlay.spread(...accepted));
  private ticker: NodeJS.Timeout | undefined;

  constructor(options: NetworkOptions) {
    const { node, ids, kind, validators, key, downtimeBlocks, transitions = [] } = options;
    const chain = chainOf(options);
    this.options = { ...options, chain };
    this.metrics = new SampledMetrics(node.metrics.registry);
    this.createdMs = node.clock.wallMs();
    const signer = key && signerOf(key);
    this.address = signer?.address;
    const { engine, genesis, genesisHash, stakeState, validatorSet, headMs } = createEngine({
      kind,
      validators,
      downtimeBlocks,
      timing: options.timing,
      transitions,
      signer,
      first: genesisFieldsOf(chain, options.timing),
    });
    this.engine = engine;
    this.genesis = genesisHash;
    this.stakeState = stakeState;
    this.genesisBlock = genesis;
    this.schedule = new Schedule({ transitions, osakaTime: chain.osakaTime });
    this.miner = new Miner((header, nonce) => this.adapter.onMined(header, nonce));
    this.adapter = new ConsensusAdapter({
      execution: this.execution.promise,
      genesis: genesisHash,
      limitMs: () => this.pace.proposeMs,
      validators: () => engine.validators,
      onSlow: (details) => node.logger.warn(details, "a transaction exceeds the time limit"),
      ask: (request) => this.consensus.request(request, () => {}),
      mine: (header, target) => this.miner.search(header, target, headMs() - node.clock.wallMs()),
      onInvalid: (hash, reason) => {
        this.blocksRejected++;
        node.logger.warn({ hash, reason }, "invalid block");
      },
      onFatal: options.onFatal,
    });
    const onError = (error: unknown) => node.logger.error({ err: error }, "a call has failed");
    this.consensus = node.host<EngineVocabulary>({
      group: ids[0],
      name: "ethereum",
      process: engine,
      messages: messageCodec,
      records: recordCodec,
      sendOutside: (to, message) => this.overlay.send(to, { type: "engine", message }),
      onOutput: (output) => {
        if (output.type === "head") this.sync.onHead(output.head);
        if (output.type === "head") this.overlay.updatePeers();
        this.adapter.onOutput(output);
      },
      onNote: (note) => {
        node.metrics.noted("ethereum", note.type);
        node.logger.debug(note, note.type);
        if (note.type === "equivocated" && !this.isClosed) this.monitor?.onDoubleVote();
      },
      onError,
      stopped: "refused",
    });
    this.overlay = this.createOverlay(
      signer ?? (options.followerKey && signerOf(options.followerKey)),
      validatorSet,
      onError,
    );
    this.sync = this.createSync(genesis);
  }

  private createOverlay(
    signer: Signer | undefined,
    state: () => ValidatorSet,
    onError: (error: unknown) => void,
  ): Overlay {
    const { options } = this;
    return new Overlay({
      node: options.node,
      id: options.ids[1],
      genesis: this.genesis,
      flags: flagsOf(options),
      peering: options.peering,
      signer,
      state,
      // Under proof of authority, each validator signs by itself, but only one of so many blocks in a row.
      earlyBlocks: options.kind === "proof-of-authority" ? Math.floor(options.validators.length / 2) : 0,
      digest: this.schedule.digest,
      evm: evmVersion(),
      onFounded: () => void this.sync.resumeSigning().catch(options.onFatal),
      tls: options.tls,
      engine: this.consensus,
      onTransactions: (from, transactions) => {
        this.receive(from, transactions).catch((error: unknown) => {
          // Ignore errors during shutdown, because the store may be closed while transactions are still arriving.
          if (!this.isClosed) onError(error);
        });
      },
      onDownload: (from, message) => this.sync.downloads.onMessage(from, message),
      onError,
    });
  }

  private createSync(genesis: Block): NodeSync {
    const { node, kind, stateHistory, isJoining, onFatal } = this.options;
    return new NodeSync({
      node,
      engine: this.engine,
      genesis,
      finalityDepth: isByzantine(kind) ? 0 : CHAIN_DEFAULTS.finalityDepth,
      trusted: this.options.trusted,
      ask: (request) => new Promise((resolve) => this.consensus.request(request, resolve)),
      adapter: this.adapter,
      address: this.address,
      isJoining: () => isJoining && !this.overlay.founding.isAgreed,
      isMined: kind === "proof-of-work",
      depth: CHAIN_DEFAULTS.finalityDepth,
      prunes: stateHistory > 0,
      sources: () => this.overlay.sources,
      originOf: (other) => this.overlay.originOf(other),
      send: (to, message) => this.overlay.send(to, { type: "download", message }),
      onReady: () => this.sendTime(),
      onChange: () => this.updateFault(),
      onFatal,
    });
  }

  /**
   * Opens the chain, catches up, and starts serving clients. Call it after the hosting node has started.
   * @throws ListenError, or the reason why the chain cannot be opened.
   */
  async listen(address: Address): Promise<Address> {
    const { tls, version, node: host, dataDir, chain, kind, key } = this.options;
    const { stateHistory, senders, transitions, onFatal: onError } = this.options;
    const history = stateHistory === 0 ? undefined : { blocks: stateHistory, onError };
    const settings = { ...chain, senders, transitions, ...(history && { history }) };
    this.open = await openExecution(dataDir, settings, this.genesis, this.schedule, host.logger);
    const { client, store } = this.open;
    const origins = this.options.origins ?? (await defaultOrigins(store));
    this.monitor = await this.openMonitor(this.open);
    const storedHeight = numberOf(client.chain.head);
    await this.sync.start(this.open);
    this.execution.resolve(this.open);
    const own = new OwnTransactions(client, (transaction) => this.overlay.spread(transaction));
    this.own = own;
    this.demand = this.demandOf(client);
    const node: RpcNode = {
      client,
      version,
      send: (tx) => own.add(tx),
      peers: () => this.overlay.connections,
      catchUp: () => this.engine.catchUp,
    };
    if (kind === "proof-of-stake" && key !== undefined) this.stake = new OwnStake(node, key);
    this.endpoint = new Endpoint({
      node,
      methods: { ...hardhatMethods(node), ...(kind === "bft" && qbftMethods(this.open, this.monitor!)) },
      origins,
      tls,
      warnings: host.warnings,
      registry: host.metrics.registry,
      onBug: (method, error) => host.logger.error({ err: error, method }, "a call has failed"),
    });
    this.observePeers();
    this.tick();
    this.ticker = setInterval(() => this.tick(), TICK_MS);
    await this.replayed(client, storedHeight);
    if (!this.isClosed) this.peerAddress = await this.overlay.listen();
    await this.caughtUp(client);
    const bound = await this.endpoint.listen(address);
    this.isServing = true;
    return bound;
  }

  private async openMonitor(open: OpenStore): Promise<ValidatorMonitor | undefined> {
    const { engine, schedule, genesisBlock: genesis } = this;
    if (!(engine instanceof ProofOfStake)) return undefined;
    const { node, onFatal } = this.options;
    const digests = () => this.overlay.digests;
    return ValidatorMonitor.open({ ...open, node, engine, genesis, schedule, digests, onFatal });
  }

  /** The pace for the next block. */
  private get pace(): Pace {
    const { kind, timing, transitions = [] } = this.options;
    return paceAt(kind, timing, transitions, this.engine.head.height + 1);
  }

  private demandOf(client: ExecutionClient): BlockDemand | undefined {
    const { periodS, emptyPeriodS } = this.pace;
    if (emptyPeriodS === periodS && (this.options.transitions ?? []).length === 0) return undefined;
    const { clock, logger } = this.options.node;
    return new BlockDemand(client, {
      confirmations: () => this.pace.confirmations,
      want: (height) => this.consensus.request({ type: "wanted", height }, () => {}),
      wallMs: () => clock.wallMs(),
      onError: (error) => logger.warn({ err: error }, "cannot tell whether a block is needed"),
    });
  }

  /** Why this node answers no clients, or "" if it has a verified state. */
  get fault(): string {
    return this.sync.fault;
  }

  /**
   * A warning if this node is far behind the chain, and otherwise "". The node goes on answering clients, from its old
   * state.
   */
  get lag(): string {
    const seconds = this.adapter.lagS(this.options.node.clock.wallMs());
    if (1000 * seconds <= LAG_PROPOSALS * this.pace.proposeMs) return "";
    return `this node is ${seconds} s behind the Ethereum chain, and is catching up: a restart would not help`;
  }

  private updateFault(): void {
    this.endpoint?.setFault(this.fault || (this.consensus.isDiskStalled ? DISK_HANGS : ""));
  }

  /** Opens the chain for a backup, or resolves to the reason why this node cannot provide it now. */
  async openBackup(founding: GenesisSettings, mayBeStale: boolean): Promise<OwnBackup | string> {
    const { open, engine, fault } = this;
    if (fault !== "") return fault;
    if (open === undefined || !this.isServing) return "this node is still opening the chain: use another node";
    if (!mayBeStale && engine.head.height < (engine.catchUp?.to ?? 0)) {
      return "this node is catching up with the chain: use another node, or --serializable";
    }
    return this.adapter.atHead((hash) => {
      const head = hash === undefined ? undefined : engine.tree.get(hash);
      if (head === undefined) return "this node is switching to another branch: try again";
      const pieces = backupPieces(founding, open.store.entries(), checkpointing(head));
      return { index: head.block.height, timeMs: head.block.timestamp * 1000, pieces };
    });
  }

  /** Whether this node is not a validator, and so cannot ask for a block. */
  private get isFollower(): boolean {
    return !this.engine.validators.some(({ address }) => address === this.address);
  }

  /** Says why this node is not connected to a listed peer or to another validator, by that node's entry or key. */
  get linkProblems(): Readonly<Record<string, string>> {
    return this.overlay.linkProblems;
  }

  /** For a validator, counts the other validators to which it is connected, and those to which it is not. */
  private links(): Readonly<Record<string, number>> {
    const { peers } = this.overlay;
    if (peers.size === 0) return {};
    const linkedValidators = [...peers.values()].filter(Boolean).length;
    return { linkedValidators, unlinkedValidators: peers.size - linkedValidators };
  }

  /** Cuts this node off from exactly the listed peers at these addresses, for tests. */
  separate(addresses: readonly string[]): void {
    this.overlay.separate(addresses);
  }

  private observePeers(): void {
    const help = "Other validators to which this validator has no connection";
    this.metrics.gauge("quorate_ethereum_unlinked_validators", help, () => this.links()["unlinkedValidators"] ?? 0);
    const evmHelp = "Connected peers that execute blocks with another version of the EVM library";
    this.metrics.gauge("quorate_ethereum_peers_with_other_evm", evmHelp, () => this.overlay.otherEvms.length);
  }

  /** The operators' interface to the chain. It is undefined until this node has a state. */
  get inspection(): ChainInspection | undefined {
    if (this.open === undefined || !this.sync.isReady) return undefined;
    const vote = (candidate: string, authorize: boolean): Promise<boolean> => {
      return new Promise((resolve) => {
        const request = { type: "vote", candidate: candidate.toLowerCase(), authorize } as const;
        this.consensus.request(request, (response) => resolve(response === "done"));
      });
    };
    const { client, store } = this.open;
    return inspectionOf(client, {
      vote,
      resume: async () => {
        const { isAbstaining } = this.sync;
        const fault = await restartFault(store, this.engine.head.height, this.options.transitions ?? []);
        if (isAbstaining && fault !== "") return fault;
        await this.sync.resumeSigning();
        return isAbstaining;
      },
      validators: () => this.validators(),
      report: () => this.monitor?.report,
      stake: async (change, wei) => this.stake?.change(change, wei),
    });
  }

  private async validators(): Promise<readonly ValidatorSummary[]> {
    const state = this.stakeState();
    if (state === undefined) return this.engine.validators;
    const { client } = await this.execution.promise;
    return summariesOf(state, client.stateAfter(client.chain.head));
  }

  /** Returns the chain's metrics for the node's status report. */
  stats(): Readonly<Record<string, number>> {
    if (this.open === undefined) return {};
    const { chain, pool } = this.open.client;
    const height = numberOf(chain.head);
    // Before the first block, measure the time since this node started. The genesis block's timestamp is a fixed
    // setting, and says nothing about when the chain began.
    const blockMs = height === 0 ? this.createdMs : Number(chain.head.block.header.timestamp) * 1000;
    const { kind, node } = this.options;
    const ageS = Math.max(0, Math.floor((node.clock.wallMs() - blockMs) / 1000));
    const waitedS = Math.floor((this.demand?.waitedMs ?? 0) / 1000);
    return {
      height,
      secondsSinceBlock: ageS,
      secondsOverdue: overdueS(kind, this.pace, ageS, waitedS),
      finalized: numberOf(chain.finalized),
      transactionsWaiting: pool.size,
      ...(this.blocksRejected > 0 && { blocksRejected: this.blocksRejected }),
      ...(chain.skipped && { blocksSkipped: chain.skipped.last - chain.skipped.first + 1 }),
      ...(this.sync.downloaded !== undefined && { blocksDownloaded: this.sync.downloaded }),
      validators: this.engine.validators.length,
      ...this.powers(),
      neighbours: this.overlay.neighbours.length,
      ...this.links(),
      ...(this.monitor?.differing.length && { differingPeers: this.monitor.differing.length }),
      ...(this.overlay.otherEvms.length > 0 && { peersWithOtherEvm: this.overlay.otherEvms.length }),
      subscribers: this.endpoint?.connections ?? 0,
      ...(this.miner.attempts > 0 && { hashesPerSecond: this.miner.rate }),
    };
  }

  /** Returns this node's voting power, under another name while the node abstains. A miner reports it only then. */
  private powers(): Readonly<Record<string, number>> {
    if (this.options.kind === "proof-of-work") return this.sync.isAbstaining ? { abstainingPower: 1 } : {};
    const ownPower = this.engine.validators.find(({ address }) => address === this.address)?.power ?? 0;
    return ownPower > 0 && this.sync.isAbstaining ? { ownPower: 0, abstainingPower: ownPower } : { ownPower };
  }

  async close(graceMs: number = 0): Promise<void> {
    this.isClosed = true;
    clearInterval(this.ticker);
    this.demand?.close();
    this.incoming.close();
    this.metrics.close();
    await this.overlay.close();
    await this.miner.close();
    await this.endpoint?.close(graceMs);
    // If the database was never opened, skip closing `adapter`. That would hang, because its queued work waits for the
    // database.
    if (this.open === undefined) return;
    await this.sync.close();
    await this.adapter.close();
    await this.monitor?.close();
    await this.open.client.close();
  }

  /**
   * After a restart, waits until the chain's head is back at `height`. The consensus engine restarts from an older
   * block, and the later blocks are executed again. The wait gives up if the head stops advancing, because a shorter
   * branch may have replaced those blocks.
   */
  private async replayed({ chain }: ExecutionClient, height: number): Promise<void> {
    let deadline = performance.now() + CATCH_UP_MS;
    while (performance.now() < deadline) {
      const { head } = chain;
      if (this.adapter.isFollowing && numberOf(head) >= height) return;
      await pause(POLL_MS);
      if (chain.head !== head) deadline = performance.now() + CATCH_UP_MS;
    }
  }

  /**
   * Waits until the head block is recent. A client that switched to this node could otherwise read an outdated nonce,
   * and use it a second time. If the chain does not advance, the wait times out. The node then serves the state
   * that it has, or turns clients away until it has one.
   * The head of an idle chain is old, so the node asks the validators for a block.
   */
  private async caughtUp({ chain }: ExecutionClient): Promise<void> {
    const deadline = performance.now() + CATCH_UP_MS;
    while (performance.now() < deadline) {
      if (this.sync.isReady && this.isRecent(chain.head) && !this.isSelfMade(chain.head)) return;
      if (!this.isFollower) this.demand?.want();
      await pause(POLL_MS);
    }
  }

  /**
   * Whether this node has made a block without the other validators, so that the block does not show whether it has
   * caught up with them.
   */
  private isSelfMade({ block }: ExecutedBlock): boolean {
    const isOwn = block.header.coinbase.toString() === this.address;
    return isOwn && !isByzantine(this.options.kind) && this.overlay.peers.size > 0;
  }

  private isRecent({ block }: ExecutedBlock, withinMs: number = RECENT_MS): boolean {
    return this.options.node.clock.wallMs() - Number(block.header.timestamp) * 1000 < withinMs;
  }

  /**
   * Gives the engine and the gossip process what they cannot observe themselves: the time and the peers. It also
   * resends pending transactions, and tries to get a jailed validator released.
   */
  private tick(): void {
    this.sendTime();
    this.updateFault();
    this.overlay.updatePeers();
    this.overlay.compareSchedules();
    this.own?.sendAgain();
    // A validator that abstains needs a new block before it signs again, and an idle chain would let it wait for
    // minutes.
    if (this.powers()["abstainingPower"] !== undefined) this.demand?.want();
    this.demand?.onPeers(this.overlay.peers);
    this.demand?.checkSoon();
    this.unjail().catch((error: unknown) => {
      if (!this.isClosed)
        this.options.node.logger.warn(
          { err: error },
          "cannot send the deposit that would release this validator from jail",
        );
    });
  }

  /** Gives the consensus engine the current time. The node trusts nobody's clock but its own. */
  private sendTime(): void {
    const { clock } = this.options.node;
    // Withhold the time until the node is ready. That holds the consensus engine back, because it neither accepts nor
    // signs blocks without knowing the time.
    if (!this.sync.isReady || this.isClosed) return;
    this.consensus.request({ type: "clock", unixMs: clock.wallMs() }, () => {});
  }

  private async unjail(): Promise<void> {
    // Wait until the chain has caught up. An outdated state may list this node as an active validator although it has
    // been jailed.
    const withinMs = this.pace.emptyPeriodS * 1000 + RECENT_MS;
    if (!this.isRecent(this.open!.client.chain.head, withinMs)) return;
    await this.stake?.unjail(this.stakeState()!);
  }

  private async receive(from: NodeId, transactions: readonly Uint8Array[]): Promise<void> {
    // Drop transactions that arrive before the chain is open. Their sender will send them again.
    if (this.open !== undefined && this.sync.isReady) {
      await this.incoming.receive(this.open.client, from, transactions, this.overlay.originOf(from) === undefined);
    }
  }
}

/**
 * Opens the chain's store and its execution client.
 * @throws HostError if the disk cannot be used, ForeignChain if it holds a different chain, or ServerError if the
 * schedule contradicts its blocks.
 */
async function openExecution(
  dataDir: string,
  chain: ChainSettings,
  genesis: Hash,
  schedule: Schedule,
  logger: ServiceNode["logger"],
): Promise<OpenStore> {
  const store = await LevelStore.open(dataDir);
  try {
    await checkVersion(store);
    await checkGenesis(store, genesis);
    await closeIfNew(store);
    await upgradeStore(store, new Rules(chain), () => logger.info("indexes the logs of an earlier release's chain"));
    const client = await ExecutionClient.open(store, chain);
    await schedule.adopt(store, client.chain.head);
    return { store, client };
  } catch (error) {
    await store.close();
    throw error;
  }
}

/**
 * Returns the command-line flags that determine the genesis block. Another node needs the same ones to join this chain.
 */
function flagsOf({ kind, chain, validators }: NetworkOptions): string {
  const flags = `--chain ${kind} --chain-id ${chain.chainId} --validators ${validators.join(",")}`;
  return `${flags}, and the same --genesis-file and chain parameters, if there are any`;
}
