/**
 * An Ethereum virtual machine that can run on the state after any block.
 *
 * - It runs one piece of work at a time, inside a checkpoint that is committed or reverted as a whole.
 * - A long execution yields to the event loop, and can be given a time limit. Progress is counted at jump destinations
 *   and calls, because every loop passes through one of them.
 * - After an error the library's caches may be inconsistent, so the underlying VM is replaced.
 */

import { setImmediate as otherEvents } from "node:timers/promises";

import type { Common } from "@ethereumjs/common";
import type { Message } from "@ethereumjs/evm";
import { MerklePatriciaTrie } from "@ethereumjs/mpt";
import { Caches, MerkleStateManager } from "@ethereumjs/statemanager";
import { hexToBytes, ValueEncoding } from "@ethereumjs/util";
import { createVM, type VM } from "@ethereumjs/vm";
import { OneAtATime } from "@quorate/kernel";

import type { TrieNodes } from "../storage/trie-nodes.ts";
import { instructionRuns } from "./instruction-runs.ts";
import { interruptPrecompiles } from "./interruption.ts";
import { Precompiles } from "./overrides.ts";
import type { Hex } from "./transactions.ts";

export interface MachineOptions {
  readonly rules: Common;
  readonly nodes: TrieNodes;
  /** Returns the hash of a block's ancestor at the given height. A block counts as its own ancestor. */
  readonly ancestorOf: (descendant: Hex, number: number) => Promise<Hex | undefined>;
  /**
   * Time limit for one call of `run`, not counting the time for which it is paused. It also interrupts precompiled
   * contracts. Default: unlimited.
   */
  readonly limitMs?: number;
  /**
   * Resolves when a paused execution may continue. By default, that is after the event loop has handled other events.
   */
  readonly pause?: () => Promise<unknown>;
  /** Called before each transaction and each call of a contract. */
  readonly onMessage?: ((message: Message) => void) | undefined;
}

/** The starting point for a piece of work: a state root, and the hash of the latest block that BLOCKHASH can return. */
export interface Base {
  readonly hash: Hex;
  readonly stateRoot: Uint8Array;
}

/** Thrown when an execution exceeds its time limit. */
export class ExecutionTimeout extends Error {
  override readonly name = "ExecutionTimeout";
}

/**
 * Execution yields to the event loop after this many units of work, or about 5 ms. One unit is one iteration of a loop
 * in the contract.
 */
const UNITS = 20_000;
/** If execution has not yielded to the event loop for this long, it yields at the next contract call. */
const SLICE_MS = 10;
/**
 * One contract call counts as this many units of work, because it costs about as much as this many iterations of an
 * empty loop.
 */
const CALL_UNITS = 50;
/**
 * The library's state caches are cleared between blocks once they have had this many writes. We limit their size this
 * way because the library's own size limit evicts entries in the middle of a block, which loses changes.
 */
const CACHE_WRITES = 100_000;

interface Running {
  readonly vm: VM;
  readonly state: MerkleStateManager;
  readonly caches: Caches;
  readonly precompiles: Precompiles;
  root: Uint8Array | undefined;
}

export class Machine {
  private readonly options: MachineOptions;
  private readonly turns = new OneAtATime();
  private running: Running | undefined;
  private head: Hex = "0x";
  private units = 0;
  private work = new Stopwatch();
  private isLate = false;
  private signal: AbortSignal | undefined;

  constructor(options: MachineOptions) {
    this.options = options;
  }

  /**
   * Runs `work` on the state of `base`.
   * @param keep - If true, the changes are committed to the trie, and `work` must have computed the new root. If false,
   *   they are reverted. If reverted work has computed a root, the machine must not be used again, because the caches
   *   of EthereumJS 10.1.3 keep the reverted values (findings/ethereumjs-reverted-write-still-read.sh).
   * @param signal - Aborts the work with its reason, at the next loop pass or call.
   */
  run<T>(
    base: Base,
    keep: boolean,
    work: (vm: VM) => Promise<T>,
    signal?: AbortSignal,
  ): Promise<T> {
    return this.turns.run(async () => {
      signal?.throwIfAborted();
      this.signal = signal;
      try {
        const running = await this.prepare(base);
        await running.state.checkpoint();
        const result = await work(running.vm);
        if (keep) {
          await running.state.commit();
          running.root = await running.state.getStateRoot();
        } else {
          await running.state.revert();
        }
        return result;
      } catch (error) {
        this.running = undefined;
        throw error;
      }
    });
  }

