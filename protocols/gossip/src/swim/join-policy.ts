/**
 * Decides which nodes may become members, like memberlist's merge and alive delegates. The check applies to every
 * member in a push/pull, and to every member that gossip announces.
 */

import { unreachable } from "@quorate/kernel";

import type { SwimConfig } from "./config.ts";
import { isPresent, type MemberRecord } from "./member.ts";
import type { MemberTable } from "./member-table.ts";

/** The reason why `member` must not be added to `table`; `undefined` if it may. */
export function refusalOf(
  { joinPolicy, membersMax, wire }: SwimConfig,
  table: MemberTable,
  member: MemberRecord,
): string | undefined {
  if (table.known >= membersMax && table.get(member.name) === undefined) return "too many members";
  switch (joinPolicy.type) {
    case "any":
      return undefined;
    case "named":
      return joinPolicy.names.includes(member.name) ? undefined : "its name is not on the list";
    case "tagged": {
      const tags = wire.unpackTags(member.meta);
      const missing = Object.entries(joinPolicy.tags).find(([tag, value]) => tags[tag] !== value);
      return missing === undefined ? undefined : `it has no tag ${missing.join("=")}`;
    }
    default:
      return unreachable(joinPolicy);
  }
}

/** The reason to reject the members of a push/pull; `undefined` if all may be added. */
export function firstRefusal(
  config: SwimConfig,
  table: MemberTable,
  members: readonly MemberRecord[],
): string | undefined {
  for (const member of members) {
    if (!isPresent(member) || table.get(member.name) === member) continue;
    const refusal = refusalOf(config, table, member);
    if (refusal !== undefined) return `${member.name}: ${refusal}`;
  }
  return undefined;
}
