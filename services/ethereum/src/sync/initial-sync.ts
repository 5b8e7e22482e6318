/**
 * Downloads the chain and a recent state for a new node, and afterwards compares that chain with the sources that have
 * not confirmed it yet. `ChainDownload` takes the decisions. This class connects it to the network and the store.
 */

import { setTimeout as pause } from "node:timers/promises";

import {
  type Block,
  blockCodec,
  type ChainCheckpoint,
  ChainDownload,
  CHAIN_DEFAULTS,
  type Conflict,
  type DownloadAnswer,
  type DownloadConfig,
  type DownloadStep,
  MESSAGE_LIMITS,
  type Steps,
} from "@quorate/blockchain";
import type { ServiceNode } from "@quorate/host";
import { decode, encode, list, MalformedInput, type NodeId, option, strict, struct, text, uint } from "@quorate/kernel";

import { numberOf } from "../chain/executed-block.ts";
import type { OpenExecution } from "../consensus/consensus-adapter.ts";
import { storedBlock, storedBlocks, storedCheckpoint } from "../consensus/engine-blocks.ts";
import { crypto } from "../consensus/identity.ts";
import type { TrustedBlock } from "../settings.ts";
import { ANSWER_BYTES, ANSWER_ITEMS, type Downloads, SourceFailure } from "./downloads.ts";
import { GUARD_PREFIX } from "./signing-guard.ts";
import { payloadFault, storeSkipped, syncState } from "./state-sync.ts";

export interface InitialSyncOptions extends Pick<DownloadConfig, "rules" | "genesis" | "finalityDepth" | "depth"> {
  readonly node: Pick<ServiceNode, "warnings" | "clock">;
  readonly execution: OpenExecution;
  readonly downloads: Downloads;
  readonly trusted: TrustedBlock | undefined;
  readonly sources: () => readonly NodeId[];
  readonly signal: AbortSignal;
  /** Called when {@link InitialSync.conflict} may have changed. */
  readonly onChange: () => void;
}

/** What the sources have said about a downloaded chain. It is stored, because a restart must not hide a conflict. */
interface WitnessRecord {
  /**
   * The sources that have had the same head as this node. They are not asked again, so they cannot report another
   * history later.
   */
  readonly confirmed: readonly NodeId[];
  readonly conflict: Conflict | undefined;
}

const WITNESS_RECORD = struct<WitnessRecord>({
  confirmed: list(text),
  conflict: option(struct<Conflict>({ source: text, height: uint })),
});
/**
 * The key of the {@link WitnessRecord} in the store. Backups leave it out, because the operator who restores one
 * vouches for it.
 */
const KEY = `${GUARD_PREFIX}testimony`;
/** The blocks of one answer share the limits of one message. */
const BLOCKS = strict(list(blockCodec), { ...MESSAGE_LIMITS, items: 4 * MESSAGE_LIMITS.items });
/** The pause before the sources are asked again, during a download and after it. */
const RETRY_MS = 250;
const WITNESS_MS = 1000;
/** A source that needs longer than this for a batch of blocks lets the other sources go first. */
const SLOW_MS = 500;

type Request = Extract<DownloadStep, { readonly type: "blocks" | "headers" }>;

export class InitialSync {
  private readonly options: InitialSyncOptions;
  private readonly chain: ChainDownload;
  /** Undefined on a node that has never begun a download. */
  private witnessed: WitnessRecord | undefined;
  /** Whether an attempt has failed, so that the sources may be slow rather than hostile. */
  private waitsLong = false;
  /** The sources that were slow with a batch. Each gives way only once, because all links may be slow. */
  private readonly slow = new Map<NodeId, "must give way" | "has given way">();

  private constructor(options: InitialSyncOptions, stored: ChainCheckpoint | undefined, witnessed?: WitnessRecord) {
    const { rules, genesis, finalityDepth, depth, trusted } = options;
    const limits = { finalityDepth, depth, batchBlocks: ANSWER_ITEMS, batchBytes: ANSWER_BYTES };
    const trust = { trustedHeight: trusted?.height ?? 0, faultOf: (block: Block) => payloadFault(block, trusted) };
    const first = stored ?? { block: genesis, state: rules.initial(genesis) };
    this.options = options;
    this.chain = new ChainDownload({ crypto, rules, genesis, ...limits, ...trust }, first);
    this.witnessed = witnessed;
  }

  static async open(options: InitialSyncOptions): Promise<InitialSync> {
    const { store } = options.execution;
    const witnessed = await store.get(KEY);
    return new InitialSync(options, await storedCheckpoint(store), witnessed && decode(WITNESS_RECORD, witnessed));
  }

  /** The number of blocks that the download has verified. */
  get height(): number {
    return this.chain.height;
  }

  /** A proven second history that the trusted block does not rule out. */
  get conflict(): Conflict | undefined {
    const conflict = this.witnessed?.conflict;
    return conflict !== undefined && conflict.height > (this.options.trusted?.height ?? 0) ? conflict : undefined;
  }

