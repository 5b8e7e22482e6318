/**
 * Finds commits that a participant has lost after recovery confirmed them, through a failover to an asynchronous
 * replica or a restore from backup.
 *
 * In both cases a database loses only the end of its log. A branch commits after its decision, and therefore after the
 * prepares of all transactions decided earlier. So as long as the latest confirmed commit has its marker row, every
 * earlier one is either committed or still prepared, and recovery commits the prepared ones again. A poll therefore
 * usually needs to read only that one row.
 */

import type { TxId } from "../../outcome.ts";
import type { Coordinator } from "../coordinator.ts";
import { mayBeForgotten } from "../names.ts";
import { committedAt, type Resource } from "../resource.ts";
import { type Task, wait } from "../task.ts";

/**
 * Returns the recent commits that a participant has lost. Recovery once saw them committed there, but now they are
 * neither committed nor prepared.
 *
 * The check first looks for the marker row of the latest such commit, and finds no loss if that row exists. So call it
 * before recovery confirms a newer commit or commits that one again, because either would hide the loss.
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
