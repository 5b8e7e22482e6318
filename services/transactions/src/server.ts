/** The transaction manager of one node: the coordinator, recovery, and the commands of administrators. */

import { randomBytes, randomInt } from "node:crypto";

import type { TxId } from "@quorate/commit";
import {
  abortAtDecider,
  Coordinator,
  forgetLosses,
  inspect,
  inspectAtDecider,
  type Ledger,
  type LedgerCommand,
  type LedgerResult,
  type Listing,
  parseTxId,
  PARTICIPANT_NAME,
  Recovery,
  RECOVERY_DEFAULTS,
  type Registration,
  type TxView,
  viewOf,
  withLosses,
} from "@quorate/commit/ledger";
import { messageOf } from "@quorate/kernel";
import type { Group, Node } from "@quorate/host";
import type { Route } from "@quorate/http";
import type { OperatorDenial } from "@quorate/net";
import { type Clock, systemClock } from "@quorate/service";

import { Admission } from "./coordinator/admission.ts";
import { clientRoutes } from "./coordinator/client-routes.ts";
import { withoutForeignBranches } from "./coordinator/foreign-branches.ts";
import { GroupReplica } from "./coordinator/group-replica.ts";
import { Participants } from "./participants/participants.ts";
import { TransactionMetrics } from "./metrics.ts";
import { checkParticipant } from "./participants/check.ts";
import { hasSameData } from "./participants/identity.ts";
import type { Keyspace } from "./participants/keyspace.ts";
import type { Candidate } from "./participants/open.ts";
import { ENABLE_PREPARED } from "./participants/participant.ts";
import { isTemporary } from "./participants/temporary.ts";
import { logRecovery } from "./recovery-log.ts";
import { perform } from "./tasks.ts";

export interface TransactionServerOptions {
  readonly node: Pick<Node, "logger"> & {
    readonly clock: Pick<Node["clock"], "wallMs">;
    readonly metrics: Pick<Node["metrics"], "registry">;
  };
  /** The source of timers. Default: the system clock. */
  readonly clock?: Clock;
  readonly group: Group<LedgerResult>;
  readonly ledger: Ledger;
  /** Key spaces by the name that clients use. */
  readonly keyspaces: ReadonlyMap<string, Keyspace>;
  /** The reason why a client is not an operator; undefined if it is one. */
  readonly denialOf: OperatorDenial;
  /** Polling interval of recovery for each participant. Default 1 s. */
  readonly recoveryMs?: number;
  /**
   * After a decision, the client gets this long to commit or roll back the branches. Then recovery does it. Default 2
   * s.
   */
  readonly graceMs?: number;
}

/** Maximum number of connections to each participant for recovery and administrators. */
const RECOVERY_CONNECTIONS = 4;
const MUST_DECIDE = `prepared transactions are off, so it must decide each transaction that writes to it: pass decidedBy, or ${ENABLE_PREPARED}`;

/** The reason why a command was refused, or "" if it was executed. */
export type Refusal = string;

export class TransactionServer {
  /** The HTTP routes for clients, by path. */
  readonly routes: ReadonlyMap<string, Route>;
  private readonly replica: GroupReplica;
  private readonly coordinator: Coordinator;
  private readonly participants: Participants;
  private readonly recovery: Recovery;
  readonly admission: Admission;
  private readonly stopTicking: () => void;
  private readonly metrics: TransactionMetrics;

