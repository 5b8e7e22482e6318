/** Runs one admission process by hand, so that a test can play all of its peers. */

import { type Context, decode, encode, type NodeId, Random } from "@quorate/kernel";

import { initialConfiguration } from "../membership/changes.ts";
import { Admission } from "./admission.ts";
import { nameOf } from "./disk-ids.ts";
import { NO_ORIGIN } from "./founding.ts";
import type {
  AdmissionConfig,
  AdmissionMessage,
  AdmissionRequest,
  AdmissionVocabulary,
  ClusterIdentity,
  Contact,
  PersistentState,
  PeerStatus,
  Report,
  GroupMembership,
  AdmissionStatus,
} from "./vocabulary.ts";
import { admissionMessageCodec, persistentStateCodec } from "./wire.ts";

export const FOUNDERS: readonly NodeId[] = ["n1", "n2", "n3"];

export function contactsOf(names: readonly NodeId[]): readonly Contact[] {
  return names.map((name) => ({ name, address: `at-${name}` }));
}

export function clusterAt(sinceMs: number): ClusterIdentity {
  const disks = FOUNDERS.map((name) => ({ name, round: 1, directory: `disk-${name}`, sinceMs }));
  return { id: `cluster-${sinceMs}`, founders: FOUNDERS, disks, origin: NO_ORIGIN, resumedMs: undefined };
}

/** Returns the memberships of a cluster with one group. */
export function membershipsOf(
  voters: readonly NodeId[],
  index: number,
  removed: readonly NodeId[] = [],
): readonly GroupMembership[] {
  const initial = initialConfiguration({ voters: FOUNDERS });
  return [{ group: 1, initial, configuration: initialConfiguration({ voters, removed }), index, isAgreed: true }];
}

/** Returns the persistent state of a disk in a cluster of the {@link FOUNDERS} that has served. */
export function stateOf(diskId: NodeId, changes: Partial<PersistentState> = {}): PersistentState {
  const name = nameOf(diskId);
  const disk = { directory: `disk-${diskId}`, runCount: 1, run: `run-${diskId}`, startedMs: 0, position: 0 };
  const cluster = { cluster: clusterAt(1), hasServed: true, memberships: membershipsOf(FOUNDERS, 0), lastSeen: [] };
  return {
    name,
    clusterToken: "",
    disk,
    earlier: [],
    view: [],
    diskId,
    leaderRunMs: 0,
    isAdmitted: true,
    quarantine: undefined,
    ...cluster,
    ...changes,
  };
}

/** Returns a report to n1 from the disk that {@link stateOf} describes. It echoes no challenge yet. */
export function reportOf(diskId: NodeId, changes: Partial<Report> = {}): Report {
  const { isAdmitted: _isEntered, quarantine: _ban, ...knowledge } = stateOf(diskId);
  const envelope = {
    to: "n1",
    run: knowledge.disk.run,
    sequence: 1,
    challenge: "c",
    echo: "",
    answers: "",
    accepts: "",
  };
  const contacts = contactsOf([...new Set([...FOUNDERS, knowledge.name])]);
  return {
    type: "report",
    ...knowledge,
    ...envelope,
    isQuarantined: false,
    hasLeader: true,
    origin: changes.cluster?.origin ?? NO_ORIGIN,
    end: undefined,
    approvedPlan: "",
    founders: FOUNDERS,
    address: `at-${knowledge.name}`,
    contacts,
    proposedIds: [],
    ...changes,
  };
}

export function configOf(name: NodeId, changes: Partial<AdmissionConfig> = {}): AdmissionConfig {
  return {
    run: `now-${name}`,
    clusterToken: "",
    contacts: contactsOf(FOUNDERS),
    address: `at-${name}`,
    founders: FOUNDERS,
    founding: "all",
    foundsAlone: false,
    mayRejoin: true,
    origin: NO_ORIGIN,
    resumesUnasked: false,
    storedGroups: [],
    isDamaged: false,
    position: 0,
    wallMs: 0,
    ...changes,
  };
}

/** The node n1, with an instant disk and at first one group. All that it sends and stores passes through the codecs. */
export class TestNode {
  status!: AdmissionStatus;
  state!: PersistentState;
  readonly sent: { readonly to: NodeId; readonly message: AdmissionMessage }[] = [];
  /** The timers that the process has set. Only {@link fire} makes one expire. */
  readonly timers: Set<string> = new Set();
  private readonly process: Admission;
  private readonly ctx: Context<AdmissionVocabulary> & { now: number };
  private sequence = 0;

  constructor(state: PersistentState | undefined, config: Partial<AdmissionConfig> = {}) {
    const random = new Random(1);
    const send = (to: NodeId, message: AdmissionMessage): void => {
      this.sent.push({ to, message: decode(admissionMessageCodec, encode(admissionMessageCodec, message)) });
    };
    const output = (status: AdmissionStatus): void => void (this.status = status);
    const persist = (record: PersistentState): number => (
      (this.state = decode(persistentStateCodec, encode(persistentStateCodec, record))),
      0
    );
    const nothing = (): void => {};
    const ignored = { reply: nothing, replyEagerly: nothing, checkpoint: nothing, note: nothing };
    const timers = { now: 0, setTimer: (timer: string) => void this.timers.add(timer), cancelTimer: nothing };
    const effects = { send, sendEagerly: send, output, outputEagerly: output, persist };
    this.ctx = { self: "n1", choose: (count) => random.below(count), ...ignored, ...timers, ...effects };
    this.process = new Admission(configOf("n1", config));
    if (state !== undefined) this.process.recover(state);
    this.process.onStart(this.ctx);
    this.setLeader("none");
  }

  /** Delivers requests in one turn. */
  tell(...requests: readonly AdmissionRequest[]): void {
    for (const request of requests) this.process.onRequest(this.ctx, 1, request);
    this.process.onIdle(this.ctx);
  }

  setLeader(leader: "self" | "other" | "none", ids: readonly number[] = [1]): void {
    const groups = ids.map((group) => ({ group, leader, committed: undefined }));
    this.tell({ type: "host", groups, contacts: contactsOf(FOUNDERS) });
  }

  /** Lets this many seconds pass. */
  tick(times: number = 1): void {
    for (let i = 0; i < times; i++) {
      this.ctx.now += 1000;
      this.fire("tick");
    }
  }

  fire(timer: AdmissionVocabulary["Timer"]): void {
    this.process.onTimer(this.ctx, timer);
    this.process.onIdle(this.ctx);
  }

  /** Delivers a message as it is, so that a report counts as coming from elsewhere. */
  receive(from: NodeId, message: AdmissionMessage): void {
    this.process.onMessage(this.ctx, from, message);
    this.process.onIdle(this.ctx);
  }

  /** Delivers a report from a node that receives what is sent to its member's address. */
  hear(report: Report): void {
    if (this.peer(report.name) === undefined) this.receive(report.name, report);
    this.receive(report.name, { ...report, sequence: ++this.sequence, echo: this.challengeTo(report.name) });
  }

  challengeTo(name: NodeId): string {
    const challenges = this.sent.map(({ to, message }) =>
      to === name && "challenge" in message ? message.challenge : "",
    );
    return challenges.findLast((challenge) => challenge !== "") ?? "";
  }

  peer(name: NodeId): PeerStatus | undefined {
    return this.status.peers.find((peer) => peer.name === name);
  }
}
