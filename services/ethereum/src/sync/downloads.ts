/**
 * The requests with which a new node downloads blocks and trie nodes from another node, and the answers to them. They
 * travel over the links that the nodes already have. Nothing here trusts an answer: the callers verify every byte.
 */

import { blockCodec } from "@quorate/blockchain";
import {
  bytes,
  type Codec,
  type Context,
  demand,
  encode,
  list,
  type NodeId,
  type Process,
  type RequestId,
  text,
  uint,
  union,
  type VocabularyOf,
} from "@quorate/kernel";

import type { OpenExecution } from "../consensus/consensus-link.ts";
import { storedBlocks } from "../consensus/engine-blocks.ts";

/** What a node can ask for: the canonical blocks from a height on, or trie nodes and contract code by their keys. */
export type Wanted =
  | { readonly type: "blocks"; readonly from: number }
  | { readonly type: "nodes"; readonly keys: readonly string[] };

export type DownloadMessage =
  | (Wanted & { readonly id: number })
  /** The encoded blocks or nodes, in the order of the request. The list ends before the first that is missing. */
  | { readonly type: "items"; readonly id: number; readonly items: readonly Uint8Array[] }
  /** The asked node has no chain to offer yet, because it is starting or is downloading the chain itself. */
  | { readonly type: "unready"; readonly id: number };

export const downloadCodec: Codec<DownloadMessage> = union<DownloadMessage>({
  blocks: [1, { id: uint, from: uint }],
  nodes: [2, { id: uint, keys: list(text) }],
  items: [3, { id: uint, items: list(bytes) }],
  unready: [4, { id: uint }],
});

/** An answer has at most this many items, and ends early only if it has exceeded {@link ANSWER_BYTES}. */
export const ANSWER_ITEMS = 256;
const ANSWER_BYTES = 1 << 20;
/**
 * The timeout for each attempt of a request, which is repeated because messages can be lost. After the last timeout, we
 * give up on the node. The timeouts grow, so that a slow link is not filled with repeated answers.
 */
const WAITS_MS = [500, 2000, 8000];

/** Thrown when a node does not answer, or answers with something that is incomplete or false. */
export class SourceFailure extends Error {}

/** Whether an answer is as long as an answer can be. A shorter one shows that its sender has nothing more. */
export function isFull(items: readonly Uint8Array[]): boolean {
  return items.length >= ANSWER_ITEMS || items.reduce((sum, each) => sum + each.length, 0) > ANSWER_BYTES;
}

export interface DownloadOptions {
  readonly send: (to: NodeId, message: DownloadMessage) => void;
  /** Returns this node's chain, or undefined while it has none to offer. */
  readonly offered: () => OpenExecution | undefined;
  readonly onError: (error: unknown) => void;
}

type Answer = Exclude<DownloadMessage, Wanted>;

export class Downloads {
  private readonly options: DownloadOptions;
  /** The nodes whose request is being read from disk. Each gets one answer at a time, which bounds the memory. */
  private readonly serving = new Set<NodeId>();
  /**
   * The id of this node's latest request. It starts at the current time, so that a late answer to a request from before
   * a restart cannot match.
   */
  private id = Date.now();
  private awaited: { readonly source: NodeId; readonly end: (answer?: Answer) => void } | undefined;
  private isClosed = false;

  constructor(options: DownloadOptions) {
    this.options = options;
  }

  /**
   * Sends a request and waits for its answer. Only one request may be open at a time.
   * @throws SourceFailure
   */
  async ask(source: NodeId, wanted: Wanted): Promise<readonly Uint8Array[]> {
    const id = ++this.id;
    for (const waitMs of WAITS_MS) {
      if (this.isClosed) break;
      const answer = await new Promise<Answer | undefined>((end) => {
        const timer = setTimeout(() => end(undefined), waitMs);
        this.awaited = { source, end: (given) => (clearTimeout(timer), end(given)) };
        this.options.send(source, { ...wanted, id });
      });
      if (answer?.type === "items") return answer.items;
      if (answer !== undefined) throw new SourceFailure("it has no chain to offer yet");
    }
    throw new SourceFailure("it does not answer");
  }

  onMessage(from: NodeId, message: DownloadMessage): void {
    if (message.type === "items" || message.type === "unready") {
      if (message.id === this.id && from === this.awaited?.source) this.awaited.end(message);
      return;
    }
    const { send, offered, onError } = this.options;
    const { id } = message;
    const execution = offered();
    if (execution === undefined) return send(from, { type: "unready", id });
    if (this.serving.has(from)) return;
    this.serving.add(from);
    read(execution, message)
      .finally(() => this.serving.delete(from))
      .then((items) => send(from, { type: "items", id, items }))
      .catch(onError);
  }

  close(): void {
    this.isClosed = true;
    this.awaited?.end();
  }
}

async function read({ client, store }: OpenExecution, wanted: Wanted): Promise<readonly Uint8Array[]> {
  if (wanted.type === "blocks") {
    const limits = { from: wanted.from, count: ANSWER_ITEMS, bytes: ANSWER_BYTES };
    return (await storedBlocks(store, limits)).map((block) => encode(blockCodec, block));
  }
  const items: Uint8Array[] = [];
  for (const key of wanted.keys) {
    const value = isFull(items) ? undefined : await client.nodes.peek(key);
    if (value === undefined) break;
    items.push(value);
  }
  return items;
}

interface Addressed {
  readonly node: NodeId;
  readonly message: DownloadMessage;
}

export type RelayVocabulary = VocabularyOf<{
  Message: DownloadMessage;
  Request: Addressed;
  Response: "done";
  Output: Addressed;
}>;

/**
 * Carries download messages to and from the other members. It is a separate process, because only processes that the
 * node hosts can use the links between members.
 */
export class Relay implements Process<RelayVocabulary> {
  onStart(): void {}

  onRequest(ctx: Context<RelayVocabulary>, id: RequestId, { node, message }: Addressed): void {
    ctx.send(node, message);
    ctx.reply(id, "done");
  }

  onMessage(ctx: Context<RelayVocabulary>, node: NodeId, message: DownloadMessage): void {
    demand(message.type !== "nodes" || message.keys.length <= ANSWER_ITEMS, "too many keys");
    ctx.output({ node, message });
  }
}
