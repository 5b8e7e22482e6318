/**
 * Provides the input from which the ids of the cluster and of its founding members are computed. All members must
 * compute the same ids at every start, so the input comes from the cluster's charter and token, and never from a node's
 * own addresses for the others.
 *
 * etcd computes ids from peer URLs. For `quorate etcd` to get the same ids, its founders make those URLs the terms of their
 * charter. Founders with different URLs therefore refuse each other, as in etcd. The ids of other clusters come from names.
 */

import type { Origin } from "@quorate/host";
import type { NodeId } from "@quorate/kernel";
import { formatUrl, type ServerUrl } from "@quorate/net";

import type { Founding } from "./members.ts";

/** Returns the terms on which `quorate etcd` founds a cluster: a line with the name and the peer URL of each founder. */
export function foundingTerms(founders: readonly (ServerUrl & { readonly name: string })[]): string {
  const lines = founders.map((founder) => `${founder.name} ${formatUrl(founder)}`);
  return lines.toSorted().join("\n");
}

/** Returns the inputs for etcd's formulas for ids. */
export function foundingOf(names: readonly NodeId[], { state, replaces, terms }: Origin): Founding {
  const urlOf = (name: NodeId) =>
    terms
      .split("\n")
      .find((line) => line.startsWith(`${name} `))
      ?.slice(name.length + 1);
  const founders = new Map(names.map((name) => [name, { peerUrls: [urlOf(name) ?? name], clientUrls: [] }]));
  return { founders, salt: state + replaces.join() };
}
