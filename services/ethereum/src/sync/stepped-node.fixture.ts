/**
 * A node with a real engine and a real store, whose time and messages the test controls. It makes a long chain in a
 * moment, and lets a test falsify the answers to a download.
 */

import assert from "node:assert/strict";

import type { EngineRequest, EngineResponse, EngineVocabulary } from "@quorate/blockchain";
import type { Context } from "@quorate/kernel";
import { PeerWarnings } from "@quorate/net";
import { createLogger } from "@quorate/net/logging";
import { until, within } from "@quorate/testkit/wait";
import type { TypedTransaction } from "@ethereumjs/tx";

import { numberOf } from "../chain/executed-block.ts";
import { ConsensusAdapter } from "../consensus/consensus-adapter.ts";
import { storedBlock } from "../consensus/engine-blocks.ts";
import { type CreatedEngine, createEngine, type EngineKind } from "../consensus/engines.ts";
import { addressOf, derivedKey, signerOf } from "../consensus/identity.ts";
import { genesis, settings } from "../execution-client.fixture.ts";
import { ExecutionClient } from "../execution-client.ts";
import type { TrustedBlock } from "../settings.ts";
import { MemoryStore } from "../storage/memory-store.ts";
import type { Store } from "../storage/store.ts";
import type { DownloadMessage } from "./downloads.ts";
import { NodeSync } from "./node-sync.ts";

/** A joining node starts this many blocks behind its source. */
export const DEPTH = 3;

export interface SteppedOptions {
  readonly kind: EngineKind;
  /** The name from which the node's key is derived. Default: `founder`, which is the chain's only initial validator. */
  readonly signer?: string;
  /** The nodes to download from, in order. A node with sources is joining the chain. */
  readonly sources?: readonly SteppedNode[];
  readonly isJoining?: () => boolean;
  readonly store?: Store;
  readonly prunes?: boolean;
  /** How many seconds after the genesis block the node starts. Default: 0. */
  readonly laterS?: number;
  readonly trusted?: TrustedBlock;
}

export class SteppedNode {
  readonly client: ExecutionClient;
  readonly store: Store;
  readonly engine: CreatedEngine["engine"];
  readonly adapter: ConsensusAdapter;
  readonly sync: NodeSync;
  readonly warnings: string[] = [];
  /** Changes this node's answers to downloads. */
  falsify: (message: DownloadMessage) => DownloadMessage = (message) => message;
  /** The type of the request that this node is answering. */
  asked: DownloadMessage["type"] | undefined;
  private readonly ctx: Context<EngineVocabulary>;
  /** The nodes that this node can send to. A node's position in this list is its name. */
  private readonly known: SteppedNode[];
  private open: () => void = () => {};
  private response: EngineResponse = "refused";

  private constructor(options: SteppedOptions, client: ExecutionClient, store: Store) {
    const { kind, sources = [], prunes = false } = options;
    const signer = signerOf(keyOf(options.signer ?? "founder"));
    const first = { timestamp: genesis.timestamp, payload: new Uint8Array() };
    const validators = [addressOf(keyOf("founder"))];
    const { engine, genesis: block, genesisHash } = createEngine({ kind, validators, signer, first });
    const onFatal = (error: unknown): never => assert.fail(error as Error);
    [this.client, this.store, this.engine, this.known] = [client, store, engine, [...sources]];
    this.ctx = this.context();
    this.adapter = new ConsensusAdapter({
      execution: new Promise((resolve) => (this.open = () => resolve({ client, store }))),
      genesis: genesisHash,
      ask: (request) => this.ask(request),
      mine: () => {},
      limitMs: () => Infinity,
      validators: () => [],
      onInvalid: (_hash, reason) => assert.fail(reason),
      onFatal,
    });
    const clock = {
      now: () => 0,
      wallMs: () => (genesis.timestamp + (options.laterS ?? 0)) * 1000,
      isUnchecked: false,
    };
    const warnings = new PeerWarnings((_from, text) => this.warnings.push(text));
    this.sync = new NodeSync({
      node: { logger: createLogger("test", "silent"), warnings, clock },
      engine,
      genesis: block,
      originOf: () => undefined,
      finalityDepth: kind === "proof-of-authority" ? DEPTH : 0,
      trusted: options.trusted,
      ask: (request) => Promise.resolve(this.ask(request)),
      adapter: this.adapter,
      address: signer.address,
      isJoining: options.isJoining ?? (() => sources.length > 0),
      isMined: kind === "proof-of-work",
      depth: DEPTH,
      prunes,
      sources: () => sources.map((_source, at) => String(at)),
      send: (to, message) => this.known[Number(to)]!.receive(this, this.falsify(message)),
      onReady: () => {},
      onChange: () => {},
      onFatal,
    });
  }

