/**
 * A cluster that continues older data would use revisions again that clients have already seen, and their watches would
 * skip the changes with these revisions. So the revision of each etcd key space can be raised, with a compaction there,
 * as by `etcdutl snapshot restore --bump-revision N --mark-compacted`.
 */

import { changeFoundation } from "@quorate/consensus";
import type { GroupState } from "@quorate/host";
import { ServerError } from "@quorate/service/settings";

import { groupKinds } from "./group-kinds.ts";

type NamedGroup = Pick<GroupState, "id" | "name">;

/**
 * The groups that are etcd key spaces.
 * @throws ServerError if there is none although `bumpRevision` is not 0.
 */
export async function keySpacesOf(
  groups: readonly NamedGroup[],
  bumpRevision: number,
): Promise<readonly NamedGroup[]> {
  const kindOf = await groupKinds();
  const found = groups.filter(({ id }) => kindOf(id)?.machine.bumpRevision !== undefined);
  if (found.length > 0 || bumpRevision === 0) return found;
  const reason = "--bump-revision only affects etcd, and the data contains no etcd: leave it out";
  throw new ServerError({ code: "settings", reason });
}

/** The same groups, with the revision of each of `keySpaces` higher by `amount`. 0 changes nothing. */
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
