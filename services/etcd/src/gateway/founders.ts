/**
 * Provides the input from which the ids of the cluster and of its founding members are computed. All members must
 * compute the same ids at every start, so the input comes from the cluster's identity and token, and never from a
 * node's own addresses for the others.
 *
 * etcd computes ids from peer URLs. For `quorate etcd` to get the same ids, its founders make those URLs the founding
 * settings of their cluster. Founders with different URLs therefore refuse each other, as in etcd. The ids of other
 * clusters come from names.
 */

import type { Origin } from "@quorate/host";
import type { NodeId } from "@quorate/kernel";
import { formatUrl, type ServerUrl } from "@quorate/net";

import type { Founding } from "./members.ts";

/** Returns the settings on which `quorate etcd` founds a cluster: the peer URL of each founder, as a query string. */
export function foundingSettingsOf(founders: readonly (ServerUrl & { readonly name: string })[]): string {
  const urls = founders.map((founder): [string, string] => [founder.name, formatUrl(founder)]);
  return new URLSearchParams(urls.toSorted(([a], [b]) => (a < b ? -1 : 1))).toString();
}

/** Returns the inputs for etcd's formulas for ids. */
export function foundingOf(names: readonly NodeId[], { state, replaces, settings }: Origin): Founding {
  const urls = new URLSearchParams(settings);
  const founders = new Map(names.map((name) => [name, { peerUrls: [urls.get(name) ?? name], clientUrls: [] }]));
  return { founders, salt: state + replaces.join() };
}
