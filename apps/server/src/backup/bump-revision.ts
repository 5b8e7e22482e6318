/**
 * Raises the revision of etcd's store during a restore or a recovery, like `etcdutl snapshot restore --bump-revision
 * N --mark-compacted`.
 *
 * A cluster that continues from older data would reuse revisions that clients have already seen, and their watches
 * would skip those changes. Raising the revision and compacting up to it prevents that.
 */

import { editSnapshot } from "@quorate/consensus";
import type { GroupState } from "@quorate/host";
import { ServerError } from "@quorate/service/settings";

import { groupKinds } from "./group-kinds.ts";

/**
 * Returns whether one of the groups has a revision, as etcd's does.
 * @throws ServerError if `bumpRevision` is not 0 and none has.
 */
export async function hasRevisionIn(groups: readonly Pick<GroupState, "id">[], bumpRevision: number): Promise<boolean> {
  const kindOf = await groupKinds();
  const isFound = groups.some(({ id }) => kindOf(id)?.machine.bumpRevision !== undefined);
  if (isFound || bumpRevision === 0) return isFound;
  const reason = "--bump-revision only affects etcd, and the data contains no etcd: leave it out";
  throw new ServerError({ code: "settings", reason });
}

/** Passes the groups through, and raises etcd's revision by `amount`. An amount of 0 changes nothing. */
export async function* bumpRevisions(
  groups: Iterable<GroupState> | AsyncIterable<GroupState>,
  amount: number,
): AsyncGenerator<GroupState, void> {
  for await (const group of groups) {
    const machine = amount === 0 ? undefined : (await groupKinds())(group.id)?.machine;
    if (machine?.bumpRevision === undefined) {
      yield group;
      continue;
    }
    const pieces = editSnapshot(group.pieces, machine, () => machine.bumpRevision?.(amount));
    yield { ...group, pieces };
  }
}
