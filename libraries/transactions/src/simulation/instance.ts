/**
 * A simulated instance of the application, from one start to the next crash. It runs the production recovery against
 * the model databases, by its own clock.
 *
 * This process is not plain data (K2), because tasks are generators, and it keeps its context between steps (K1). The
 * simulator allows both. The model checker cannot run it.
 */

import {
  Future,
  type RecoveryEvent,
  type RecoveryTimes,
  type Resources,
  Timeout,
  type Timers,
} from "@quorate/commit/ledger";
import { type Context, isError, messageOf, type Process, type RequestId, type Vocabulary } from "@quorate/kernel";

import type { Implementation } from "./bugs.ts";
import type { Checker } from "./checker.ts";
import type { ModelDatabase } from "./database.ts";
import { DATABASES, type Deliver, Fault, ledgerOf, LOST, ORIGIN_MS, type World } from "./world.ts";

/** Recovery's intervals. They are shorter than in production because a simulated run lasts only seconds. */
const TIMES: RecoveryTimes = { intervalMs: 400, longestIntervalMs: 1000, pollMs: 1500, sweepMs: 1000 };

export interface Models {
  readonly world: World;
  readonly checker: Checker;
  readonly databases: ReadonlyMap<string, ModelDatabase>;
  readonly code: Implementation;
}

/** Instances exchange no messages and store nothing. Their only input is the reply of a database. */
export interface InstanceVocabulary extends Vocabulary {
  readonly Timer: string;
  readonly Request: { readonly id: number; readonly text: string };
}

type Ctx = Context<InstanceVocabulary>;

export class SimulatedInstance implements Process<InstanceVocabulary> {
  private readonly models: Models;
  private readonly send: (reply: InstanceVocabulary["Request"]) => void;
  /** The handlers of the running timers, and of the databases' replies that are on their way. */
  private readonly handlers = new Map<number, () => void>();
  private lastHandler = 0;

  /**
   * @param send - Passes a database's reply to {@link onRequest}, so that its handler runs as a step of this process.
   */
  constructor(models: Models, send: (reply: InstanceVocabulary["Request"]) => void) {
    this.models = models;
    this.send = send;
  }

  recover(): void {}

  onStart(ctx: Ctx): void {
    const { models, handlers } = this;
    const add = (handler: () => void): number => (handlers.set(++this.lastHandler, handler), this.lastHandler);
    const timers: Timers = {
      now: () => ctx.now,
      wallMs: () => ORIGIN_MS + ctx.now + models.world.suspendedMs,
      after: (ms, task) => {
        const id = add(task);
        ctx.setTimer(String(id), Math.ceil(ms));
        return () => (handlers.delete(id), ctx.cancelTimer(String(id)));
      },
    };
    const recovery = new models.code.DatabaseRecovery({
      ...TIMES,
      timers,
      participants: connectAll(models, (text, handler) => this.send({ id: add(handler), text })),
      isTemporary: (error) => error === LOST,
      isUsed: () => true,
      onEvent: (event) => this.onEvent(event),
    });
    const tick = (): void => {
      timers.after(TIMES.intervalMs / 2, tick);
      recovery.tick();
    };
    tick();
  }

  onMessage(): void {}

  onTimer(_ctx: Ctx, timer: string): void {
    this.handle(Number(timer));
  }

  onRequest(_ctx: Ctx, _id: RequestId, { id }: InstanceVocabulary["Request"]): void {
    this.handle(id);
  }

  private handle(id: number): void {
    const handler = this.handlers.get(id);
    this.handlers.delete(id);
    handler?.();
  }

  private onEvent(event: RecoveryEvent): void {
    const { world } = this.models;
    if (event.type === "settled") world.run.mark(`recovery-${event.outcome}`);
    else if (event.type === "undecidable") world.run.mark(event.type);
    else if (event.type === "unreachable" && !/(connection lost|refuses|does not answer)$/.test(event.reason)) {
      checkError(world, event.reason);
    }
  }
}

/** Connects one simulated process to all model databases. */
export function connectAll({ databases, code }: Models, deliver: Deliver): Resources {
  return {
    names: DATABASES,
    get(name, ledger = ledgerOf(name)) {
      const database = ledger === ledgerOf(name) ? databases.get(name) : undefined;
      return Future.of(database && code.resource(database.connect(deliver)));
    },
  };
}

/**
 * Reports a violation for any error that is not an injected fault or a timeout. The code under test catches all errors
 * from participants, so an error that a bug causes would otherwise go unnoticed.
 */
export function checkError(world: World, error: unknown): void {
  const cause = isError(error) ? (error.cause ?? error) : error;
  if (!(cause instanceof Fault || cause instanceof Timeout)) world.run.violated("no-errors", messageOf(error));
}
