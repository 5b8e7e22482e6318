/**
 * The requests with which a new node downloads blocks and trie nodes from another node, and the answers to them. They
 * travel over the links that the nodes already have. Nothing here trusts an answer: the callers verify every byte.
 */

import { setTimeout as pause } from "node:timers/promises";

import { RateLimiter, blockCodec, UNKNOWN_NODES, withoutPayload } from "@quorate/blockchain";
import {
  BoundedMap,
  bytes,
  type Codec,
  encode,
  list,
  type NodeId,
  OneAtATime,
  strict,
  text,
  uint,
  uintBelow,
  union,
} from "@quorate/kernel";

import type { OpenExecution } from "../consensus/consensus-adapter.ts";
import { storedBlock } from "../consensus/engine-blocks.ts";

/**
 * What a node can ask for: the canonical blocks from a height on, the same without their payloads, or trie nodes and
 * contract code by their keys.
 */
export type Wanted =
  | { readonly type: "blocks"; readonly from: number; readonly count: number }
  | { readonly type: "headers"; readonly from: number; readonly count: number }
  | { readonly type: "nodes"; readonly keys: readonly string[] };

export type DownloadMessage =
  | (Wanted & { readonly id: number })
  /** The encoded blocks or nodes, in the order of the request. The list ends before the first that is missing. */
  | { readonly type: "items"; readonly id: number; readonly items: readonly Uint8Array[] }
  /** The asked node has no chain to offer yet, because it is starting or is downloading the chain itself. */
  | { readonly type: "unready"; readonly id: number };

/** An answer has at most this many items, and ends early only if it has exceeded {@link ANSWER_BYTES}. */
export const ANSWER_ITEMS = 256;
export const ANSWER_BYTES: number = 1 << 20;

const RANGE = { id: uint, from: uintBelow(2 ** 48), count: uintBelow(ANSWER_ITEMS + 1) };
const MESSAGE = union<DownloadMessage>({
  blocks: [1, RANGE],
  nodes: [2, { id: uint, keys: list(text) }],
  items: [3, { id: uint, items: list(bytes) }],
  unready: [4, { id: uint }],
  headers: [5, RANGE],
});
/** The longest text is the key of contract code: a prefix and a hash in hex digits. */
export const downloadCodec: Codec<DownloadMessage> = strict(MESSAGE, { items: ANSWER_ITEMS, textBytes: 66 });

/**
 * The timeout for each attempt of a request, which is repeated because messages can be lost. After the last timeout, we
 * give up on the node. The timeouts grow, so that a slow link is not filled with repeated answers.
 */
const WAITS_MS = [500, 2000, 8000];
/** A request that has not been read after this time is dropped, because its sender has given up. */
const SERVE_MS = 10_000;
/**
 * An unknown node's request is dropped if reading its answer takes longer than this. That is enough for two of the
 * largest blocks.
 */
const READ_MS = 3000;
const ADDRESSES_MAX = 1024;
/** How many bytes one node may have read from the disk in a second. Each item counts as `ITEM_BYTES` more. */
const READ_PER_SECOND = 8 << 20;
const ITEM_BYTES = 512;

/** Thrown when a node does not answer, or answers with a state that is incomplete or false. */
export class SourceFailure extends Error {}

/** Whether an answer is as long as an answer can be. A shorter one shows that its sender has nothing more. */
export function isFull(items: readonly Uint8Array[]): boolean {
  return items.length >= ANSWER_ITEMS || items.reduce((sum, each) => sum + each.length, 0) > ANSWER_BYTES;
}

export interface DownloadOptions {
  /** Returns an unknown node's IP address, because it could make up any name. Returns undefined for other nodes. */
  readonly originOf: (node: NodeId) => string | undefined;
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
  private readonly limiter = new RateLimiter(READ_PER_SECOND);
  /** Unknown nodes share one rate limit. Their IP addresses take turns, and each has its own queue of requests. */
  private readonly unknownNodes = new OneAtATime();
  private readonly queues = new BoundedMap<string, OneAtATime>(ADDRESSES_MAX);
  /**
   * The id of this node's latest request. It starts at the current time, so that a late answer to a request from before
   * a restart cannot match.
   */
  private id = Date.now();
  /** The requests that wait for their answer, by id. */
  private readonly awaited = new Map<number, { readonly source: NodeId; readonly end: (answer?: Answer) => void }>();
  private isClosed = false;

