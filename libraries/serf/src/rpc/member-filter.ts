/** Filters of `serf members`: regular expressions that must match completely, as in Serf. */

import { messageOf } from "@quorate/kernel";
import type { SerfMember } from "@quorate/gossip";
import type { RE2JS } from "re2js";

import { AgentError } from "../agent/files.ts";
import { re2 } from "../wire/regular-expression.ts";

/**
 * Compiles the filters of a request into a predicate on members.
 * @throws AgentError for an invalid expression.
 */
export function memberFilter(request: {
  readonly tags: ReadonlyMap<string, string>;
  readonly status: string;
  readonly name: string;
}): (member: SerfMember) => boolean {
  const tags = [...request.tags].map(([tag, expression]) => [tag, complete(expression)] as const);
  const status = request.status === "" ? undefined : complete(request.status);
  const name = request.name === "" ? undefined : complete(request.name);
  return (member) =>
    tags.every(([tag, expression]) => expression.matcher(member.tags[tag] ?? "").find()) &&
    (status === undefined || status.matcher(member.status).find()) &&
    (name === undefined || name.matcher(member.name).find());
}

function complete(expression: string): RE2JS {
  try {
    // Add `^` and `$` without parentheses, exactly as Serf does. `a|b` thus becomes `^a|b$`, which also matches `ax`.
    // Existing scripts may rely on this quirk.
    return re2().RE2JS.compile(`^${expression}$`);
  } catch (error) {
    throw new AgentError(`Failed to compile regex: ${messageOf(error)}`);
  }
}
