/** The four-letter word `dump`: sessions, their ephemeral nodes, and connections. */

import { hex } from "../state/session-id.ts";
import type { ServerView } from "./view.ts";

/**
 * The text that describes a session or connection, and the wall-clock time at which the session or connection expires
 * if its client stays silent.
 */
type Expiring = readonly [text: string, expiresMs: number];

/** Returns the lines of the answer to `dump`. As in ZooKeeper, only a leader shows when sessions expire. */
export function dump({ store: { sessions, tree }, clients, role }: ServerView): readonly string[] {
  const all = sessions.all();
  const owners = all.filter(({ id }) => tree.ephemeralsOf(id).length > 0);
  const connections = Array.from(clients, ({ from, session, activeAt, timeoutMs }): Expiring => {
    const activeMs = session === 0 ? Date.now() : performance.timeOrigin + activeAt;
    return [`ip: /${from} sessionId: ${hex(session)}`, activeMs + timeoutMs];
  });
  const tracked =
    role.mode === "leader" || role.mode === "standalone"
      ? byExpiry(
          "Session",
          all.map(({ id, renewedMs, timeoutMs }) => [hex(id), renewedMs + timeoutMs]),
        )
      : [`Global Sessions(${all.length}):`, ...all.map(({ id, timeoutMs }) => `${hex(id)}\t${timeoutMs}ms`)];
  return [
    "SessionTracker dump:",
    ...tracked,
    "ephemeral nodes dump:",
    `Sessions with Ephemerals (${owners.length}):`,
    ...owners.map(({ id }) => [`${hex(id)}:`].concat(tree.ephemeralsOf(id)).join("\n\t")),
    "Connections dump:",
    ...byExpiry("Connections", connections),
  ];
}

/** Groups items by the second in which they expire. */
function byExpiry(title: string, items: readonly Expiring[]): readonly string[] {
  const sets = new Map<string, string[]>();
  for (const [text, expiresMs] of items.toSorted(([, a], [, b]) => a - b)) {
    sets.getOrInsert(inJavaFormat(expiresMs), []).push(text);
  }
  const listed = Array.from(sets, ([date, texts]) => [`${texts.length} expire at ${date}:`, ...texts].join("\n\t"));
  return [`${title} Sets (${sets.size})/(${items.length}):`, ...listed];
}

/** Formats a time as Java's `Date` does, such as `Tue Dec 29 09:21:02 UTC 2026`. */
function inJavaFormat(timeMs: number): string {
  const [weekday, day, month, year, time] = new Date(timeMs).toUTCString().split(/,? /);
  return [weekday, month, day, time, "UTC", year].join(" ");
}
