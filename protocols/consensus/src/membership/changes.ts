/**
 * Pure functions that validate a membership change and compute the next configuration.
 *
 * Each engine puts the result in force in its own way. Raft uses joint consensus (§6) or a single-server change
 * (dissertation, §4.1). Multi-Paxos uses a stop-sign, and Zab needs quorums of both the old and the new configuration.
 */

import { type NodeId, unreachable } from "@quorate/kernel";

import { nameOf, tagOf } from "../admission/disk-ids.ts";
import type { Configuration, Traits } from "../log/entry.ts";
import { fitsVoters, type Hierarchy } from "./hierarchy.ts";
import { members } from "./quorum.ts";

/** One step of a membership change. A request may contain several steps, which are applied atomically. */
export type MembershipChange =
  /**
   * Adds a node, which starts as a learner. With `as: "voter"`, it is promoted once it has caught up, which a
   * `configuration` output reports.
   */
  | ({ readonly type: "add"; readonly as: "learner" | "voter" } & MemberOptions)
  /** A learner becomes a voter. Refused while it lags. */
  | { readonly type: "promote"; readonly node: NodeId }
  /** A voter becomes a learner. */
  | { readonly type: "demote"; readonly node: NodeId }
  /** A member is removed for good. This may be the leader. */
  | { readonly type: "remove"; readonly node: NodeId }
  /** Makes `voters` the only voters: learners among them are promoted, and other voters are removed. */
  | { readonly type: "replace"; readonly voters: readonly NodeId[] }
  /** Changes the address or the priority of a member. */
  | ({ readonly type: "describe" } & MemberOptions);

/**
 * A member with its address and priority. An omitted field keeps its current value, or takes the default for a new
 * member.
 */
interface MemberOptions {
  readonly node: NodeId;
  readonly address?: string | undefined;
  readonly priority?: number | undefined;
}

/** A change of membership, or a move to another engine, was refused. It has no effect. */
export interface ChangeRefused {
  readonly type: "changeRefused";
  readonly problem: ChangeProblem;
  /** The member that caused the refusal, if the problem concerns a single member. */
  readonly node: NodeId | undefined;
}

export type ChangeProblem =
  /** The node is not a member. */
  | "unknownMember"
  /** The member already has the requested role. */
  | "alreadyMember"
  /** The name belonged to a former member, and names cannot be reused. */
  | "usedName"
  /** Only learners are promoted, and only voters demoted. With hierarchical quorums, the voters are fixed. */
  | "wrongRole"
  /** No voter would be left. */
  | "noVoters"
  /** The member lags too far: as a voter it would delay commits. Try again later. */
  | "lagging"
  /** The configuration has changed since the caller read it, so the request's `basedOn` no longer matches. */
  | "outdated"
  /** Another change is in progress. Try again later. */
  | "pending"
  /** The leader has just been elected (raft-R27). Try again later. */
  | "notReady"
  /** The leader does not support the new engine. */
  | "unknownEngine"
  /** The log already runs on the requested engine. */
  | "sameEngine";

const DEFAULT_PRIORITY = 1;

/** The members of a new cluster: voters, and addresses and priorities other than the defaults. */
export type InitialMembers = Pick<Configuration, "voters"> & Partial<Configuration>;

export function initialConfiguration(founding: InitialMembers): Configuration {
  return frozen({ outgoing: [], learners: [], promotable: [], removed: [], traits: [], ...founding });
}

/** Returns address and priority of a member, or the defaults. */
export function traitsOf({ traits }: Configuration, node: NodeId): Traits {
  return traits.find((one) => one.node === node) ?? { node, address: "", priority: DEFAULT_PRIORITY };
}

/**
 * Applies `changes` in order. The result is never joint.
 *
 * @param isCaughtUp - Whether a learner holds enough of the log to vote.
 * @param hierarchy - If defined, changes of the voters are refused.
 */
export function applyChanges(
  configuration: Configuration,
  changes: readonly MembershipChange[],
  isCaughtUp: (node: NodeId) => boolean,
  hierarchy?: Hierarchy,
): Configuration | ChangeRefused {
  let next: Configuration = { ...configuration, outgoing: [] };
  for (const change of changes) {
    const result = changedOnce(next, change, isCaughtUp);
    if ("problem" in result) return result;
    next = result;
  }
  if (hierarchy !== undefined && !fitsVoters(hierarchy, next)) return refused("wrongRole");
  const mayLead = (node: NodeId): boolean => traitsOf(next, node).priority > 0;
  if (!next.voters.some(mayLead)) return refused("noVoters");
  if (changes.length === 0 || same(next, configuration)) return refused("alreadyMember");
  return frozen(next);
}

