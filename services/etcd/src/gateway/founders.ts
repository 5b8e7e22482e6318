/**
 * The input for the ids of the founders and of the cluster. All members must compute the same ids, at every start. What they
 * are certain to share is the names of the founders and the cluster token: the handshake compares these, but no addresses.
 *
 * etcd computes ids from peer URLs. For the same ids, the token of a cluster that `quorate etcd` founds ends with the
 * scheme of the founders' URLs and a hash of them. So founders with other URLs refuse each other, as in etcd. Ids of other
 * clusters are computed from names.
 */

import { createHash } from "node:crypto";

import type { NodeId } from "@quorate/kernel";
import { formatUrl, type ServerUrl } from "@quorate/net";
import type { Member } from "@quorate/service";

import type { MemberUrls } from "./members.ts";

/** A token has at most 128 characters. */
const GIVEN_LENGTH = 100;

/** @param given - The value of `--initial-cluster-token`. */
export function foundingToken(given: string, founders: readonly ServerUrl[]): string {
  const token = given.length > GIVEN_LENGTH ? hashOf(given) : given;
  const urls = founders.map(formatUrl).toSorted();
  return `${token}@${founders[0]!.isSecure ? "https" : "http"}-${hashOf(urls.join())}`;
}

/** The texts that stand for the peer URLs of the founders and for the token in etcd's computation of ids. */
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