  constructor(options: DownloadOptions) {
    this.options = options;
  }

  /**
   * Sends a request and waits for its answer. Resolves to undefined if there is none.
   * @param waitsLong - Whether to wait long enough for a slow link. Otherwise a source that stalls costs little time.
   */
  async ask(
    source: NodeId,
    wanted: Wanted,
    waitsLong: boolean,
  ): Promise<readonly Uint8Array[] | "unready" | undefined> {
    const id = ++this.id;
    for (const waitMs of waitsLong ? WAITS_MS : WAITS_MS.slice(0, -1)) {
      if (this.isClosed) break;
      const answer = await new Promise<Answer | undefined>((end) => {
        const timer = setTimeout(() => end(undefined), waitMs);
        this.awaited.set(id, { source, end: (given) => (clearTimeout(timer), end(given)) });
        this.options.send(source, { ...wanted, id });
      });
      this.awaited.delete(id);
      if (answer !== undefined) return answer.type === "items" ? answer.items : "unready";
    }
    return undefined;
  }

  onMessage(from: NodeId, message: DownloadMessage): void {
    const { id } = message;
    if (message.type === "items" || message.type === "unready") {
      const awaited = this.awaited.get(id);
      if (from === awaited?.source) awaited.end(message);
      return;
    }
    const { send, offered, onError } = this.options;
    const execution = offered();
    if (execution === undefined) return send(from, { type: "unready", id });
    if (this.serving.has(from)) return;
    this.serving.add(from);
    this.serve(from, execution, message)
      .finally(() => this.serving.delete(from))
      .then((items) => items && send(from, { type: "items", id, items }))
      .catch(onError);
  }

  close(): void {
    this.isClosed = true;
    for (const { end } of this.awaited.values()) end();
  }

  /** Reads an answer when its turn has come. Resolves to undefined if that takes too long. */
  private serve(to: NodeId, execution: OpenExecution, wanted: Wanted): Promise<readonly Uint8Array[] | undefined> {
    const origin = this.options.originOf(to);
    const endMs = performance.now() + SERVE_MS;
    if (origin === undefined) return this.read(to, execution, wanted, endMs);
    const queue = this.queues.get(origin) ?? new OneAtATime();
    this.queues.set(origin, queue);
    const turn = () => this.read(UNKNOWN_NODES, execution, wanted, Math.min(endMs, performance.now() + READ_MS));
    return queue.run(() => this.unknownNodes.run(turn));
  }

  private async read(
    limitKey: NodeId,
    { client, store }: OpenExecution,
    wanted: Wanted,
    endMs: number,
  ): Promise<readonly Uint8Array[] | undefined> {
    const items: Uint8Array[] = [];
    const count = wanted.type === "nodes" ? wanted.keys.length : wanted.count;
    for (let size = 0; items.length < count && size <= ANSWER_BYTES; size += items.at(-1)!.length) {
      // Wait before each item, because a short answer with headers can take many large blocks from the disk.
      const waitMs = this.limiter.waitMs(performance.now(), limitKey);
      if (performance.now() + waitMs > endMs) return undefined;
      if (waitMs > 0) await pause(waitMs, undefined, { ref: false });
      const at = items.length;
      const found = await (wanted.type === "nodes"
        ? client.nodes.peek(wanted.keys[at]!)
        : storedBlock(store, wanted.from + at));
      if (found === undefined) break;
      const { length } = found instanceof Uint8Array ? found : found.payload;
      this.limiter.spend(performance.now(), limitKey, ITEM_BYTES + length);
      if (found instanceof Uint8Array) items.push(found);
      else items.push(encode(blockCodec, wanted.type === "headers" ? withoutPayload(found) : found));
    }
    return items;
  }
}