  /**
   * Asks the sources until this node has a verified state, or the chain has proved too short to skip any block.
   * Resolves to the block of that state and the blocks after it, or to undefined after a conflict or when the node
   * stops.
   * @param isFounded - Whether the founders have agreed that the chain is new. Until then they ask each other in vain.
   */
  async download(
    isFounded: () => boolean,
  ): Promise<{ checkpoint: ChainCheckpoint; blocks: readonly Block[] } | undefined> {
    const { sources, signal, node } = this.options;
    if (this.witnessed === undefined) await this.record({});
    for (; !signal.aborted && this.conflict === undefined; await pause(RETRY_MS)) {
      if (isFounded() && this.chain.checkpoint.block.height === 0) {
        // A founder takes part from the first block on, so no source has to confirm its chain or can put it in doubt.
        // If other founders have signed some blocks already, the engine fetches them again.
        this.witnessed = undefined;
        await this.options.execution.store.write([[KEY, undefined]]);
        return { checkpoint: this.chain.checkpoint, blocks: [] };
      }
      const all = sources();
      const latestS = (node.clock.wallMs() + CHAIN_DEFAULTS.maxAheadMs) / 1000;
      const outcome = await this.run(this.chain.download(all, latestS), true);
      if (typeof outcome === "object") await this.record({ conflict: outcome });
      const { checkpoint, tail } = this.chain;
      if (outcome === "done" && (await this.downloadState(checkpoint.block.height, all))) {
        return { checkpoint, blocks: tail.splice(0).map(({ header }) => header) };
      }
      this.waitsLong = all.length > 0;
    }
    return undefined;
  }

  /** Compares a downloaded chain with each source until that has confirmed it. Resolves when the node stops. */
  async witness(): Promise<void> {
    const { sources, signal } = this.options;
    // Each source is asked on its own, so that a slow one cannot delay what the others have to say.
    const asked = new Map<NodeId, Promise<void>>();
    const failures: unknown[] = [];
    while (!signal.aborted && failures.length === 0 && this.witnessed !== undefined && this.conflict === undefined) {
      for (const source of sources()) {
        if (asked.has(source) || this.witnessed.confirmed.includes(source)) continue;
        const asking = this.askWitness(source).catch((error: unknown) => void failures.push(error));
        asked.set(
          source,
          asking.finally(() => asked.delete(source)),
        );
      }
      await pause(WITNESS_MS, undefined, { signal }).catch(() => {});
    }
    await Promise.all(asked.values());
    if (failures.length > 0) throw failures[0];
  }

  private async askWitness(source: NodeId): Promise<void> {
    const head = numberOf(this.options.execution.client.chain.head);
    const outcome = await this.run(this.chain.witness(source, head), false);
    if (outcome === "confirmed") await this.record({ confirmed: [...this.witnessed!.confirmed, source] });
    else if (outcome !== "again") await this.record({ conflict: outcome });
  }

  private async record(change: Partial<WitnessRecord>): Promise<void> {
    this.witnessed = { confirmed: [], conflict: undefined, ...this.witnessed, ...change };
    this.options.onChange();
    await this.options.execution.store.write([[KEY, encode(WITNESS_RECORD, this.witnessed)]]);
  }

  /** Takes the state after a block from one source after another. Returns whether it is complete. */
  private async downloadState(height: number, sources: readonly NodeId[]): Promise<boolean> {
    const { execution, downloads } = this.options;
    if (height === 0) return true;
    const block = (await storedBlock(execution.store, height))!;
    const tookMs = new Map(sources.map((source) => [source, 0]));
    while (tookMs.size > 0) {
      let source = "";
      try {
        await syncState(execution, block, async (keys) => {
          // Ask the source that was quickest last time, so that one cannot hold this node with slow answers.
          [source] = [...tookMs].reduce((best, each) => (each[1] < best[1] ? each : best));
          const startMs = performance.now();
          const values = await downloads.ask(source, { type: "nodes", keys }, this.waitsLong);
          if (typeof values !== "object") throw new SourceFailure(whyNoAnswer(values));
          tookMs.set(source, performance.now() - startMs);
          return values;
        });
        return true;
      } catch (error) {
        if (!(error instanceof SourceFailure)) throw error;
        this.warn(source || sources[0]!, error.message);
        if (!tookMs.delete(source)) break;
      }
    }
    return false;
  }

  /** @param isAwaited - Whether the node waits for the result, so that a silent source deserves a warning. */
  private async run<T>(steps: Steps<T>, isAwaited: boolean): Promise<T> {
    const { execution } = this.options;
    let next = steps.next();
    while (next.done !== true) {
      const step = next.value;
      let answer: DownloadAnswer;
      if (step.type === "warn") this.warn(step.source, step.reason);
      else if (step.type === "store") await storeSkipped(execution, step.blocks);
      else if (step.type === "read") answer = await storedBlocks(execution.store, { ...step, bytes: ANSWER_BYTES });
      else answer = await this.ask(step, isAwaited);
      next = steps.next(answer);
    }
    return next.value;
  }

  private async ask({ source, ...wanted }: Request, isAwaited: boolean): Promise<DownloadAnswer> {
    const isBlocks = wanted.type === "blocks";
    if (isBlocks && this.slow.get(source) === "must give way") {
      this.slow.set(source, "has given way");
      return undefined;
    }
    const startMs = performance.now();
    // Headers are small, so even a slow link needs no longer timeout for them.
    const items = await this.options.downloads.ask(source, wanted, this.waitsLong && isBlocks);
    if (typeof items !== "object") {
      if (isAwaited) this.warn(source, whyNoAnswer(items));
      return items;
    }
    const isSlow = isBlocks && performance.now() - startMs > SLOW_MS;
    if (isSlow && !this.slow.has(source)) this.slow.set(source, "must give way");
    try {
      return decode(BLOCKS, Buffer.concat([encode(uint, items.length), ...items]));
    } catch (error) {
      if (!(error instanceof MalformedInput)) throw error;
      this.warn(source, `its blocks are malformed: ${error.message}`);
      return undefined;
    }
  }

  private warn(source: NodeId, reason: string): void {
    const { node, signal } = this.options;
    if (!signal.aborted) node.warnings.warn(source, `cannot download its chain: ${reason}`);
  }
}

function whyNoAnswer(answer: "unready" | undefined): string {
  return answer === undefined ? "it does not answer" : "it has no chain to offer yet";
}
