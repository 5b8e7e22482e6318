/**
 * An Ethereum virtual machine on the state after any block.
 *
 * - Work runs one at a time, inside a checkpoint that is kept or reverted as a whole.
 * - Long executions let other events of the process run, and can be given a time limit: a jump
 *   destination and a call, of which every loop contains one, count the work done.
 * - After an error the library's caches may be in an undefined state, so the machine is replaced.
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
  /** The hash of the ancestor at a height, `descendant` included. */
  readonly ancestorOf: (descendant: Hex, number: number) => Promise<Hex | undefined>;
  /** Maximum duration of one piece of work, without its pauses. It also ends precompiled contracts. Default: unlimited. */
  readonly limitMs?: number;
  /** Resolves when a long execution may continue. Default: after other events. */
  readonly pause?: () => Promise<unknown>;
  /** Called before each transaction and each call of a contract. */
  readonly onMessage?: ((message: Message) => void) | undefined;
}

/** Where work begins: a state, and the latest block that BLOCKHASH returns. */
export interface Base {
  readonly hash: Hex;
  readonly stateRoot: Uint8Array;
}

/** The execution of a call has taken too long. */
export class ExecutionTimeout extends Error {
  override readonly name = "ExecutionTimeout";
}

/** Between two pauses, a machine executes about this many loop passes, some 5 ms. */
const UNITS = 20_000;
/** A call after this time is followed by a pause. */
const SLICE_MS = 10;
/** A call costs about as much as this many passes of an empty loop. */
const CALL_UNITS = 50;
/**
 * Writes to the caches after which they are cleared, between two blocks. They have no limit of their
 * own: those that have one lose changes if a block exceeds it.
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
   *
   * @param keep - Whether the changes are written to the trie. `work` has computed its new root then.
   * Otherwise they are reverted. If such work computes a root, the machine must not be used again: the caches of
   * EthereumJS 10.1.3 keep the reverted values (findings/ethereumjs-reverted-write-still-read.sh).
   * @param signal - Ends the work with its reason, at the next loop pass or call.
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
      // Precompiled contracts may take long, and do not count units.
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

  /** For BLOCKHASH. */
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
   * Pauses after enough work.
   * @throws ExecutionTimeout or the reason of the signal, and never rejects: the events of the library do not handle that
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
 * Measures the processor time of work, so that a busy machine aborts no call. That of the process includes other threads, such
 * as a miner; the duration does not.
 */
class Stopwatch {
  spentMs = 0;
  private sinceMs = performance.now();
  private usage = process.cpuUsage();

  /** Since the last pause. */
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

/** Number of writes to the caches since the last call with `reset`. */
function writesTo({ account, storage }: Caches, reset: boolean): number {
  return (account?.stats(reset).writes ?? 0) + (storage?.stats(reset).writes ?? 0);
}
