/**
 * The Maintenance service: status, hashes, alarms, snapshots, defragmentation and leader transfer.
 *
 * Compacted history is normally removed in the background, and its disk space is reused. Defragmentation removes all of
 * it at once and gives the space back. A member that has reached a quota lists the NOSPACE alarm until it has room
 * again.
 */

import { type ServerCall, Status } from "@quorate/grpc";
import { type Group } from "@quorate/host";

import { ALARM } from "../state/alarms.ts";
import { alarmCommand } from "../state/commands.ts";
import { type EtcdResult } from "../state/results.ts";
import { type EtcdStore } from "../state/store.ts";
import { CLUSTER_VERSION, ETCD_VERSION } from "../version.ts";
import { type AlarmMember, METHODS } from "../wire/methods.ts";
import { needsRoot } from "./auth/callers.ts";
import { type Calls, fail } from "./calls.ts";
import { type Capacity } from "./capacity.ts";
import { type Headers } from "./headers.ts";
import { type LeaderGate } from "./leader-gate.ts";
import { respondAfter, swept } from "./long-work.ts";
import { type MemberList } from "./members.ts";
import { SnapshotStream } from "./snapshot.ts";
import type { OperatorGate } from "./operator-gate.ts";
import { inSteps } from "./steps.ts";

const ALARM_GET = 0;
/** How long a snapshot waits for a linearizable read before it uses the local state anyway. */
const READ_MS = 3000;
const ALARM_ACTIVATE = 1;
const ALARM_NAMES = ["NONE", "NOSPACE", "CORRUPT"];
const DOWNGRADE_CANCEL = 2;
const TRANSFER_TIMED_OUT = "etcdserver: request timed out, leader transfer took too long";

export class MaintenanceService {
  private readonly store: EtcdStore;
  private readonly group: Group<EtcdResult>;
  private readonly memberList: MemberList;
  private readonly calls: Calls;
  private readonly headers: Headers;
  private readonly capacity: Capacity;

  constructor(
    store: EtcdStore,
    group: Group<EtcdResult>,
    memberList: MemberList,
    calls: Calls,
    headers: Headers,
    capacity: Capacity,
  ) {
    this.store = store;
    this.group = group;
    this.memberList = memberList;
    this.calls = calls;
    this.headers = headers;
    this.capacity = capacity;
  }

  register(gate: LeaderGate, operators: OperatorGate): void {
    const path = (method: string): string => `/etcdserverpb.Maintenance/${method}`;
    gate.unary(path("Status"), (call) => this.status(call));
    gate.unary(path("Alarm"), (call, message) => this.alarm(call, message, operators));
    operators.unary(path("Defragment"), (call) => {
      const work = swept(call, this.store, true).then(() => (call.done ? undefined : this.group.defragment()));
      respondAfter(call, work, () => {
        call.respond(METHODS.defragment.response.toBytes({ header: this.header() }));
      });
    });
    operators.unary(path("Hash"), (call) => this.hash(call));
    operators.unary(path("Snapshot"), (call) => void this.snapshot(call));
    operators.unary(path("HashKV"), (call, message) => this.hashKv(call, message));
    operators.unary(path("MoveLeader"), (call, message) => this.moveLeader(call, message));
    operators.unary(path("Downgrade"), (call, message) => downgrade(call, message));
  }

  private header(): ReturnType<Headers["at"]> {
    return this.headers.at(this.store.revision);
  }

  private status(call: ServerCall): void {
    const { role, term, leader, commitIndex, appliedIndex } = this.group.status();
    const { total } = this.store.sizes();
    const response = METHODS.status.response.create({
      header: this.header(),
      version: ETCD_VERSION,
      storageVersion: CLUSTER_VERSION,
      downgradeInfo: { enabled: false, targetVersion: "" },
      // Tools compare `dbSize` with the quota. Free space in our files does not count against it, so it is left out.
      dbSize: total,
      dbSizeInUse: total,
      dbSizeQuota: this.capacity.bytes,
      leader: this.memberList.members.find(({ node }) => node === leader)?.id ?? "",
      raftIndex: commitIndex,
      raftTerm: term,
      raftAppliedIndex: appliedIndex,
      errors: this.errors(leader !== undefined),
      isLearner: role === "learner",
    });
    call.respond(METHODS.status.response.toBytes(response));
  }

  private errors(hasLeader: boolean): readonly string[] {
    const alarms = this.alarms().map(({ memberId, alarm }) => {
      return `memberID:${BigInt(`0x${memberId}`)} alarm:${ALARM_NAMES[alarm] ?? alarm} `;
    });
    return hasLeader ? alarms : ["etcdserver: no leader", ...alarms];
  }