  constructor(options: TransactionServerOptions) {
    const { node, group, ledger, keyspaces, denialOf, clock = systemClock } = options;
    const { recoveryMs = RECOVERY_DEFAULTS.intervalMs, graceMs = RECOVERY_DEFAULTS.graceMs } = options;
    const { logger } = node;
    const onError = (error: unknown): void => {
      logger.error({ err: error }, "a call of the transaction coordinator failed");
    };
    const own = new Map(Array.from(keyspaces, ([name, each]) => [name, withoutForeignBranches(each)]));
    this.replica = new GroupReplica(group, ledger, { clock, onError });
    this.coordinator = new Coordinator({
      name: randomBytes(6).toString("hex"),
      replica: this.replica,
      timers: { ...clock, wallMs: node.clock.wallMs },
      keyspaces: own,
      onError,
    });
    this.participants = new Participants(ledger.participants, RECOVERY_CONNECTIONS);
    this.recovery = new Recovery({
      ...RECOVERY_DEFAULTS,
      ledgerName: randomInt(36 ** 8).toString(36),
      isTemporary,
      coordinator: this.coordinator,
      participants: this.participants,
      onEvent: (event) => {
        this.metrics.count(event);
        logRecovery(logger, event);
      },
      intervalMs: recoveryMs,
      graceMs,
    });
    this.stopTicking = clock.every(recoveryMs / 4, () => this.recovery.tick());
    this.metrics = new TransactionMetrics(node.metrics.registry, this.coordinator, this.recovery);
    this.admission = new Admission(group);
    this.routes = this.admission.guard(clientRoutes(this.coordinator, keyspaces, denialOf));
  }

  /** Counters for the status of the node. */
  stats(): Readonly<Record<string, number>> {
    const { ledger, counts } = this.coordinator;
    return { participants: ledger.participants.size, unfinished: ledger.unfinished.size, ...counts };
  }

  get registrations(): readonly Registration[] {
    return [...this.coordinator.ledger.participants.values()];
  }

  /** Transactions that have not ended everywhere, or have heuristic outcomes. */
  async list(): Promise<Listing> {
    const { coordinator, participants } = this;
    const listing = await perform(inspect(coordinator, participants));
    return perform(withLosses(listing, coordinator.ledger.name, coordinator, participants));
  }

  /** Returns why a transaction does not belong to this cluster, or "" if it does. */
  whyForeign(tx: TxId): Refusal {
    return this.coordinator.whyForeign(tx);
  }

  /**
   * Returns a transaction's state. The result is meaningless for another cluster's transaction, so check {@link
   * whyForeign} too.
   */
  async show(tx: TxId): Promise<TxView | undefined> {
    const { ledger, decider } = parseTxId(tx) ?? {};
    if (ledger === this.coordinator.ledger.name && decider !== undefined) {
      return perform(inspectAtDecider(this.participants, tx, this.coordinator));
    }
    const { transactions } = await perform(inspect(this.coordinator, this.participants));
    const found = transactions.find((each) => each.tx === tx);
    return found ?? viewOf(this.coordinator, tx);
  }

  /**
   * Checks a participant and registers it. Registering an existing name again can change its address, or replace the
   * database by a copy of it.
   * @returns A warning for each setting with which the participant may lose branches, unless it was refused.
   */
  async register(registration: Candidate): Promise<{ readonly warnings: readonly string[] } | Refusal> {
    const { name } = registration;
    if (!PARTICIPANT_NAME.test(name)) {
      return `${name} is not a valid name for a participant: use at most 32 lower-case letters, digits, - and _`;
    }
    const { ledger, keyspaces } = this.coordinator;
    if (registration.type === "keyspace" && keyspaces.has(name)) {
      return `${name} is a key space of this cluster: choose another name`;
    }
    const checked = await checkParticipant(registration, ledger.name).catch(messageOf);
    if (typeof checked === "string") return checked;
    const { identity, canPrepare } = checked;
    const warnings = canPrepare ? checked.warnings : [...checked.warnings, MUST_DECIDE];
    if (!(await perform(this.coordinator.refresh()))) return "the ledger does not answer: try again";
    const before = ledger.participants.get(name);
    // Refuse to reuse a name for a different participant, because recovery would no longer see the old participant's
    // branches and decisions.
    if (before !== undefined && (before.type !== registration.type || !hasSameData(before.identity, identity))) {
      return `${name} is registered for another participant, ${before.url}: choose another name, or run quorate tx remove ${name} first`;
    }
    const refusal = await this.execute({ type: "register", registration: { ...registration, identity } });
    return refusal === "" ? { warnings } : refusal;
  }

