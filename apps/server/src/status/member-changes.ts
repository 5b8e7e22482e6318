/** Describes a membership change in words, for the event history that the leader keeps. */

import type { Member } from "@quorate/host";

const PARTS: Readonly<Record<Member["part"], string>> = {
  voter: "a voter",
  learner: "a learner",
  promotable: "a learner that will vote",
  leaving: "a voter until the change is complete",
};

export function memberChanges(before: readonly Member[], after: readonly Member[]): readonly string[] {
  const parts = new Map(before.map(({ node, part }) => [node, part]));
  const changes = after.flatMap(({ node, part }) => {
    const earlier = parts.get(node);
    parts.delete(node);
    if (earlier === part) return [];
    return [`${earlier === undefined ? "added" : "made"} ${node} ${earlier === undefined ? "as " : ""}${PARTS[part]}`];
  });
  return [...changes, ...Array.from(parts.keys(), (node) => `removed ${node}`)];
}
