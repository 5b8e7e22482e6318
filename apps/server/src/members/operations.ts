/**
 * The HTTP operations below `/members/` that change a cluster's membership: `add`, `promote`, `step-down`, `remove`,
 * `update`, `claim` and `resume`.
 */

import type { MembershipChange } from "@quorate/consensus";
import { givenName, isUnstartedMember, type Node } from "@quorate/host";
import { formatAddress, parseAddress } from "@quorate/net";
import { done, type Operation, operation, type OperationOutcome, refused } from "@quorate/service";
import * as v from "valibot";

import { PEER } from "../ports.ts";
import type { ClusterMembers, Refusal } from "./cluster-members.ts";
import { isAnyAddress, NODE_NAME } from "./members.ts";

const name = v.pipe(v.string(), v.regex(NODE_NAME, "must be a node's name"));
/**
 * Validates a node's name as it appears in the replicated log. There a name has a suffix, as in `n1+2`, if a removed
 * member had the same name before.
 */
const nameInLog = v.pipe(
  v.string(),
  v.check((text) => NODE_NAME.test(givenName(text)), "must be a node's name"),
);
/** Validates the name of any member, including an unstarted one that was added by address only. */
const anyName = v.pipe(v.string(), v.regex(/^~?[A-Za-z0-9_.-]{1,63}(\+\d+)?$/, "must be a member's name"));
const address = v.pipe(
  v.string(),
  v.check((text) => parseAddress(text) !== undefined, "must be HOST:PORT"),
  v.check(
    (text) => !isAnyAddress(parseAddress(text)?.host ?? ""),
    "must be an address that the other members can connect to",
  ),
);

const claim = v.strictObject({
  name: nameInLog,
  unstarted: v.pipe(v.string(), v.check(isUnstartedMember, "must be vacant")),
});

/**
 * Creates the membership operations. A node calls `claim` when it starts at the address of an unstarted member, to take
 * over that member's slot.
 * @param isClaimOpen - Whether `claim` needs no credential, as after `member add` in an etcd cluster without
 *   certificates. A claim only gives a name to a member that an operator has added, and cannot change its address.
 */
export function memberOperations(members: ClusterMembers, isClaimOpen: boolean = false): readonly Operation[] {
  const change = async (...changes: readonly MembershipChange[]): Promise<OperationOutcome> => {
    return result(await members.change(changes));
  };
  const result = (refusal: Refusal | undefined): OperationOutcome => {
    if (refusal !== undefined) return refused(409, refusal.problem, refusal.reason);
    const list = members.list().map((member) => {
      return { name: member.name, peer: members.addressOf(member, PEER) };
    });
    return done({ members: list });
  };
  /** Returns a refusal if a member other than `node` already has the address `at`. */
  const taken = (at: string, node: string): OperationOutcome | undefined => {
    const found = members.list().find((member) => {
      return member.name !== node && member.port !== 0 && formatAddress(member) === at;
    });
    if (found === undefined) return undefined;
    const why = isUnstartedMember(found.name)
      ? `${found.name} was added there, but its node has not started: start it with --join, or remove ${found.name}`
      : `${found.name} has this address. To swap two members, give one of them an unused address first`;
    return refused(409, "addressTaken", `${at} is taken: ${why}`);
  };
  return [
    operation(
      "/members/add",
      v.strictObject({ name, address, learner: v.optional(v.boolean(), false) }),
      async ({ name: node, address: at, learner }) => {
        const as = learner ? "learner" : "voter";
        return taken(at, node) ?? change({ type: "add", node, as, address: at });
      },
    ),
    operation("/members/promote", v.strictObject({ name: anyName }), ({ name: node }) =>
      change({ type: "promote", node }),
    ),
    operation("/members/step-down", v.strictObject({ name: nameInLog }), async ({ name: node }) =>
      steppedDown(node, await members.stepDown(node)),
    ),
    operation(
      "/members/remove",
      v.strictObject({ name: anyName, dryRun: v.optional(v.boolean(), false) }),
      async ({ name: node, dryRun }) =>
        dryRun ? result(await members.checkRemovable(node)) : change({ type: "remove", node }),
    ),
    operation("/members/update", v.strictObject({ name: anyName, address }), async ({ name: node, address: at }) => {
      // An address in the log may end with a `#note` suffix. Carry it over to the new address.
      const [, note] = members.find(node)?.address.split("#") ?? [];
      const noted = note === undefined ? at : `${at}#${note}`;
      return taken(at, node) ?? change({ type: "describe", node, address: noted });
    }),
    { ...claimOperation(members, change), isOpen: isClaimOpen },
  ];
}

/** Creates the operation that lets a cluster go on after most of its disks were rolled back (admission-A11). */
export function resumeOperation(node: Pick<Node, "admissionStatus" | "resumeCluster">): Operation {
  return operation("/members/resume", v.strictObject({}), async () => {
    const resumeSource = node.admissionStatus?.resumeSource;
    if (resumeSource === undefined) {
      const reason =
        "a cluster can resume only if most of its disks were rolled back, and every voter runs with its disk and with --rejoin. If a voter's disk is lost, see quorate recover --help";
      return refused(409, "noResumeSource", `nothing was changed: ${reason}`);
    }
    node.resumeCluster();
    return done({ resumeSource });
  });
}

/**
 * Creates the `claim` operation. An operator can reserve a member slot for an address, and the node that starts at that
 * address calls `claim` to take the slot. Operators may call it too.
 */
function claimOperation(
  members: ClusterMembers,
  change: (...changes: readonly MembershipChange[]) => Promise<OperationOutcome>,
): Operation {
  return {
    ...operation("/members/claim", claim, async ({ name: node, unstarted }) => {
      const place = members.find(unstarted);
      if (place === undefined) {
        return refused(409, "unknownMember", `${unstarted} is not a member (any more)`);
      }
      const as = place.part === "learner" ? "learner" : "voter";
      const added = { type: "add", node, as, address: place.address } as const;
      return change({ type: "remove", node: unstarted }, added);
    }),
    ownerIn: (body) => {
      const parsed = v.safeParse(claim, body);
      if (!parsed.success) return [];
      const host = members.list().find((member) => member.name === parsed.output.unstarted)?.host;
      return host === undefined ? [] : [givenName(parsed.output.name), host];
    },
  };
}

/**
 * Builds the response to a step-down request.
 * @param leaders - The new leaders by group name.
 */
function steppedDown(node: string, leaders: ReadonlyMap<string, string>): OperationOutcome {
  if (leaders.size > 0) return done({ leaders: Object.fromEntries(leaders) });
  return refused(409, "notLeader", `${node} leads no group`);
}
