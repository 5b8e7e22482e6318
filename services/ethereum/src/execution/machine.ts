/**
 * An Ethereum virtual machine that can run on the state after any block.
 *
 * - It runs one piece of work at a time. Changes last only if the work computes a new state root.
 * - A long execution yields to the event loop, and can be given a time limit. The clock is checked at jump destinations
 *   and calls, because every loop passes through one of them, and after each instruction that may be slow.
 * - After an error the library may have stopped halfway, so the underlying VM is replaced.
 */

import { setImmediate as otherEvents } from "node:timers/promises";

import type { Common } from "@ethereumjs/common";
import type { Message } from "@ethereumjs/evm";
import { hexToBytes } from "@ethereumjs/util";
import { createVM, type VM } from "@ethereumjs/vm";
import { OneAtATime } from "@quorate/kernel";

import type { TrieNodes } from "../storage/trie-nodes.ts";
import { speedUpCurves } from "./curves.ts";
import { instructionRuns } from "./instruction-runs.ts";
import { interruptPrecompiles } from "./interruption.ts";
import { Precompiles } from "./overrides.ts";
import { Stopwatch } from "./stopwatch.ts";
import type { Hex } from "./transactions.ts";
import { WorldState } from "./world-state.ts";

export interface MachineOptions {
  readonly rules: Common;
  readonly nodes: TrieNodes;
  /** Returns the hash of a block's ancestor at the given height. A block counts as its own ancestor. */
  readonly ancestorOf: (descendant: Hex, number: number) => Promise<Hex | undefined>;
  /**
   * The most processor time for one call of `run`. The limit also interrupts precompiled contracts. Default: unlimited.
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
  /** The rules for this piece of work, if they may differ from the machine's. */
  readonly rules?: Common;
}

/** If execution has not yielded to the event loop for this long, it yields when the clock is next read. */
const SLICE_MS = 10;
/** The clock is read at each contract call, and whenever a call has used this much more gas. */
const CLOCK_GAS = 20_000;

interface Running {
  readonly vm: VM;
  readonly precompiles: Precompiles;
}

export class Machine {
  private readonly options: MachineOptions;
  private readonly queue = new OneAtATime();
  private running: Running | undefined;
  private head: Hex = "0x";
  /** The gas that the running call had left when the clock was last read. */
  private gasAtClock = 0;
  /** When the execution last got the thread back from the event loop, by `performance.now()`. */
  private resumedMs = 0;
  private readonly stopwatch = new Stopwatch();
  private signal: AbortSignal | undefined;

  constructor(options: MachineOptions) {
    this.options = options;
  }

  /**
   * Runs `work` on the state of `base`. To keep its changes, `work` asks the state manager for the new state root,
   * which stores them as trie nodes. Any other changes are discarded.
   * @param signal - Aborts the work with its reason, when the clock is next read.
   */
  run<T>(base: Base, work: (vm: VM) => Promise<T>, signal?: AbortSignal): Promise<T> {
    return this.queue.run(async () => {
      signal?.throwIfAborted();
      this.signal = signal;
      try {
        return await work(await this.prepare(base));
      } catch (error) {
        this.running = undefined;
        throw error;
      }
    });
  }

  /**
   * Gives a part of the current run a time limit of its own.
   * @throws ExecutionTimeout if `work` needs more processor time than `ms`.
   */
  async within<T>(ms: number, work: () => Promise<T>): Promise<T> {
    const { stopwatch } = this;
    const { limitMs } = stopwatch;
    stopwatch.limitMs = Math.min(limitMs, stopwatch.read() + ms);
    try {
      return await work();
    } finally {
      stopwatch.limitMs = limitMs;
    }
  }

  private async prepare({ hash, stateRoot, rules = this.options.rules }: Base): Promise<VM> {
    if (this.running?.vm.common !== rules) this.running = undefined;
    const { vm, precompiles } = (this.running ??= await this.create(rules));
    await vm.stateManager.setStateRoot(stateRoot);
    precompiles.restore();
    this.head = hash;
    this.resumedMs = performance.now();
    this.stopwatch.limitMs = this.options.limitMs ?? Infinity;
    this.stopwatch.set(0);
    return vm;
  }

  private async create(common: Common): Promise<Running> {
    const { nodes } = this.options;
    const customOpcodes = instructionRuns({
      rules: common,
      isTraced: (): boolean => vm.evm.events!.listenerCount("step") > 0,
      onProgress: (gasLeft) => this.onProgress(Number(gasLeft)),
    });
    const vm = await createVM({
      common,
      // While the execution waits for the disk, the thread serves other clients, whose work must not count against it.
      stateManager: new WorldState(nodes, (read) => this.stopwatch.without(read)),
      blockchain: this.blockchain(),
      evmOpts: { customOpcodes },
    });
    vm.evm.events?.on("beforeMessage", (_message, resolve) => void Promise.resolve(this.checkClock()).then(resolve));
    if (this.options.onMessage !== undefined) vm.evm.events?.on("beforeMessage", this.options.onMessage);
    speedUpCurves(vm);
    interruptPrecompiles(vm, this.stopwatch);
    return { vm, precompiles: new Precompiles(vm) };
  }

  /** Returns the minimal blockchain object that the EVM needs for BLOCKHASH. */
  private blockchain() {
    const getBlock = async (number: number): Promise<{ hash: () => Uint8Array }> => {
      const hash = await this.options.ancestorOf(this.head, number);
      return { hash: () => (hash === undefined ? new Uint8Array(32) : hexToBytes(hash)) };
    };
    const blockchain = { getBlock, putBlock: () => Promise.resolve(), shallowCopy: () => blockchain };
    return blockchain;
  }

  private onProgress(gasLeft: number): Promise<void> | undefined {
    if (Math.abs(gasLeft - this.gasAtClock) < CLOCK_GAS) return undefined;
    this.gasAtClock = gasLeft;
    return this.checkClock();
  }

  /**
   * Pauses the execution if it has had the thread for a whole slice. This method throws synchronously instead of
   * rejecting, because the library's event handling does not deal with rejections.
   * @throws ExecutionTimeout, or the abort signal's reason.
   */
  private checkClock(): Promise<void> | undefined {
    this.signal?.throwIfAborted();
    if (performance.now() - this.resumedMs < SLICE_MS) return undefined;
    this.stopwatch.throwIfLate();
    const { pause = otherEvents } = this.options;
    return this.stopwatch.without(pause()).then(() => void (this.resumedMs = performance.now()));
  }
}
