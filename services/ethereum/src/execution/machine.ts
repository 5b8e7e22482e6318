/**
 * An Ethereum virtual machine that can run on the state after any block.
 *
 * - It runs one piece of work at a time. Changes last only if the work computes a new state root.
 * - A long execution yields to the event loop, and can be given a time limit. Progress is counted at jump destinations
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
import type { Hex } from "./transactions.ts";
import { WorldState } from "./world-state.ts";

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
  /** The rules for this piece of work, if they may differ from the machine's. */
  readonly rules?: Common;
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
/** If execution has not yielded to the event loop for this long, it yields when the clock is next read. */
const SLICE_MS = 10;
/** The clock is read at each contract call, and whenever a call has used this much more gas. */
const CLOCK_GAS = 20_000;
/**
 * One contract call counts as this many units of work, because it costs about as much as this many iterations of an
 * empty loop.
 */
const CALL_UNITS = 50;

interface Running {
  readonly vm: VM;
  readonly precompiles: Precompiles;
}

export class Machine {
  private readonly options: MachineOptions;
  private readonly turns = new OneAtATime();
  private running: Running | undefined;
  private head: Hex = "0x";
  private units = 0;
  /** The gas that the running call had left when the clock was last read. */
  private gasAtClock = 0;
  private work = new Stopwatch();
  private isLate = false;
  /** The time limit of the current run, which {@link within} can lower for a while. */
  private limitMs: number;
  private signal: AbortSignal | undefined;

  constructor(options: MachineOptions) {
    this.options = options;
    this.limitMs = options.limitMs ?? Infinity;
  }

  /**
   * Runs `work` on the state of `base`. To keep its changes, `work` asks the state manager for the new state root, which
   * stores them as trie nodes. Any other changes are discarded.
   * @param signal - Aborts the work with its reason, at the next loop pass or call.
   */
  run<T>(base: Base, work: (vm: VM) => Promise<T>, signal?: AbortSignal): Promise<T> {
    return this.turns.run(async () => {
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
    const { limitMs } = this;
    this.limitMs = Math.min(limitMs, this.work.spentMs + this.work.sliceMs + ms);
    try {
      return await work();
    } finally {
      this.limitMs = limitMs;
      this.isLate = false;
    }
  }

  private async prepare({ hash, stateRoot, rules = this.options.rules }: Base): Promise<VM> {
    if (this.running?.vm.common !== rules) this.running = undefined;
    const { vm, precompiles } = (this.running ??= await this.create(rules));
    await vm.stateManager.setStateRoot(stateRoot);
    precompiles.restore();
    this.head = hash;
    this.work = new Stopwatch();
    this.isLate = false;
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
      stateManager: new WorldState(nodes),
      blockchain: this.blockchain(),
      evmOpts: { customOpcodes },
    });
    vm.evm.events?.on("beforeMessage", (_message, resolve) => {
      // Yield now if too much time has passed. Precompiled contracts can run for long without adding to the count of
      // work done.
      const units = this.work.sliceMs > SLICE_MS ? UNITS : CALL_UNITS;
      void Promise.resolve(this.count(units)).then(resolve);
    });
    if (this.options.onMessage !== undefined) vm.evm.events?.on("beforeMessage", this.options.onMessage);
    const leftMs = (): number => this.limitMs - this.work.spentMs - this.work.sliceMs;
    speedUpCurves(vm);
    interruptPrecompiles(vm, leftMs, () => new ExecutionTimeout("execution aborted"));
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

  /** One pass of a loop can take any time, so the count of passes alone would not enforce the time limit. */
  private onProgress(gasLeft: number): Promise<void> | undefined {
    if (Math.abs(gasLeft - this.gasAtClock) < CLOCK_GAS) return this.count(1);
    this.gasAtClock = gasLeft;
    return this.count(this.work.sliceMs > SLICE_MS ? UNITS : 1);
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
    const { pause = otherEvents } = this.options;
    this.work.stop();
    await pause();
    this.work.start();
    this.isLate = this.work.spentMs > this.limitMs;
  }
}

/**
 * Measures the CPU time of an execution, so that calls do not time out just because the machine is busy. The CPU time
 * is measured for the whole process, so other threads, such as a miner, can inflate it. Each measurement is therefore
 * capped at the elapsed wall-clock time. The time until the first pause is counted by the wall clock alone, because
 * most calls never pause, and reading the CPU time takes a system call.
 */
class Stopwatch {
  spentMs = 0;
  private sinceMs = performance.now();
  private usage: NodeJS.CpuUsage | undefined;

  /** The wall-clock time since the last pause. */
  get sliceMs(): number {
    return performance.now() - this.sinceMs;
  }

  start(): void {
    this.sinceMs = performance.now();
    this.usage = process.cpuUsage();
  }

  stop(): void {
    const used = this.usage && process.cpuUsage(this.usage);
    const cpuMs = used === undefined ? Infinity : (used.user + used.system) / 1000;
    this.spentMs += Math.min(this.sliceMs, cpuMs);
  }
}
