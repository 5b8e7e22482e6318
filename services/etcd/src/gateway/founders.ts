/**
 * Provides the input from which the ids of the cluster and of its founding members are computed. All members must
 * compute the same ids at every start. When members connect, they compare the founders' names and the cluster token,
 * but no addresses. So only the names and the token are certain to be the same everywhere.
 *
 * etcd computes ids from peer URLs. For `quorate etcd` to get the same ids, all members must agree on those URLs too.
 * So it appends their scheme and a hash of them to the cluster token, and founders with different URLs refuse each
 * other, as in etcd. The ids of other clusters are computed from names.
 */

import { createHash } from "node:crypto";

import type { NodeId } from "@quorate/kernel";
import { formatUrl, type ServerUrl } from "@quorate/net";
import type { Member } from "@quorate/service";

import type { MemberUrls } from "./members.ts";

/**
 * An `--initial-cluster-token` that is longer than this is replaced by its hash. We append a suffix to it, and the
 * result may have at most 128 characters.
 */
const GIVEN_LENGTH = 100;

/**
 * Builds the cluster token for a cluster that `quorate etcd` founds.
 * @param given - The value of `--initial-cluster-token`.
 */
export function foundingToken(given: string, founders: readonly ServerUrl[]): string {
  const token = given.length > GIVEN_LENGTH ? hashOf(given) : given;
  const urls = founders.map(formatUrl).toSorted();
  return `${token}@${founders[0]!.isSecure ? "https" : "http"}-${hashOf(urls.join())}`;
}

/** Returns the inputs for etcd's formula for member ids: each founding member's peer URLs, and the cluster token. */
export function idSources(
  clusterToken: string,
  founders: readonly Member[],
): { readonly members: ReadonlyMap<NodeId, MemberUrls>; readonly clusterToken: string } {
  const [, given = "", scheme] = /^(.*)@(https?)-[0-9a-f]{16}$/s.exec(clusterToken) ?? [];
  const urls = founders.map((founder) => ({ ...founder, isSecure: scheme === "https" }));
  const isByUrl = foundingToken(given, urls) === clusterToken && urls.every(({ port }) => port > 0);
  const members = urls.map((url): [NodeId, MemberUrls] => {
    return [url.name, { peerUrls: [isByUrl ? formatUrl(url) : url.name], clientUrls: [] }];
  });
  return { members: new Map(members), clusterToken: isByUrl ? given : clusterToken };
}

function hashOf(text: string): string {
  return createHash("sha256").update(text).digest("hex").slice(0, 16);
}
