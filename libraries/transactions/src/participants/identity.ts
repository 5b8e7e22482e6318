/**
 * Verifies that a connection leads to the participant that was checked. Recovery looks for branches only in that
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
 * Compares the identity found at an address with the one that the check has found.
 * @param found - Undefined for a database without our tables.
 * @throws ParticipantError unless `found` is that identity
 */
export function checkIdentity(
  { name, identity }: Pick<ParticipantOptions, "name" | "identity">,
  found: string | undefined,
): void {
  if (identity === undefined || found === identity) return;
  const other = found?.split("@")[0] === identity.split("@")[0] ? "a copy of the participant" : "another participant";
  const reason = `its address now leads to ${other}: make sure that all its connections reach the same one`;
  throw new OtherIdentity(name, `${reason} (found ${found ?? "no identity"}, expected ${identity})`);
}

/** Returns the error for an application's pool that does not lead to the database at the participant's address. */
export function otherPool(name: string): ParticipantError {
  return new ParticipantError(
    name,
    "the pool of its ORM leads to another database than its url: correct one of the two",
  );
}
