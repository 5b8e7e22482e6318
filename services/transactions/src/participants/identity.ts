/**
 * Identities of participants. Recovery finds a branch only at the registered participant, so a branch at any other would
 * stay prepared while the rest of its transaction commits. Addresses cannot be compared: one server has many.
 *
 * The identity of a database is `DATA@PLACE`. `DATA` is a random name in the table `quorate_identity`, which replicas and
 * copies share. `PLACE` is what a replica shares with its primary and most copies do not, such as the name of the database.
 */

import { ParticipantError, type ParticipantOptions } from "./participant.ts";

export class OtherIdentity extends ParticipantError {}

/**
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
  throw new OtherIdentity(
    name,
    `${reason} (found ${found ?? "no identity"}, registered ${identity})`,
  );
}

/** Whether two identities are those of one participant, or of a database and its copy. */
export function hasSameData(one: string, other: string): boolean {
  return one.split("@")[0] === other.split("@")[0];
}
