/**
 * Finds the prepared branches of an earlier release that recovery cannot end. It would pass over them in silence while
 * they keep their locks, so this tells the operator what to do. There are two kinds:
 *
 * - A transaction that was begun through a cluster's `transactions` service has the cluster's id in its name. That id
 *   is shorter than a database's, and leads to no decision that we could trust.
 * - A deciding branch in MariaDB used to end with `XA COMMIT … ONE PHASE`, which a crash of the server can turn back
 *   into a prepared branch. Its name lacks a deciding database.
 */

import { LEDGER_LENGTH } from "@quorate/commit/ledger";
import type { Log } from "@quorate/net/log";

import { logRecovery } from "../recovery-log.ts";
import type { Candidate } from "./open.ts";

export interface StrandedBranch {
  readonly tx: string;
  /** The transaction's deadline, in milliseconds since 1970. */
  readonly deadlineMs: number;
  /** Whether recovery does not even list the branch, and so has not counted it as in doubt. */
  readonly isHidden: boolean;
  /** Why recovery cannot end the branch, and how the operator can. */
  readonly reason: string;
}

/** Captures a branch's transaction, with its ledger, deadline and deciding database, and then its participant. */
const BRANCH = /^(q\.([a-z0-9]+)\.([a-z0-9]+)\.[a-z0-9]+(?:\.([\w-]+))?)\.([\w-]+)$/;

export class StrandedBranches {
  private readonly byParticipant = new Map<string, readonly StrandedBranch[]>();
  private readonly logger: Log | undefined;

  /** @param logger - Receives one error for each branch. */
  constructor(logger?: Log) {
    this.logger = logger;
  }

  /** Returns a participant's stranded branches, as of its last list. */
  at(participant: string): readonly StrandedBranch[] {
    return this.byParticipant.get(participant) ?? [];
  }

  /** Takes the names of all branches that are prepared at a participant. */
  onListed(candidate: Candidate, branches: readonly string[]): void {
    const [{ name: participant }, { logger }] = [candidate, this];
    const known = new Set(this.at(participant).map(({ tx }) => tx));
    const stranded = branches.flatMap((branch) => strandedAs(branch, candidate) ?? []);
    this.byParticipant.set(participant, stranded);
    for (const { tx, reason } of stranded) {
      // Log later, so that an exception in the application's logger does not count as a failure of the participant.
      if (logger !== undefined && !known.has(tx))
        queueMicrotask(() => logRecovery(logger, { type: "undecidable", participant, tx, reason }));
    }
  }
}

function strandedAs(branch: string, { name, type }: Candidate): StrandedBranch | undefined {
  const [, tx = "", ledger = "", deadline = "", decider, participant] = BRANCH.exec(branch) ?? [];
  const deadlineMs = Number.parseInt(deadline, 36);
  // Until its deadline, a branch may belong to an instance of the earlier release that is still running.
  if (participant !== name || deadlineMs >= Date.now()) return undefined;
  if (ledger.length < LEDGER_LENGTH) {
    const evidence =
      decider === undefined
        ? "look at the data of the other participants"
        : `look for the row '${tx}' in Quorate's table branches at ${decider}, whose state is decides if it has committed`;
    const ending = {
      postgres: `run COMMIT PREPARED '${branch}' or ROLLBACK PREPARED '${branch}'`,
      mariadb: `run XA COMMIT '${tx}','${name}' or XA ROLLBACK '${tx}','${name}'`,
      http: "send the outcome to the service's /v1/settle",
    }[type];
    const reason = `it was begun through a cluster's transactions service, which this release no longer has: run that cluster with its own release until its quorate tx list is empty; if the cluster is lost, ${evidence}, then ${ending}`;
    return { tx, deadlineMs, isHidden: true, reason };
  }
  if (type !== "mariadb" || decider !== undefined) return undefined;
  const reason = `an earlier release has committed it, and a crash of the server has made it a prepared branch again: run XA COMMIT '${tx}','${name}'`;
  return { tx, deadlineMs, isHidden: false, reason };
}
