/**
 * Decides which items a member should own. Every member computes this for itself, from what all have published.
 *
 * An item stays with its owner unless that has more than its quota, so little moves. The members act on the result at
 * different times, so it is also stable: when one of them takes the free items that it was given, the others are still
 * given the same.
 */

export interface Member {
  /** The items that the member owns, or has asked for. */
  readonly claims: ReadonlySet<string>;
  /** The items that the member can run, if it has a fixed list. Lists differ during a deployment that changes them. */
  readonly items?: ReadonlySet<string> | undefined;
}

export interface Plan {
  /** The items that the member keeps or takes. */
  readonly share: readonly string[];
  /** The items that it has beyond its quota. Others take them only after it has given them up. */
  readonly excess: readonly string[];
}

/**
 * @param members - All members, oldest first. If two claim an item, the older one keeps it.
 * @param items - The items that `self` can run, in an order on which all members agree.
 */
export function planFor(self: Member, members: readonly Member[], items: readonly string[]): Plan {
  const canRun = (member: Member, item: string): boolean => member.items?.has(item) ?? true;
  // The items that the same members can run are divided by themselves.
  const groups = Map.groupBy(items, (item) => members.map((member) => Number(canRun(member, item))).join(""));
  const plans = Array.from(groups.values(), (group) => {
    const able = members.filter((member) => canRun(member, group[0]!));
    return divide(self, able, group);
  });
  return { share: plans.flatMap(({ share }) => share), excess: plans.flatMap(({ excess }) => excess) };
}

function divide(self: Member, members: readonly Member[], items: readonly string[]): Plan {
  const owned = Map.groupBy(items, (item) => members.find(({ claims }) => claims.has(item)));
  const countOf = (member: Member): number => owned.get(member)?.length ?? 0;
  const least = Math.floor(items.length / members.length);
  // The remainder goes first to the members that have that many already.
  const larger = new Set(
    members
      .toSorted((a, b) => Number(countOf(b) > least) - Number(countOf(a) > least))
      .slice(0, items.length % members.length),
  );
  const quotaOf = (member: Member): number => least + Number(larger.has(member));
  const needOf = (member: Member): number => Math.max(0, quotaOf(member) - countOf(member));
  const start = members.slice(0, members.indexOf(self)).reduce((sum, member) => sum + needOf(member), 0);
  const [own = [], free = []] = [owned.get(self), owned.get(undefined)];
  return {
    share: [...own.slice(0, quotaOf(self)), ...free.slice(start, start + needOf(self))],
    excess: own.slice(quotaOf(self)),
  };
}
