import type { Context, Vocabulary } from "@quorate/kernel";

import type { MemberRecord } from "./member.ts";
import type { MemberStates } from "./member-state.ts";

/** A source of random choices. Every process context is one. */
export type Chooser = Pick<Context<Vocabulary>, "choose">;

/** Picks up to `count` distinct random members that match `filter`, excluding this node. */
export function randomMembers(
  ctx: Chooser,
  { table, self }: MemberStates,
  count: number,
  filter: (member: MemberRecord) => boolean,
): readonly MemberRecord[] {
  const { slots } = table;
  const chosen: MemberRecord[] = [];
  if (slots < 3 * count) {
    // In a small cluster, filter the whole table, because sampling random slots could miss the only members that match.
    const candidates = table.all().filter((member) => member !== self && filter(member));
    while (candidates.length > 0 && chosen.length < count) {
      chosen.push(...candidates.splice(ctx.choose(candidates.length), 1));
    }
    return chosen;
  }
  for (let tried = 0; tried < 3 * slots && chosen.length < count; tried++) {
    const member = table.at(ctx.choose(slots));
    if (member === undefined || member === self || chosen.includes(member)) continue;
    if (filter(member)) chosen.push(member);
  }
  return chosen;
}
