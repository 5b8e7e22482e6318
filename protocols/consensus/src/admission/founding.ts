/**
 * How empty disks agree to found a cluster (admission-A1), and which of two clusters counts (admission-A2,
 * admission-A8).
 *
 * There is no coordinator that could be lost halfway. Each founder keeps a *view* of the founders' disks, stores it,
 * and sends it to the others, who merge it into theirs. A view only grows. A founder decides when every disk in its
 * view has reported that same view. This is lattice agreement (Attiya, Herlihy and Rachman, 1995): the views of one
 * disk form a chain, and a disk that has decided reports no later view, so no later view that contains it can be
 * decided.
 */

import { fingerprint, type NodeId } from "@quorate/kernel";

import type { Continuation } from "../replica/fence.ts";
import { isSame } from "./same.ts";
import type {
  AdmissionConfig,
  ClusterIdentity,
  FoundingDisk,
  Mismatch,
  Origin,
  PersistentState,
  Report,
} from "./vocabulary.ts";

/** The origin of a cluster that begins empty and replaces none. */
export const NO_ORIGIN: Origin = Object.freeze({ state: "", replaces: [], settings: "" });

/** Ends the id of an initial state on which a cluster begins with a fence. */
const FENCED = "-fenced";

/**
 * Marks the id of an initial state as that of older data, so that its cluster begins with a fence (replica-S35). The
 * mark is part of the origin, so founders that disagree on it found nothing.
 */
export function fencedState(state: string): string {
  return state + FENCED;
}

/**
 * Returns what a group's replica needs for its fence, or undefined if it needs none.
 * @param isResumed - Whether the cluster resumes from this disk. The other members need no fence then, because they
 *   join only after it.
 */
export function continuationOf(
  { id: clusterId, origin, disks, resumedMs }: ClusterIdentity,
  isResumed: boolean,
): Continuation | undefined {
  if (resumedMs !== undefined) return isResumed ? { clusterId, sinceMs: resumedMs } : undefined;
  if (!origin.state.endsWith(FENCED)) return undefined;
  // Take the median, so that one founder's wrong clock does not decide.
  const times = disks.map(({ sinceMs }) => sinceMs).toSorted((a, b) => a - b);
  return { clusterId, sinceMs: times[times.length >> 1]! };
}

/** Merges views. Of two disks with the same name, the one with the higher round stays. */
export function mergedView(...views: readonly (readonly FoundingDisk[])[]): readonly FoundingDisk[] {
  const latest = new Map<NodeId, FoundingDisk>();
  for (const founder of views.flat()) {
    const other = latest.get(founder.name);
    const lead = other === undefined ? 1 : founder.round - other.round;
    if (lead > 0 || (lead === 0 && founder.directory > other!.directory)) latest.set(founder.name, founder);
  }
  return [...latest.values()].toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

/** Whether a view, or a cluster's founding disks, contain a member's disk. */
export function hasDisk(view: readonly FoundingDisk[], name: NodeId, directory: string): boolean {
  return view.some((founder) => founder.name === name && founder.directory === directory);
}

/**
 * Returns the identity of the cluster that a view's disks found. Several founders may decide at once, so nothing here
 * is random.
 */
export function identityOf(
  founders: readonly NodeId[],
  disks: readonly FoundingDisk[],
  origin: Origin,
): ClusterIdentity {
  // The hash includes the names of fields, and founders of different releases must compute the same id.
  const hashed = { state: origin.state, replaces: origin.replaces, terms: origin.settings };
  return { id: idOf([disks, hashed]), founders, disks, origin, resumedMs: undefined };
}

/** Whether a disk is empty, or holds exactly what a cluster's logs begin with. */
export function fitsInitialState({ origin, founders }: AdmissionConfig, cluster: ClusterIdentity): boolean {
  return origin.state === "" || (cluster.origin.state === origin.state && isSame(cluster.founders, founders));
}

/** Returns why a disk without a cluster can neither join a node's cluster nor found one with it, if it cannot. */
export function originMismatch(config: AdmissionConfig, state: PersistentState, report: Report): Mismatch | undefined {
  const { cluster, origin, view } = report;
  if (cluster !== undefined && !fitsInitialState(config, cluster)) return "otherState";
  // Two founders must have the same settings, also if the other one has decided since this one last started.
  const isCofounder = view.length > 0 || hasDisk(cluster?.disks ?? [], state.name, state.disk.directory);
  if (!isCofounder || state.view.length === 0) return undefined;
  if (!isSame(origin, config.origin, "settings")) return "otherState";
  const isAgreed = isSame((cluster ?? report).founders, config.founders) && origin.settings === config.origin.settings;
  return isAgreed ? undefined : "otherFounders";
}

/** Hashes `facts`, so that nodes that know the same facts compute the same id. */
export function idOf(facts: unknown): string {
  return fingerprint(facts).toString(16).padStart(16, "0");
}

/**
 * Whether the cluster `a` was founded on purpose, although `b` exists. An empty cluster may have been founded by
 * mistake, because its founders did not hear of the one that they had. One that replaces the other, begins with another
 * state, or has resumed later, is meant to exist.
 */
function isIntended(a: ClusterIdentity, b: ClusterIdentity): boolean {
  if (b.origin.replaces.includes(a.id)) return false;
  if (a.origin.replaces.includes(b.id)) return true;
  return a.origin.state === b.origin.state ? (a.resumedMs ?? -1) > (b.resumedMs ?? -1) : a.origin.state !== "";
}

/** Whether the cluster `own` must give way to `other`, which has served (admission-A8). */
export function isSecond(own: ClusterIdentity, other: ClusterIdentity, hasServed: boolean): boolean {
  return !isIntended(own, other) && (!hasServed || isOlder(other, own));
}

/**
 * Whether a disk without data should join `a` rather than `b`: the later of two intended clusters, or the earlier of
 * two others.
 */
export function outranks(a: ClusterIdentity, b: ClusterIdentity): boolean {
  if (isIntended(a, b)) return !isIntended(b, a) || isOlder(b, a);
  return !isIntended(b, a) && isOlder(a, b);
}

/** Whether the cluster `a` was founded before `b`. */
function isOlder(a: ClusterIdentity, b: ClusterIdentity): boolean {
  const foundedMs = ({ disks }: ClusterIdentity): number => Math.max(...disks.map(({ sinceMs }) => sinceMs));
  return foundedMs(a) === foundedMs(b) ? a.id < b.id : foundedMs(a) < foundedMs(b);
}
