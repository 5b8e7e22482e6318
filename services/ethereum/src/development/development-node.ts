/** An Ethereum node for development: ready within a second, in this process, and gone with it. */

import type { AllowedOrigins } from "@quorate/http";
import type { Address, PeerWarnings, PortTls } from "@quorate/net";
import { defaultsOf } from "@quorate/service/settings";
import type { Registry } from "prom-client";

import { numberOf } from "../chain/executed-block.ts";
import { type ChainInspection, inspectionOf } from "../consensus/inspection.ts";
import { ExecutionClient } from "../execution-client.ts";
import type { Genesis } from "../execution/genesis-state.ts";
import type { HardforkName } from "../execution/rules.ts";
import type { Hex } from "../execution/transactions.ts";
import { Endpoint } from "../gateway/endpoint.ts";
import type { RpcNode } from "../rpc/method.ts";
import { settings } from "../settings.ts";
import { MemoryStore } from "../storage/store.ts";
import { DEVELOPMENT_KEYS, fundedAccounts, keysByAddress } from "./accounts.ts";
import { ConsoleLog } from "./console-log.ts";
import { DevelopmentChain } from "./development-chain.ts";
import { developmentMethods } from "./methods.ts";
import { REQUEST_BYTES } from "./saved-state.ts";
import { Wallet } from "./wallet.ts";

export interface DevelopmentOptions {
  /** Default 31337, as on other development chains. */
  readonly chainId?: number;
  /** Default `osaka`. */
  readonly hardfork?: HardforkName;
  /** Private keys of the funded accounts. Default: those of Hardhat and Foundry. */
  readonly keys?: readonly Hex[];
  /** Web pages that may use the node. Default: all. */
  readonly origins?: AllowedOrigins;
  readonly tls?: PortTls | undefined;
  readonly warnings?: PeerWarnings | undefined;
  /** For metrics. */
  readonly registry?: Registry | undefined;
  /** A line of Solidity's `console.log`. Default: printed. */
  readonly onLog?: (line: string) => void;
  /** An error of the node itself. Default: printed. */
  readonly onBug?: (context: string, error: unknown) => void;
}

const DEFAULTS = defaultsOf(settings);
const GAS_LIMIT = 30_000_000n;
const GWEI = 1_000_000_000n;
/**
 * Hardhat's helpers for tests refuse other names than those of Hardhat and Foundry.
 */
const VERSION = "anvil/quorate/0.1.0";

export class DevelopmentNode {
  readonly client: ExecutionClient;
  private readonly chain: DevelopmentChain;
  private readonly endpoint: Endpoint;

  private constructor(
    client: ExecutionClient,
    wallet: Wallet,
    log: ConsoleLog,
    options: DevelopmentOptions,
  ) {
    const { origins = DEFAULTS.ethereumOrigins, tls, warnings, registry, onBug = print } = options;
    this.client = client;
    this.chain = new DevelopmentChain(client, (error) => onBug("mining", error));
    const node: RpcNode = {
      client,
      send: (tx) => this.chain.send(tx),
      version: VERSION,
      peers: () => 0,
    };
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
   * @example
   * const node = await DevelopmentNode.create();
   * const { port } = await node.listen({ host: "127.0.0.1", port: 8545 });
   */
  static async create(options: DevelopmentOptions = {}): Promise<DevelopmentNode> {
    const { chainId = DEFAULTS.chainId, hardfork = "osaka", keys = DEVELOPMENT_KEYS } = options;
    const wallet = new Wallet(keysByAddress(keys));
    const genesis: Genesis = {
      accounts: fundedAccounts(wallet.addresses),
      timestamp: Math.floor(Date.now() / 1000) - 1,
      gasLimit: GAS_LIMIT,
      baseFeePerGas: GWEI,
    };
    const log = new ConsoleLog(options.onLog ?? console.log);
    const settings = { chainId, hardfork, genesis, impersonation: true, onMessage: log.onMessage };
    const client = await ExecutionClient.open(new MemoryStore(), settings);
    return new DevelopmentNode(client, wallet, log, options);
  }

  /** @throws ListenError */
  listen(address: Address): Promise<Address> {
    return this.endpoint.listen(address);
  }

  /** For operators. The chain has no validators, and so no votes. */
  get inspection(): ChainInspection {
    return inspectionOf(this.client, {
      validators: () => Promise.resolve([]),
      vote: () => Promise.resolve(false),
      stake: () => Promise.resolve(undefined),
    });
  }

  /** For the status of a node. */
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
