/**
 * Verifies that a client's address leads to the registered participant. Recovery looks for branches only in that
 * database, so a branch anywhere else would stay prepared while the rest of its transaction commits. Comparing
 * addresses would not work, because one server has many.
 *
 * A database's identity is `DATA@PLACE`. `DATA` is a random name in our table `identity`, which replicas and
 * copies share. `PLACE` tells a replica from a restored dump. It is a property, such as the database's name, that a
 * replica shares with its primary and that most dumps lose.
 */

import { ParticipantError, type ParticipantOptions } from "./participant.ts";

export class OtherIdentity extends ParticipantError {}

/**
 * Compares the identity found at an address with the registered one.
 * @param found - Undefined for a database that was never registered.
 * @throws ParticipantError unless `found` is the registered identity
 */
export function checkIdentity(
  { name, identity }: Pick<ParticipantOptions, "name" | "identity">,
  found: string | undefined,
): void {
  if (identity === undefined || found === identity) return;
  const reason =
    found !== undefined && hasSameData(found, identity)
      ? `its address leads to a copy of the registered participant: correct the address, or repeat quorate tx add ${name} if the copy replaces it`
      : "its address leads to a different participant than the registered one: correct the address";
  throw new OtherIdentity(name, `${reason} (found ${found ?? "no identity"}, registered ${identity})`);
}

/** Returns the error for an application's pool that does not lead to the database at the participant's address. */
export function otherPool(name: string): ParticipantError {
  return new ParticipantError(
    name,
    "the pool of its ORM leads to another database than its url: correct one of the two",
  );
}

/** Whether two identities are those of one participant, or of a database and its copy. */
export function hasSameData(one: string, other: string): boolean {
  return one.split("@")[0] === other.split("@")[0];
}
