/**
 * The transaction manager of a simulated node: the production coordinator and recovery, connected to model databases.
 * In simulations without a cluster, the node stands for an application instance, and its ledger stays empty.
 */

import { isError, messageOf } from "@quorate/kernel";
import type { TxId } from "@quorate/commit";
import {
  type Coordinator,
  Future,
  inspectAtDecider,
  type Ledger,
  type LedgerClock,
  ownClock,
  parseTxId,
  type RecoveryEvent,
  type RecoveryTimes,
  type Resources,
  start,
  type Task,
  Timeout,
  viewOf,
} from "@quorate/commit/ledger";
import { type GatewayHost, type Link, type LinkHandler, rethrow } from "@quorate/simulation";

import { GroupReplica } from "../coordinator/group-replica.ts";
import type { Code } from "./bugs.ts";
import type { Checker } from "./checker.ts";
import type { ModelDatabase } from "./database.ts";
import type { ModelKeyspace } from "./keyspace.ts";
import { DATABASES, type Down, KEYS, ledgerOf, type Request, type Response, type Up } from "./messages.ts";
import { type Deliver, Fault, LOST, type World } from "./world.ts";

/** Recovery's intervals. They are shorter than in production because a simulated run lasts only seconds. */
const TIMES: RecoveryTimes = {
  intervalMs: 400,
  longestIntervalMs: 1000,
  graceMs: 200,
  pollMs: 1500,
  checkMs: 300,
  sweepMs: 1000,
};

export interface Models {
  readonly world: World;
  readonly checker: Checker;
  readonly databases: ReadonlyMap<string, ModelDatabase>;
  readonly keyspace: ModelKeyspace;
  readonly code: Code;
  readonly hasCluster: boolean;
}

export class SimulatedNode {
  private readonly models: Models;
  private readonly coordinator: Coordinator;
  private readonly participants: Resources;
  private readonly clock: LedgerClock;
  /**
   * The handlers for participants' replies that are still in flight. A reply is sent to the node over a simulated
   * connection, so that the simulator runs its handler as an ordinary step of that node.
   */
  private readonly replies = new Map<number, () => void>();
  private lastReply = 0;

  constructor(host: GatewayHost<Ledger>, models: Models) {
    const { world, keyspace, code } = models;
    const { node, group, machine, clock, random } = host;
    const wallMs = clock.wallMs.bind(clock);
    // Patch the host's clock in place, because the consensus group reads it too.
    clock.wallMs = () => wallMs() + world.suspendedMs;
    const deliver: Deliver = (text, handler) => {
      if (world.run.host(node) !== host) return;
      this.replies.set(++this.lastReply, handler);
      world.send(node, { type: "reply", id: this.lastReply, text });
    };
    this.models = models;
    this.participants = connectAll(models, deliver);
    this.coordinator = new code.Coordinator({
      name: `${node}.${random.below(1 << 30)}`,
      replica: new GroupReplica(group, machine, { clock, onError: rethrow, timeoutMs: 1000 }),
      keyspaces: new Map([[KEYS, keyspace.connect(deliver)]]),
      timers: clock,
      onError: (error) => checkError(world, error),
    });
    this.clock = models.hasCluster ? this.coordinator : ownClock(clock);
    const options = {
      ...TIMES,
      participants: this.participants,
      isTemporary: (error: unknown) => error === LOST,
      onEvent: (event: RecoveryEvent) => this.onEvent(event),
    };
    const recovery = models.hasCluster
      ? new code.Recovery({ ...options, coordinator: this.coordinator, ledgerName: node })
      : new code.DatabaseRecovery({ ...options, timers: clock, isUsed: () => true });
    clock.every(TIMES.intervalMs / 2, () => recovery.tick());
  }

  accept(link: Link<Down>): LinkHandler<Up> {
    return {
      onMessage: (message) => {
        const { id } = message;
        if (message.type === "reply") {
          this.replies.get(id)?.();
          return void this.replies.delete(id);
        }
        start(this.answer(message)).then(
          (response) => link.send({ ...response, id }),
          (error) => checkError(this.models.world, error),
        );
      },
      onClose: () => {},
    };
  }

  private onEvent(event: RecoveryEvent): void {
    const { world, hasCluster } = this.models;
    if (event.type === "settled") world.run.mark(hasCluster ? `recovery-${event.outcome}` : "copy-recovered");
    else if (event.type === "heuristic" || event.type === "undecidable") world.run.mark(event.type);
    else if (event.type === "unreachable" && !/(connection lost|refuses|does not answer)$/.test(event.reason)) {
      checkError(world, event.reason);
    }
  }

  private *answer(request: Request): Task<Response> {
    const { coordinator, participants } = this;
    if (request.type === "describe") return yield* this.describe();
    if (request.type === "commit") {
      const answer = yield* coordinator.commit({ ...request, keyspaces: new Map(request.hasKeys ? [[KEYS, {}]] : []) });
      const { outcome } = answer;
      // Report the outcome to the checker here, so that it also sees answers that never reach a client.
      if (outcome === "committed" || outcome === "aborted")
        this.models.checker.answered(request.tx, outcome, "a coordinator");
      return answer;
    }
    const { type, tx } = request;
    if (type === "show") return { outcome: yield* this.show(tx) };
    if (parseTxId(tx)!.decider === undefined) return yield* coordinator.abort(tx);
    return { outcome: (yield* this.models.code.outcomeAt(participants, tx, this.clock, true)) ?? "forgotten" };
  }

  private *show(tx: TxId): Task<Response["outcome"]> {
    const { coordinator, participants } = this;
    if (parseTxId(tx)!.decider === undefined) return viewOf(coordinator, tx).state;
    return (yield* inspectAtDecider(participants, tx, this.clock)).state;
  }

  /** Describes the cluster. In a new cluster, it registers the databases first. */
  private *describe(): Task<Response> {
    const { coordinator } = this;
    const { ledger } = coordinator;
    if (!this.models.hasCluster) return { outcome: "unknown", cluster: { ledger: "", timeMs: this.clock.nowMs } };
    for (const name of DATABASES.filter((each) => !ledger.participants.has(each))) {
      const registration = { name, type: "postgres", url: "", secret: "", identity: name } as const;
      yield* coordinator.execute({ type: "register", registration });
    }
    const isReady = ledger.name !== "" && ledger.participants.size === DATABASES.length;
    return { outcome: "unknown", ...(isReady && { cluster: { ledger: ledger.name, timeMs: coordinator.nowMs } }) };
  }
}

/** Connects one simulated process to all model databases. */
export function connectAll({ databases, code, hasCluster }: Models, deliver: Deliver): Resources {
  return {
    names: DATABASES,
    get(name, ledger = ledgerOf(name)) {
      const database = hasCluster || ledger === ledgerOf(name) ? databases.get(name) : undefined;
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
