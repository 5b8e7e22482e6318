/**
 * An Ethereum node for development. It starts within a second, runs inside this process, and keeps nothing once the
 * process exits.
 */

import type { AllowedOrigins } from "@quorate/http";
import type { Address } from "@quorate/net";

import { numberOf } from "../chain/executed-block.ts";
import { type ChainInspection, inspectionOf } from "../consensus/inspection.ts";
import { ExecutionClient } from "../execution-client.ts";
import type { Hex } from "../execution/transactions.ts";
import { Endpoint, type EndpointOptions } from "../gateway/endpoint.ts";
import { type ChainPlan, genesisOf } from "../genesis/chain-plan.ts";
import { type BlockTiming, DEFAULT_CHAIN_ID, type ExecutionParameters } from "../genesis/parameters.ts";
import type { RpcNode } from "../rpc/method.ts";
import { MemoryStore } from "../storage/memory-store.ts";
import { DEVELOPMENT_KEYS, fundedAccounts, keysByAddress } from "./accounts.ts";
import { ConsoleLog } from "./console-log.ts";
import { DevelopmentChain } from "./development-chain.ts";
import { developmentMethods } from "./methods.ts";
import { REQUEST_BYTES } from "./saved-state.ts";
import { Wallet } from "./wallet.ts";

/** The chain id is 31337 by default, as on other development chains, and the hardfork is Osaka. */
export interface DevelopmentOptions
  extends Partial<ExecutionParameters>, Pick<EndpointOptions, "tls" | "warnings" | "registry"> {
  /** Mines blocks at an interval. By default, each transaction gets its own block and there are no empty ones. */
  readonly timing?: BlockTiming;
  /** The contents of block 0. Its accounts come in addition to the funded ones. */
  readonly genesis?: ChainPlan["genesis"];
  /** Private keys of the funded accounts. Default: those of Hardhat and Foundry. */
  readonly keys?: readonly Hex[];
  /** The origins of the web pages that may use the node. Default: all. */
  readonly origins?: AllowedOrigins;
  /** Receives each line from Solidity's `console.log`. By default the line is printed. */
  readonly onLog?: (line: string) => void;
  /** Called for an internal error in the node. By default the error is printed. */
  readonly onBug?: (context: string, error: unknown) => void;
}

/**
 * The client version starts with "anvil" because Hardhat's test helpers refuse any node that is not named like
 * Hardhat's or Foundry's.
 */
const VERSION = "anvil/quorate/0.1.0";

export class DevelopmentNode {
  readonly client: ExecutionClient;
  private readonly chain: DevelopmentChain;
  private readonly endpoint: Endpoint;

  private constructor(client: ExecutionClient, wallet: Wallet, log: ConsoleLog, options: DevelopmentOptions) {
    const { origins = "*", tls, warnings, registry, onBug = print } = options;
    this.client = client;
    this.chain = new DevelopmentChain(client, (error) => onBug("mining", error));
    this.chain.applyTiming(options.timing ?? {});
    const node: RpcNode = { client, send: (tx) => this.chain.send(tx), version: VERSION, peers: () => 0 };
    const methods = developmentMethods(node, this.chain, wallet, log);
    this.endpoint = new Endpoint({
      node,
      methods,
      origins,
      tls,
      warnings,
      registry,
      onBug,
      requestBytes: REQUEST_BYTES,
    });
  }

  /**
   * Creates a node with a new chain in memory.
   * @example
   * const node = await DevelopmentNode.create();
   * const { port } = await node.listen({ host: "127.0.0.1", port: 8545 });
   */
  static async create(options: DevelopmentOptions = {}): Promise<DevelopmentNode> {
    const { chainId = DEFAULT_CHAIN_ID, hardfork = "osaka", keys = DEVELOPMENT_KEYS } = options;
    const wallet = new Wallet(keysByAddress(keys));
    const { freeGas, codeSizeLimit, transactionGasLimit, genesis: given = {} } = options;
    const rules = { chainId, hardfork, freeGas, codeSizeLimit, transactionGasLimit };
    const accounts = new Map([...fundedAccounts(wallet.addresses), ...(given.accounts ?? [])]);
    const usual = { accounts, timestamp: Math.floor(Date.now() / 1000) - 1 };
    const genesis = genesisOf({ rules, genesis: { ...given, accounts } }, usual);
    const log = new ConsoleLog(options.onLog ?? console.log);
    const settings = { ...rules, genesis, impersonation: true, onMessage: log.onMessage };
    const client = await ExecutionClient.open(new MemoryStore(), settings);
    return new DevelopmentNode(client, wallet, log, options);
  }

  /**
   * Starts serving JSON-RPC, and returns the bound address.
   * @throws ListenError if the address cannot be bound.
   */
  listen(address: Address): Promise<Address> {
    return this.endpoint.listen(address);
  }

  /** The operators' interface to the chain. A development chain has no validators, so voting and staking do nothing. */
  get inspection(): ChainInspection {
    return inspectionOf(this.client, {
      validators: () => Promise.resolve([]),
      vote: () => Promise.resolve(false),
      resume: () => Promise.resolve(false),
      stake: () => Promise.resolve(undefined),
    });
  }

  /** Returns the chain's metrics for the node's status report. */
  stats(): Readonly<Record<string, number>> {
    const { chain, pool } = this.client;
    const height = numberOf(chain.head);
    return { height, transactionsWaiting: pool.size, subscribers: this.endpoint.connections };
  }

  async close(graceMs: number = 0): Promise<void> {
    this.chain.close();
    await this.endpoint.close(graceMs);
    await this.client.close();
  }
}

function print(context: string, error: unknown): void {
  console.error(`${context}:`, error);
}