function changedOnce(
  now: Configuration,
  change: MembershipChange,
  isCaughtUp: (node: NodeId) => boolean,
): Configuration | ChangeRefused {
  if (change.type === "replace") return replaced(now, change.voters, isCaughtUp);
  const { node } = change;
  const isVoter = now.voters.includes(node);
  const isMember = members(now).includes(node);
  if (change.type === "add") {
    if (isMember) return refused("alreadyMember", node);
    if (now.removed.includes(node)) return refused("usedName", node);
    const promotable = change.as === "voter" ? [...now.promotable, node] : now.promotable;
    return described({ ...now, learners: [...now.learners, node], promotable }, change);
  }
  if (!isMember) return refused("unknownMember", node);
  switch (change.type) {
    case "promote":
      if (isVoter) return refused("wrongRole", node);
      if (!isCaughtUp(node)) return refused("lagging", node);
      return { ...without(now, node), voters: [...now.voters, node] };
    case "demote":
      if (!isVoter) return refused("wrongRole", node);
      return { ...without(now, node), learners: [...now.learners, node] };
    case "remove":
      return {
        ...without(now, node),
        // A member's disk ids only increase, so its earlier ones cannot return, and need not pile up (admission-A3).
        removed: [...now.removed.filter((id) => tagOf(id) === "" || nameOf(id) !== nameOf(node)), node],
        traits: now.traits.filter((one) => one.node !== node),
      };
    case "describe":
      return described(now, change);
    default:
      return unreachable(change);
  }
}

function replaced(
  now: Configuration,
  voters: readonly NodeId[],
  isCaughtUp: (node: NodeId) => boolean,
): Configuration | ChangeRefused {
  let next: Configuration | ChangeRefused = now;
  for (const node of voters) {
    if (now.voters.includes(node)) continue;
    next = changedOnce(next, { type: "promote", node }, isCaughtUp);
    if ("problem" in next) return next;
  }
  for (const node of now.voters) {
    if (voters.includes(node)) continue;
    next = changedOnce(next, { type: "remove", node }, isCaughtUp);
    if ("problem" in next) return next;
  }
  return next;
}

/** Makes a learner a voter. */
export function withPromoted(configuration: Configuration, node: NodeId): Configuration {
  return frozen({ ...without(configuration, node), voters: [...configuration.voters, node] });
}

/**
 * Whether `before` and `after` differ by one voter at most. If so, every majority of the one overlaps every majority of
 * the other, and the change needs no joint consensus (dissertation, §4.1).
 */
export function isSingleStep(before: Configuration, after: Configuration): boolean {
  const come = after.voters.filter((node) => !before.voters.includes(node));
  const gone = before.voters.filter((node) => !after.voters.includes(node));
  return come.length + gone.length <= 1;
}

/** The configuration in which decisions need majorities of both `before` and `after` (Raft §6). */
export function joint(before: Configuration, after: Configuration): Configuration {
  return frozen({ ...after, outgoing: before.voters });
}

/** Ends a joint configuration: only the new voters remain. */
export function withoutOutgoing(configuration: Configuration): Configuration {
  return frozen({ ...configuration, outgoing: [] });
}

function described(now: Configuration, { node, address, priority }: MemberOptions): Configuration {
  const before = traitsOf(now, node);
  const after = { node, address: address ?? before.address, priority: priority ?? before.priority };
  const others = now.traits.filter((one) => one.node !== node);
  const usual = after.address === "" && after.priority === DEFAULT_PRIORITY;
  return { ...now, traits: usual ? others : [...others, after] };
}

function without(configuration: Configuration, node: NodeId): Configuration {
  const rest = (nodes: readonly NodeId[]) => nodes.filter((one) => one !== node);
  const { voters, learners, promotable } = configuration;
  return { ...configuration, voters: rest(voters), learners: rest(learners), promotable: rest(promotable) };
}

function refused(problem: ChangeProblem, node?: NodeId): ChangeRefused {
  return { type: "changeRefused", problem, node };
}

function same(a: Configuration, b: Configuration): boolean {
  return JSON.stringify(sorted(a)) === JSON.stringify(sorted(b));
}

function sorted(configuration: Configuration): Configuration {
  const { voters, outgoing, learners, promotable, removed, traits } = configuration;
  return {
    voters: voters.toSorted(),
    outgoing: outgoing.toSorted(),
    learners: learners.toSorted(),
    promotable: promotable.toSorted(),
    removed: removed.toSorted(),
    traits: traits.toSorted((a, b) => (a.node < b.node ? -1 : 1)),
  };
}

/**
 * Returns a sorted, frozen copy. Sorting makes all nodes encode it alike, and freezing lets copies of a node's state
 * share it.
 */
function frozen(configuration: Configuration): Configuration {
  const result = sorted(configuration);
  for (const list of Object.values(result)) Object.freeze(list);
  for (const one of result.traits) Object.freeze(one);
  return Object.freeze(result);
}
