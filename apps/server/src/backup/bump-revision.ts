/**
 * Raises the revision of etcd key spaces during a restore or a recovery, like `etcdutl snapshot restore --bump-revision
 * N --mark-compacted`.
 *
 * A cluster that continues from older data would reuse revisions that clients have already seen, and their watches
 * would skip those changes. Raising the revision and compacting up to it prevents that.
 */

import { changeFoundation } from "@quorate/consensus";
import type { GroupState } from "@quorate/host";
import { ServerError } from "@quorate/service/settings";

import { groupKinds } from "./group-kinds.ts";

type NamedGroup = Pick<GroupState, "id" | "name">;

/**
 * Returns the groups that are etcd key spaces.
 * @throws ServerError if `bumpRevision` is not 0 and there is no key space.
 */
export async function keySpacesOf(groups: readonly NamedGroup[], bumpRevision: number): Promise<readonly NamedGroup[]> {
  const kindOf = await groupKinds();
  const found = groups.filter(({ id }) => kindOf(id)?.machine.bumpRevision !== undefined);
  if (found.length > 0 || bumpRevision === 0) return found;
  const reason = "--bump-revision only affects etcd, and the data contains no etcd: leave it out";
  throw new ServerError({ code: "settings", reason });
}

/**
 * Passes the groups through, and raises the revision of those in `keySpaces` by `amount`. An amount of 0 changes
 * nothing.
 */
export async function* bumpRevisions(
  groups: Iterable<GroupState> | AsyncIterable<GroupState>,
  keySpaces: readonly NamedGroup[],
  amount: number,
): AsyncGenerator<GroupState, void> {
  for await (const group of groups) {
    if (amount === 0 || !keySpaces.some(({ id }) => id === group.id)) {
      yield group;
      continue;
    }
    const { machine } = (await groupKinds())(group.id)!;
    const pieces = changeFoundation(group.pieces, machine, () => machine.bumpRevision?.(amount));
    yield { ...group, pieces };
  }
}
