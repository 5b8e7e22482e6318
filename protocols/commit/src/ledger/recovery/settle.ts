/** The step of recovery that ends prepared branches. */

import type { Outcome, TxId } from "../../outcome.ts";
import type { Recoverable } from "../resource.ts";
import { messageOf, type Task, wait } from "../task.ts";
import type { RecoveryOptions } from "./options.ts";

/**
 * Ends the branches at the participant `name`. Returns the first error of a branch, which does not stop the others.
 *
 * @param attemptOf - See {@link Recoverable.settle}.
 * @throws a temporary error: without a connection no branch can end
 */
export function* settleAll(
  { isTemporary, onEvent }: Pick<RecoveryOptions, "isTemporary" | "onEvent">,
  name: string,
  participant: Recoverable,
  outcomes: Iterable<readonly [TxId, Outcome]>,
  attemptOf: (tx: TxId) => string = () => "",
): Task<Error | undefined> {
  let failure: Error | undefined;
  for (const [tx, outcome] of outcomes) {
    try {
      yield* wait(participant.settle(tx, outcome, attemptOf(tx)));
    } catch (error) {
      if (isTemporary(error)) throw error;
      failure ??= new Error(`${tx}: ${messageOf(error)}`, { cause: error });
      continue;
    }
    onEvent({ type: "settled", participant: name, tx, outcome });
  }
  return failure;
}