  private async prepare({ hash, stateRoot }: Base): Promise<Running> {
    const running = (this.running ??= await this.create());
    const { state, caches, root } = running;
    const isFull = writesTo(caches, false) > CACHE_WRITES;
    if (root === undefined || isFull || Buffer.compare(root, stateRoot) !== 0) {
      writesTo(caches, true);
      await state.setStateRoot(stateRoot);
      running.root = stateRoot;
    }
    running.precompiles.restore();
    this.head = hash;
    this.work = new Stopwatch();
    this.isLate = false;
    return running;
  }

  private async create(): Promise<Running> {
    const { rules: common, nodes } = this.options;
    const trie = new MerklePatriciaTrie({
      db: nodes,
      common,
      useKeyHashing: true,
      valueEncoding: ValueEncoding.Bytes,
    });
    const caches = new Caches();
    const state = new MerkleStateManager({ common, trie, caches });
    const customOpcodes = instructionRuns({
      rules: common,
      isTraced: (): boolean => vm.evm.events!.listenerCount("step") > 0,
      onDestination: () => this.count(1),
    });
    const vm = await createVM({
      common,
      stateManager: state,
      blockchain: this.blockchain(),
      evmOpts: { customOpcodes },
    });
    vm.evm.events?.on("beforeMessage", (_message, resolve) => {
      // Yield now if too much time has passed. Precompiled contracts can run for long without adding to the count of
      // work done.
      const units = this.work.sliceMs > SLICE_MS ? UNITS : CALL_UNITS;
      void Promise.resolve(this.count(units)).then(resolve);
    });
    if (this.options.onMessage !== undefined)
      vm.evm.events?.on("beforeMessage", this.options.onMessage);
    const { limitMs = Infinity } = this.options;
    const leftMs = (): number => limitMs - this.work.spentMs - this.work.sliceMs;
    interruptPrecompiles(vm, leftMs, () => new ExecutionTimeout("execution aborted"));
    return { vm, state, caches, precompiles: new Precompiles(vm), root: undefined };
  }

  /** Returns the minimal blockchain object that the EVM needs for BLOCKHASH. */
  private blockchain() {
    const getBlock = async (number: number): Promise<{ hash: () => Uint8Array }> => {
      const hash = await this.options.ancestorOf(this.head, number);
      return { hash: () => (hash === undefined ? new Uint8Array(32) : hexToBytes(hash)) };
    };
    const blockchain = {
      getBlock,
      putBlock: () => Promise.resolve(),
      shallowCopy: () => blockchain,
    };
    return blockchain;
  }

  /**
   * Counts units of work, and pauses when enough have been done. It throws synchronously instead of rejecting, because
   * the library's event handling does not deal with rejections.
   * @throws ExecutionTimeout, or the abort signal's reason.
   */
  private count(units: number): Promise<void> | undefined {
    if (this.isLate) throw new ExecutionTimeout("execution aborted");
    this.signal?.throwIfAborted();
    this.units += units;
    if (this.units < UNITS) return undefined;
    this.units = 0;
    return this.pause();
  }

  private async pause(): Promise<void> {
    const { pause = otherEvents, limitMs = Infinity } = this.options;
    this.work.stop();
    await pause();
    this.work.start();
    this.isLate = this.work.spentMs > limitMs;
  }
}

/**
 * Measures the CPU time of an execution, so that calls do not time out just because the machine is busy. The CPU time
 * is measured for the whole process, so other threads, such as a miner, can inflate it. Each measurement is therefore
 * capped at the elapsed wall-clock time.
 */
class Stopwatch {
  spentMs = 0;
  private sinceMs = performance.now();
  private usage = process.cpuUsage();

  /** The wall-clock time since the last pause. */
  get sliceMs(): number {
    return performance.now() - this.sinceMs;
  }

  start(): void {
    this.sinceMs = performance.now();
    this.usage = process.cpuUsage();
  }

  stop(): void {
    const { user, system } = process.cpuUsage(this.usage);
    this.spentMs += Math.min(performance.now() - this.sinceMs, (user + system) / 1000);
  }
}

/** Returns the number of cache writes since the last call with `reset` set. */
function writesTo({ account, storage }: Caches, reset: boolean): number {
  return (account?.stats(reset).writes ?? 0) + (storage?.stats(reset).writes ?? 0);
}