  /**
   * Removes a participant. This is refused while the participant decides an open transaction, or still holds locks for
   * one.
   * @param isForced - Remove the participant even if it cannot list its branches. Recovery will never end those
   *   branches.
   */
  async unregister(name: string, isForced: boolean = false): Promise<Refusal> {
    const { transactions, problems } = await perform(inspect(this.coordinator, this.participants));
    const open = transactions.find(({ tx }) => parseTxId(tx)?.decider === name);
    if (open !== undefined) {
      const waiting = open.branches.map(({ participant }) => participant).join(", ");
      return `${name} decides ${open.tx}, which has yet to end at ${waiting}`;
    }
    const locked = transactions.find(({ branches }) => {
      return branches.some(({ participant, state }) => participant === name && state === "prepared");
    });
    if (locked !== undefined) {
      return `${name} still holds locks of ${locked.tx}: try again when it has ended`;
    }
    if (Object.hasOwn(problems, name) && !isForced) {
      return `${name} may still hold locks, since it does not list its branches (${problems[name]}): try again when it answers, or use --force if it is lost permanently`;
    }
    return this.execute({ type: "unregister", name });
  }

  /** Aborts a transaction if it is undecided, and resolves to its state. */
  async abort(tx: TxId): Promise<TxView | Refusal> {
    const refusal = this.whyForeign(tx);
    if (refusal !== "") return refusal;
    const { decider } = parseTxId(tx)!;
    if (decider !== undefined) return this.abortAt(tx);
    const { outcome } = await perform(this.coordinator.abort(tx));
    if (outcome === "unknown") return "the ledger does not answer: try again";
    return viewOf(this.coordinator, tx);
  }

  /**
   * Aborts a transaction at the database that stores its decision. Recovery then applies the outcome at the other
   * participants.
   */
  private async abortAt(tx: TxId): Promise<TxView | Refusal> {
    try {
      const outcome = await perform(abortAtDecider(this.participants, tx, this.coordinator));
      return { ...viewOf(this.coordinator, tx), state: outcome };
    } catch (error) {
      return messageOf(error);
    }
  }

  /** Stops waiting for a transaction's branch at a participant that is lost for good. */
  async abandon(tx: TxId, participant: string): Promise<Refusal> {
    const branches = this.coordinator.ledger.unfinished.get(tx)?.branches ?? [];
    const branch = branches.find((each) => each.participant === participant);
    if (branch?.state !== "pending") return `${tx} is not pending at ${participant}`;
    return this.execute({ type: "report", branches: [{ tx, participant, state: "abandoned" }] });
  }

  /** Removes a transaction from the list after an administrator has resolved its heuristic outcomes. */
  async acknowledge(tx: TxId): Promise<Refusal> {
    const { ledger, decider } = parseTxId(tx) ?? {};
    if (ledger !== this.coordinator.ledger.name || decider === undefined) {
      return this.execute({ type: "acknowledge", tx });
    }
    try {
      const hadLosses = await perform(forgetLosses(this.participants, tx, this.coordinator));
      return hadLosses ? "" : `${tx} needs no attention, or a participant does not answer`;
    } catch (error) {
      return messageOf(error);
    }
  }

  /** Rejects new requests of clients, and answers running ones within `graceMs`. */
  async close(graceMs: number = 0): Promise<void> {
    await this.admission.close(graceMs);
    this.stopTicking();
    this.replica.close();
    this.metrics.close();
    await this.participants.close();
  }

  private async execute(command: LedgerCommand): Promise<Refusal> {
    const outcome = await perform(this.coordinator.execute(command));
    if (outcome.type === "unanswered") return "the ledger does not answer; whether it was done is unknown";
    return outcome.type === "refused" ? outcome.reason : "";
  }
}
