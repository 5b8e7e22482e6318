/**
 * The members that follow from the lines `server.N` in the files of all servers. During a rolling restart the files
 * differ. A list takes effect when a majority of the voters runs with it, so one wrong file changes nothing.
 */

import { type ConfiguredServer, hasWildcards } from "./configured-servers.ts";

/** The name under which servers compare their lists. */
export const LISTING = "the list of server.N lines";

/** What one server has observed. */
export interface Observations {
  /** Whether a majority of the voters has its list. */
  readonly isAgreed: boolean;
  readonly isLeader: boolean;
  /** Whether a server has been unreachable for some time. */
  readonly isGone: (id: number) => boolean;
}

/** Numbers and roles. Addresses may differ between the files of a working ensemble. */
export function listingOf(servers: readonly ConfiguredServer[]): string {
  return byNumber(servers)
    .map(({ id, isObserver }) => (isObserver ? `${id} (observer)` : id))
    .join(", ");
}

/**
 * The next content of `/zookeeper/config`. A server that is not listed stays as an observer while it runs: it may be new,
 * and have the list that the others get next. Only the leader changes addresses, and removes servers.
 */
export function nextServers(
  present: readonly ConfiguredServer[],
  listed: readonly ConfiguredServer[],
  { isAgreed, isLeader, isGone }: Observations,
): readonly ConfiguredServer[] {
  const kept = present.flatMap((server) => {
    const line = listed.find(({ id }) => id === server.id);
    if (line === undefined && isAgreed && isLeader && server.isObserver && isGone(server.id))
      return [];
    const located = isLeader && line !== undefined && !hasWildcards([line]) ? line : server;
    return { ...located, isObserver: isAgreed ? (line?.isObserver ?? true) : server.isObserver };
  });
  const added = isAgreed ? listed.filter(({ id }) => !present.some((each) => each.id === id)) : [];
  return byNumber([...kept, ...added]);
}

export function byNumber(servers: readonly ConfiguredServer[]): readonly ConfiguredServer[] {
  return servers.toSorted((a, b) => a.id - b.id);
}
