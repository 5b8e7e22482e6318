/**
 * Derives the members from the `server.N` lines in all servers' `zoo.cfg` files. During a rolling restart the files
 * differ. A list takes effect once a majority of the voters runs with it, so one wrong file changes nothing.
 */

import { type ConfiguredServer, hasWildcards } from "./configured-servers.ts";

/** The name of the setting through which servers compare their `server.N` lines. */
export const LISTING = "the list of server.N lines";

/** What one server has observed about the others, as input for {@link nextServers}. */
export interface Observations {
  /** Whether a majority of the voters has the same `server.N` lines as this server. */
  readonly isAgreed: boolean;
  readonly isLeader: boolean;
  /** Whether a server has been unreachable for some time. */
  readonly isGone: (id: number) => boolean;
}

/**
 * Formats a list for comparison between servers. It has only numbers and roles, because addresses may differ between
 * the files of a working ensemble.
 */
export function listingOf(servers: readonly ConfiguredServer[]): string {
  return byNumber(servers)
    .map(({ id, isObserver }) => (isObserver ? `${id} (observer)` : id))
    .join(", ");
}

/**
 * Computes the next list of servers for `/zookeeper/config`. Only the leader changes addresses and removes servers.
 *
 * A server that is missing from our `zoo.cfg` stays as an observer for as long as it runs. It may be a new server that
 * the operator is adding in a rolling restart, which has not reached us yet.
 */
export function nextServers(
  present: readonly ConfiguredServer[],
  listed: readonly ConfiguredServer[],
  { isAgreed, isLeader, isGone }: Observations,
): readonly ConfiguredServer[] {
  const kept = present.flatMap((server) => {
    const line = listed.find(({ id }) => id === server.id);
    if (line === undefined && isAgreed && isLeader && server.isObserver && isGone(server.id)) return [];
    const located = isLeader && line !== undefined && !hasWildcards([line]) ? line : server;
    return { ...located, isObserver: isAgreed ? (line?.isObserver ?? true) : server.isObserver };
  });
  const added = isAgreed ? listed.filter(({ id }) => !present.some((each) => each.id === id)) : [];
  return byNumber([...kept, ...added]);
}

export function byNumber(servers: readonly ConfiguredServer[]): readonly ConfiguredServer[] {
  return servers.toSorted((a, b) => a.id - b.id);
}