  /** The alarms that clients have raised, and NOSPACE if this member has reached its quota. */
  private alarms(kind: number = ALARM.none): readonly AlarmMember[] {
    const { id } = this.memberList.self;
    const raised = this.store.alarms.all.map(({ member: memberId, kind: alarm }) => {
      return { memberId, alarm };
    });
    const isListed = raised.some(({ memberId, alarm }) => {
      return memberId === id && alarm === ALARM.noSpace;
    });
    const own = { memberId: id, alarm: ALARM.noSpace };
    const all = this.capacity.isFull && !isListed ? [...raised, own] : raised;
    return all.filter(({ alarm }) => kind === ALARM.none || kind === alarm);
  }

  private alarm(call: ServerCall, message: Buffer, operators: OperatorGate): void {
    const { action, memberId: member, alarm: kind } = METHODS.alarm.request.decode(message);
    const respond = (alarms: readonly AlarmMember[]): void => {
      call.respond(METHODS.alarm.response.toBytes({ header: this.header(), alarms }));
    };
    if (action === ALARM_GET) {
      // Read linearizably, so that the list has every alarm raised before. etcd achieves this by sending the request
      // through its log.
      return this.calls.whenReadable(call, undefined, () => respond(this.alarms(kind)));
    }
    if (operators.refuses(call)) return;
    if (kind === ALARM.none) return respond([]);
    const command = alarmCommand({ member, kind, raised: action === ALARM_ACTIVATE });
    this.calls.execute(call, command, (result) => {
      if (result.type !== "alarm") return;
      respond(result.changed === undefined ? [] : [{ memberId: member, alarm: kind }]);
    });
  }

  /** Streams a snapshot of the store. It contains every acknowledged write, unless the cluster has no majority. */
  private async snapshot(call: ServerCall): Promise<void> {
    await this.group.read("linearizable", READ_MS).catch(() => undefined);
    // Make a local read as well, only to wait for any large command that is half applied.
    this.group.whenReadable("local", ({ type }) => {
      if (type !== "readable") return call.finish(Status.unavailable, "etcdserver: server stopped");
      // Check the permission again, because the linearizable read may have brought changes to users or roles.
      if (call.done || this.calls.refuses(call, needsRoot)) return;
      const database = this.store.database();
      new SnapshotStream(call, this.group, database, this.header(), CLUSTER_VERSION).continue();
    });
  }

  /** Answers with the hash of this member's own state, which needs no majority. */
  private hash(call: ServerCall): void {
    // Wait for any large command that is half applied, because such a state belongs to no revision.
    this.group.whenReadable("stale", ({ type }) => {
      if (type !== "readable") return call.finish(Status.unavailable, "etcdserver: server stopped");
      const hash = this.store.digest() % 2 ** 32;
      call.respond(METHODS.hash.response.toBytes({ header: this.header(), hash }));
    });
  }

  private hashKv(call: ServerCall, message: Buffer): void {
    const steps = this.store.hashInSteps(METHODS.hashKV.request.decode(message).revision);
    respondAfter(
      call,
      inSteps(steps, () => !call.done),
      (result) => {
        if (result === undefined) return;
        if (result.type === "error") return fail(call, result);
        const { hash, compactRevision, hashRevision, revision } = result;
        const header = this.headers.at(revision);
        call.respond(METHODS.hashKV.response.toBytes({ header, hash, compactRevision, hashRevision }));
      },
    );
  }

  private moveLeader(call: ServerCall, message: Buffer): void {
    const { targetId } = METHODS.moveLeader.request.decode(message);
    const target = this.memberList.members.find(({ id }) => id === targetId);
    if (!this.group.isLeader) {
      return call.finish(Status.failedPrecondition, "etcdserver: not leader");
    }
    if (target === undefined) {
      return call.finish(Status.failedPrecondition, "etcdserver: bad leader transferee");
    }
    const moved = this.group.transfer(target.node).then((leader) => leader === target.node);
    const answer = (): void => {
      call.respond(METHODS.moveLeader.response.toBytes({ header: this.header() }));
    };
    this.calls.follow(call, moved, (done) => {
      if (done) answer();
      else call.finish(Status.unavailable, TRANSFER_TIMED_OUT);
    });
  }
}

/** Rejects every downgrade request. No earlier version of etcd's API is served, so there is no valid target. */
function downgrade(call: ServerCall, message: Buffer): void {
  const { action, version } = METHODS.downgrade.request.decode(message);
  if (action === DOWNGRADE_CANCEL) {
    return call.finish(Status.failedPrecondition, "etcdserver: no inflight downgrade job");
  }
  const fault = /^\d+\.\d+(?:\.\d+)?$/.test(version)
    ? "invalid downgrade target version"
    : "wrong downgrade target version format";
  call.finish(Status.invalidArgument, `etcdserver: ${fault}`);
}