  /** Starts a node. A joining node then downloads in the background, until its `sync.isReady`. */
  static async start(options: SteppedOptions): Promise<SteppedNode> {
    const { store = new MemoryStore() } = options;
    const node = new SteppedNode(options, await ExecutionClient.open(store, settings), store);
    node.engine.onStart(node.ctx);
    await node.sync.start({ client: node.client, store });
    node.open();
    return node;
  }

  get height(): number {
    return numberOf(this.client.chain.head);
  }

  ask(request: EngineRequest): EngineResponse {
    this.engine.onRequest(this.ctx, 0, request);
    return this.response;
  }

  /** Makes the next block. This node must be the only validator. */
  async mine(...transactions: readonly TypedTransaction[]): Promise<void> {
    for (const transaction of transactions) await this.client.pool.add(transaction);
    await this.nextHead(() => this.engine.onTimer(this.ctx, "propose"));
  }

  /** Hands this node the blocks that another node has after its own head. */
  async follow(other: SteppedNode): Promise<void> {
    await this.settled();
    while (this.height < other.height) {
      const block = (await storedBlock(other.store, this.height + 1))!;
      await this.nextHead(() => this.engine.onMessage(this.ctx, "peer", { type: "block", block }));
    }
  }

  async close(): Promise<void> {
    await this.sync.close();
    await this.adapter.close();
  }

  private async nextHead(cause: () => void): Promise<void> {
    await this.settled();
    const next = this.height + 1;
    this.ask({ type: "clock", unixMs: (genesis.timestamp + next) * 1000 });
    const adopted = new Promise((resolve) => this.client.chain.onHead(resolve));
    cause();
    await within(`block ${next} is the head`, adopted);
    await this.settled();
  }

  /** Waits until the node takes part in the chain, and has handled all of its engine's outputs. */
  private async settled(): Promise<void> {
    await until("the node is ready", () => this.sync.isReady);
    await this.adapter.atHead(() => {});
  }

  private receive(from: SteppedNode, message: DownloadMessage): void {
    if (!this.known.includes(from)) this.known.push(from);
    this.asked = message.type;
    this.sync.downloads.onMessage(String(this.known.indexOf(from)), message);
  }

  private context(): Context<EngineVocabulary> {
    const ignore = (): void => {};
    const reply = (_id: unknown, response: EngineResponse): void => void (this.response = response);
    const output = (value: EngineVocabulary["Output"]): void => {
      if (value.type === "head") this.sync.onHead(value.head);
      this.adapter.onOutput(value);
    };
    const answers = { reply, replyEagerly: reply, output, outputEagerly: output };
    const timers = { setTimer: ignore, cancelTimer: ignore };
    const others = { send: ignore, sendEagerly: ignore, checkpoint: ignore, note: ignore };
    return { self: "n", now: 0, persist: () => 0, choose: () => 0, ...answers, ...timers, ...others };
  }
}

export function keyOf(name: string): Uint8Array {
  return derivedKey("test", name);
}
