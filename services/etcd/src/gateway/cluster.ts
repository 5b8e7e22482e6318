/**
 * The Cluster service: lists and changes the members.
 *
 * There are two differences from etcd. A new voter starts as a learner and becomes a voter once it
 * has caught up, so it never weakens the cluster; it is not listed as a learner, since it needs no
 * promotion. And a member has only one peer URL.
 */

import { type ServerCall, Status, type StatusCode } from "@quorate/grpc";
import { type ChangeMembers, type MemberProblem, unstartedMember } from "@quorate/host";
import { type MembershipChange } from "@quorate/consensus";
import { formatAddress, parseUrl } from "@quorate/net";

import { METHODS } from "../wire/methods.ts";
import { type EtcdStore } from "../state/store.ts";
import { needsRoot } from "./auth/callers.ts";
import { type Calls } from "./calls.ts";
import { type Headers } from "./headers.ts";
import { type LeaderGate } from "./leader-gate.ts";
import type { OperatorGate } from "./operator-gate.ts";
import { type KnownMember, newId, type MemberList } from "./members.ts";

export interface ClusterServiceOptions {
  readonly memberList: MemberList;
  readonly change: ChangeMembers;
  /** Maximum number of learners, or undefined for no limit. */
  readonly maxLearners: number | undefined;
  readonly token: string;
  readonly store: EtcdStore;
  readonly calls: Calls;
  readonly headers: Headers;
}

type Refusal = readonly [StatusCode, string];

const REFUSALS: { readonly [P in MemberProblem]: Refusal } = {
  unknownMember: [Status.notFound, "etcdserver: member not found"],
  alreadyMember: [Status.failedPrecondition, "etcdserver: member ID already exist"],
  usedName: [Status.failedPrecondition, "etcdserver: member ID already exist"],
  wrongRole: [Status.failedPrecondition, "etcdserver: can only promote a learner member"],
  noVoters: [Status.failedPrecondition, "etcdserver: re-configuration failed due to not enough started members"],
  lagging: [Status.failedPrecondition, "etcdserver: can only promote a learner member which is in sync with leader"],
  foundsAlone: [Status.failedPrecondition, "etcdserver: a single node needs --cluster before its cluster can grow"],
  // etcd queues concurrent membership changes. Quorate rejects the second one with an error that clients can retry.
  outdated: [Status.unavailable, "etcdserver: unhealthy cluster"],
  pending: [Status.unavailable, "etcdserver: unhealthy cluster"],
  notReady: [Status.unavailable, "etcdserver: unhealthy cluster"],
  // These problems only occur when switching between consensus engines, which etcd's API cannot request.
  unknownEngine: [Status.unavailable, "etcdserver: unhealthy cluster"],
  sameEngine: [Status.unavailable, "etcdserver: unhealthy cluster"],
  quorum: [Status.unavailable, "etcdserver: unhealthy cluster"],
};
const BAD_URLS: Refusal = [Status.invalidArgument, "etcdserver: given member URLs are invalid"];
const SEVERAL_URLS: Refusal = [Status.invalidArgument, "etcdserver: a member has only one peer URL"];
const TOO_MANY_LEARNERS: Refusal = [Status.failedPrecondition, "etcdserver: too many learner members in cluster"];
const URLS_TAKEN: Refusal = [Status.failedPrecondition, "etcdserver: Peer URLs already exists"];

export class ClusterService {
  private readonly options: ClusterServiceOptions;

  constructor(options: ClusterServiceOptions) {
    this.options = options;
  }

  register(gate: LeaderGate, operators: OperatorGate): void {
    const path = (method: string): string => `/etcdserverpb.Cluster/${method}`;
    gate.unary(path("MemberList"), (call, message) => this.list(call, message));
    operators.unary(path("MemberAdd"), (call, message) => this.add(call, message));
    operators.unary(path("MemberRemove"), (call, message) => this.remove(call, message));
    operators.unary(path("MemberUpdate"), (call, message) => this.update(call, message));
    operators.unary(path("MemberPromote"), (call, message) => this.promote(call, message));
  }

  private list(call: ServerCall, message: Buffer): void {
    const { linearizable } = METHODS.memberList.request.decode(message);
    const answer = (): void => this.respond(call, this.options.memberList.members);
    if (linearizable) this.options.calls.whenReadable(call, undefined, answer);
    else answer();
  }

