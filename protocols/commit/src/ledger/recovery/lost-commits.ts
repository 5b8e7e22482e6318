/**
 * Finds commits that a participant has lost after recovery confirmed them: by a fail-over to an asynchronous replica, or
 * by a restore.
 *
 * A database loses the end of its log. A branch commits after its decision, and so after the prepares of all earlier
 * decisions. While the latest confirmed commit has its marker row, each earlier one is therefore committed or prepared,
 * and recovery commits the prepared ones again. So a poll usually reads only that row.
 */

import type { TxId } from "../../outcome.ts";
import type { Coordinator } from "../coordinator.ts";
import { mayBeForgotten } from "../names.ts";
import { committedAt, type Resource } from "../resource.ts";
import { type Task, wait } from "../task.ts";

/**
 * Those of the latest confirmed commits that are neither committed nor prepared at the participant. Call it before
 * recovery confirms a commit there, or commits the latest confirmed one again, which would restore its marker row.
 */
export function* lostCommits(
  coordinator: Pick<Coordinator, "ledger" | "nowMs">,
  name: string,
  participant: Resource,
): Task<readonly TxId[]> {
  const { ledger } = coordinator;
  const latest = ledger.latestConfirmedAt(name);
  if (latest === undefined || mayBeForgotten(latest, coordinator.nowMs)) return [];
  if ((yield* wait(participant.committed([latest]))).has(latest)) return [];
  const confirmed = ledger.confirmedAt(name);
  const committed = yield* committedAt(participant, confirmed);
  const prepared = new Set(yield* wait(participant.inDoubt(ledger.name)));
  const lost = confirmed.filter(
    (tx) => !committed.has(tx) && !prepared.has(tx) && !mayBeForgotten(tx, coordinator.nowMs),
  );
  if (lost.length > 0) yield* wait(participant.checkPrimary?.());
  return lost;
}
