/** The step of recovery that ends prepared branches. */

import { messageOf } from "@quorate/kernel";
import type { Outcome, TxId } from "../../outcome.ts";
import type { Resource } from "../resource.ts";
import { type Task, wait } from "../task.ts";
import type { RecoveryOptions } from "./options.ts";

/**
 * Commits or rolls back prepared branches at the participant `name`. If one branch fails, the others are still tried,
 * and the first error is returned.
 * @throws a temporary error: without a connection no branch can end
 */
export function* settleAll(
  { isTemporary, onEvent }: Pick<RecoveryOptions, "isTemporary" | "onEvent">,
  name: string,
  participant: Resource,
  outcomes: Iterable<readonly [TxId, Outcome]>,
): Task<Error | undefined> {
  let failure: Error | undefined;
  for (const [tx, outcome] of outcomes) {
    try {
      yield* wait(participant.settle(tx, outcome));
    } catch (error) {
      if (isTemporary(error)) throw error;
      failure ??= new Error(`${tx}: ${messageOf(error)}`, { cause: error });
      continue;
    }
    onEvent({ type: "settled", participant: name, tx, outcome });
  }
  return failure;
}