  private add(call: ServerCall, message: Buffer): void {
    const { peerUrls, isLearner } = METHODS.memberAdd.request.decode(message);
    const { memberList, token, store, headers } = this.options;
    const address = this.addressIn(call, peerUrls, undefined);
    if (address === undefined) return;
    const id = newId(peerUrls, token, Date.now());
    const node = unstartedMember(id);
    const as = isLearner ? "learner" : "voter";
    const change = { type: "add", node, as, address: memberList.addressOf({ node, id }, address) } as const;
    this.change(call, change, () => {
      const member = { id, name: "", peerUrls, clientUrls: [], isLearner };
      const others = memberList.members.filter((each) => each.id !== id);
      const members = [...others, member];
      const header = headers.at(store.revision);
      call.respond(METHODS.memberAdd.response.toBytes({ header, member, members }));
    });
  }

  private remove(call: ServerCall, message: Buffer): void {
    const member = this.find(call, METHODS.memberRemove.request.decode(message).id);
    if (member === undefined) return;
    this.change(call, { type: "remove", node: member.node }, () => {
      this.respond(
        call,
        this.options.memberList.members.filter(({ id }) => id !== member.id),
      );
    });
  }

  private promote(call: ServerCall, message: Buffer): void {
    const member = this.find(call, METHODS.memberPromote.request.decode(message).id);
    if (member === undefined) return;
    if (!member.isLearner) return refuse(call, REFUSALS.wrongRole);
    this.change(call, { type: "promote", node: member.node }, () => {
      this.respond(call, this.with({ ...member, isLearner: false }));
    });
  }

  private update(call: ServerCall, message: Buffer): void {
    const { id, peerUrls } = METHODS.memberUpdate.request.decode(message);
    const member = this.find(call, id);
    if (member === undefined) return;
    const address = this.addressIn(call, peerUrls, member);
    if (address === undefined) return;
    const described = this.options.memberList.addressOf(member, address);
    this.change(call, { type: "describe", node: member.node, address: described }, () => {
      this.respond(call, this.with({ ...member, peerUrls }));
    });
  }

  private find(call: ServerCall, id: string): KnownMember | undefined {
    const member = this.options.memberList.members.find((each) => each.id === id);
    if (member === undefined) refuse(call, REFUSALS.unknownMember);
    return member;
  }

  /**
   * Returns the member list with one member replaced. This node may not have applied the change yet, so its own list
   * could be stale.
   */
  private with(member: KnownMember): readonly KnownMember[] {
    return this.options.memberList.members.map((each) => (each.id === member.id ? member : each));
  }

  /**
   * Returns the `HOST:PORT` of the request's peer URL. Ends the call with an error unless there is exactly one valid
   * URL that no other member has.
   */
  private addressIn(call: ServerCall, peerUrls: readonly string[], self: KnownMember | undefined): string | undefined {
    const { memberList } = this.options;
    const address = peerUrls.length === 1 ? addressOfUrl(peerUrls[0]) : undefined;
    if (address === undefined) {
      refuse(call, peerUrls.length > 1 ? SEVERAL_URLS : BAD_URLS);
      return undefined;
    }
    const others = memberList.members.filter(({ id }) => id !== self?.id);
    if (others.some((each) => each.peerUrls.some((url) => addressOfUrl(url) === address))) {
      refuse(call, URLS_TAKEN);
      return undefined;
    }
    return address;
  }

  private change(call: ServerCall, change: MembershipChange, onDone: () => void): void {
    const { calls, memberList, maxLearners = Infinity, change: changeMembers } = this.options;
    // Do a linearizable read first. A member that has just started may not know yet that authentication is enabled.
    calls.whenReadable(call, needsRoot, () => {
      const learners = memberList.members.filter(({ isLearner }) => isLearner).length;
      const addsLearner = change.type === "add" && change.as === "learner";
      if (addsLearner && learners >= maxLearners) return refuse(call, TOO_MANY_LEARNERS);
      calls.follow(call, changeMembers(change), (problem) => {
        if (problem === undefined) onDone();
        else refuse(call, REFUSALS[problem]);
      });
    });
  }

  private respond(call: ServerCall, members: readonly KnownMember[]): void {
    const { store, headers } = this.options;
    const header = headers.at(store.revision);
    // The responses to MemberRemove, MemberUpdate and MemberPromote have the same fields.
    call.respond(METHODS.memberList.response.toBytes({ header, members }));
  }
}

function refuse(call: ServerCall, [status, message]: Refusal): void {
  call.finish(status, message);
}

/** Converts a peer URL to an address: `http://HOST:PORT` → `HOST:PORT`, `unix://PATH` → `unix:PATH`. */
function addressOfUrl(text: string = ""): string | undefined {
  const url = /[?#]/.test(text) ? undefined : parseUrl(text);
  return url && formatAddress(url);
}
