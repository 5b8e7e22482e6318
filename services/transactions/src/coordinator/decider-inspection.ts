/**
 * The state of a transaction that a database decides, for administrators. The ledger has no record of it, so the state
 * is read from marker rows. With its decision the database commits a row for each other participant.
 */

import type { TxId } from "@quorate/commit";

import { ANSWER_MS, answerOf } from "../participants/participant.ts";
import type { Participants } from "../participants/participants.ts";
import { within } from "../time.ts";
import { branchId, mayBeForgotten, parseBranchId, parseTxId } from "../tx-id.ts";
import { outcomeAt } from "./decider.ts";
import type { BranchView, TxView } from "./inspection.ts";

type Found = "prepared" | "committed" | "missing" | "unreachable";

/** The state is `undecided` also while the deciding database does not answer. */
export async function inspectAtDecider(
  participants: Participants,
  tx: TxId,
  clock: { readonly nowMs: number },
): Promise<Pick<TxView, "state" | "branches">> {
  const { tx: id, participant: decider } = parseBranchId(tx)!;
  const others = participants.names.filter((name) => name !== decider);
  const endMs = performance.now() + ANSWER_MS;
  // The order of the queries follows the protocol, so that a running transaction does not appear as lost.
  const outcome = await within(endMs, outcomeAt(participants, tx, clock)).catch(
    () => "undecided" as const,
  );
  const isOld = mayBeForgotten(tx, clock.nowMs);
  const markers = outcome === "committed" && !isOld ? others.map((name) => branchId(id, name)) : [];
  const recorded =
    markers.length === 0
      ? undefined
      : await within(
          endMs,
          participants.get(decider).then((database) => database?.committed(markers)),
        ).catch(() => undefined);
  const views = others.map(async (participant): Promise<readonly BranchView[]> => {
    const found = await answerOf(participant, find(participants, participant, tx)).catch(
      (): Found => "unreachable",
    );
    if (found === "prepared") return [{ participant, state: found }];
    if (found === "committed") {
      return [{ participant, state: outcome === "aborted" ? "contrary" : "done" }];
    }
    if (recorded?.has(branchId(id, participant)) !== true) return [];
    return [{ participant, state: found === "missing" ? "contrary" : "pending" }];
  });
  const own = outcome === "committed" ? [{ participant: decider, state: "done" } as const] : [];
  const branches = [...own, ...(await Promise.all(views)).flat()];
  return { state: outcome ?? (isOld ? "forgotten" : "undecided"), branches };
}

/** @throws ParticipantError */
async function find(participants: Participants, name: string, tx: TxId): Promise<Found> {
  const participant = await participants.get(name);
  if (participant === undefined) return "unreachable";
  if ((await participant.inDoubt(parseTxId(tx)!.ledger)).includes(tx)) return "prepared";
  return (await participant.committed([tx])).has(tx) ? "committed" : "missing";
}
