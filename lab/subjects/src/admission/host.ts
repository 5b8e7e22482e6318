/**
 * One run of a simulated node: the real admission process and real logs, and between them the duties that
 * `protocols/consensus/src/admission/PROTOCOL.md` gives a host. It decides nothing itself.
 */

import {
  type EngineName,
  type Index,
  type LogRequest,
  members,
  traitsOf,
  type VirtualLog,
  virtualLog,
  type VirtualLogVocabulary,
} from "@quorate/consensus";
import {
  type Admission,
  type AdmissionConfig,
  type AdmissionMessage,
  type AdmissionRequest,
  type AdmissionVocabulary,
  type AdmittedGroup,
  type Contact,
  type GroupSummary,
  nameOf,
  NO_ORIGIN,
  replacementIn,
  type AdmissionStatus,
} from "@quorate/consensus/admission";
import { BoundedMap, type NodeId, type Position, type RequestId, type Vocabulary } from "@quorate/kernel";

import { type Effects, Part } from "./part.ts";
import type { NodeSettings, Stored, Volume } from "./site.ts";
import type { Frame, MachineVocabulary } from "./vocabulary.ts";

/** The interval at which the real hosts tell the admission process about their groups, too. */
const POLL_MS = 100;
/** The id of the host's own requests, whose responses it does not need. */
const OWN_REQUEST = 0;

/** What is the same on all nodes of a run. */
export interface Software {
  readonly Admission: new (config: AdmissionConfig) => Admission;
  readonly engine: EngineName;
  /** Whether the transport can answer the run that has sent a message, as a server's can and a library's cannot. */
  readonly canAnswer: boolean;
  readonly resumesUnasked: boolean;
}

export interface Hardware extends Omit<Effects<MachineVocabulary>, "persist"> {
  persist(stored: Stored): Position;
  /** Sends a frame back to the machine from which another has come, whatever its address leads to. */
  answer(machine: NodeId, frame: Frame): void;
}

interface Start {
  readonly run: string;
  readonly settings: NodeSettings;
  readonly volume: Volume;
  readonly wallMs: number;
}

export class Host {
  readonly run: string;
  readonly settings: NodeSettings;
  readonly volume: Volume;
  readonly logs: Map<number, VirtualLog> = new Map();
  /** The drivers of the groups that have started. */
  readonly running: Map<number, Part<VirtualLogVocabulary>> = new Map();
  status: AdmissionStatus | undefined;
  private readonly admission: Part<AdmissionVocabulary>;
  private readonly hardware: Hardware;
  private readonly canAnswer: boolean;
  /** The machines from which the latest runs have sent something. */
  private readonly senders: BoundedMap<string, NodeId> = new BoundedMap(64);
  /** The addresses in the logs at the last poll, followed by those in the settings. */
  private known: readonly Contact[] = [];
  /** The commit index that was last stored for each group. */
  private readonly committed: Map<number, Index>;
  /** The snapshots that the logs have asked for. They are sent at the next poll, because steps must not nest. */
  private readonly wantedSnapshots: { readonly group: number; readonly to: NodeId }[] = [];
  private isStopped = false;
  /** These stand for what the admission process was last told. */
  private described = "";
  private position = 0;

  constructor({ run, settings, volume, wallMs }: Start, software: Software, hardware: Hardware) {
    const { name, clusterToken, contacts, founders, founding, groups } = settings;
    this.run = run;
    this.settings = settings;
    this.volume = volume;
    this.hardware = hardware;
    this.canAnswer = software.canAnswer;
    this.committed = new Map(volume.committed);
    for (const group of groups) this.logs.set(group, virtualLog(software.engine, { voters: [] }, {}));
    if (!volume.isDamaged) for (const { group, record } of volume.log) this.logs.get(group)?.recover(record);
    const admission = new software.Admission({
      run,
      clusterToken,
      contacts,
      address: contacts.find((contact) => contact.name === name)!.address,
      founders: volume.restored?.founders ?? (volume.isJoiner ? [] : founders),
      founding: volume.restored ? "majority" : founding,
      trustsAnyFounders: founding === "majority",
      foundsAlone: founding === "all" && founders.length === 1,
      mayRejoin: true,
      origin: volume.restored?.origin ?? NO_ORIGIN,
      resumesUnasked: software.resumesUnasked,
      storedGroups: [],
      isDamaged: volume.isDamaged,
      position: this.durablePosition,
      wallMs,
    });
    if (volume.admissionState !== undefined) admission.recover(volume.admissionState);
    this.admission = new Part<AdmissionVocabulary>(name, admission, {
      ...this.effectsOf(0),
      send: (to, message) => this.sendAdmission(to, message),
      persist: (admissionState) => hardware.persist({ type: "admissionState", admissionState }),
      reply: () => {},
      output: (status) => this.onStatus(status),
    });
  }

  start(): void {
    this.admission.process.onStart(this.admission);
    this.poll();
    if (this.volume.isToldToFound) this.tell({ type: "init" });
  }

  tell(request: AdmissionRequest): void {
    if (!this.isStopped) this.admission.process.onRequest!(this.admission, OWN_REQUEST, request);
  }

  ask(group: number, id: RequestId, request: LogRequest): void {
    const part = this.running.get(group);
    part?.process.onRequest!(part, id, request);
  }

  receive(machine: NodeId, frame: Frame): void {
    if (this.isStopped) return;
    if (frame.type === "admission") {
      this.senders.set(frame.run, machine);
      return this.admission.process.onMessage(this.admission, frame.from, frame.message);
    }
    const part = this.running.get(frame.group);
    const isAccepted = frame.run === this.run || frame.run === this.peer(frame.from)?.run;
    if (!isAccepted || frame.toRun !== this.run || frame.toDisk !== part?.self) return;
    if (frame.message.type === "snapshot") this.ask(frame.group, OWN_REQUEST, { ...frame.message, type: "install" });
    else part.process.onMessage(part, frame.fromDisk, frame.message);
  }

  /** @param timer - The number of a group, or 0 for the admission process, then a space and that process's timer. */
  onTimer(timer: string): void {
    if (this.isStopped) return;
    if (timer === "poll") return this.poll();
    const part: Part<Vocabulary> | undefined = timer[0] === "0" ? this.admission : this.running.get(Number(timer[0]));
    part?.process.onTimer!(part, timer.slice(2));
  }

  onDurable(position: Position): void {
    if (!this.isStopped) this.admission.onDurable(position);
    for (const part of this.running.values()) part.onDurable(position);
  }

  onIdle(): void {
    if (!this.isStopped) this.admission.process.onIdle!(this.admission);
    for (const [group, part] of this.running) {
      part.process.onIdle!(part);
      // Multi-Paxos uses a new configuration only while it knows that it is committed, so that must survive a restart.
      const { configurationIndex: index, commitIndex } = this.logs.get(group)!;
      if (index <= commitIndex) this.storeCommitted(group, index);
    }
  }

  private storeCommitted(group: number, index: Index): void {
    if (index <= (this.committed.get(group) ?? 0)) return;
    this.committed.set(group, index);
    this.hardware.persist({ type: "committed", group, index });
  }

  private get durablePosition(): number {
    return this.volume.isDamaged ? 0 : this.volume.log.length;
  }

  private poll(): void {
    // Without the jitter, positions and heartbeats could fill a narrow link just before every append, for ever.
    this.hardware.setTimer("poll", POLL_MS, POLL_MS / 10);
    const groups = [...this.logs].map(([group, log]) => viewOf(group, log, this.running.has(group)));
    const contacts = this.contacts;
    this.known = [...contacts, ...this.settings.contacts];
    const described = JSON.stringify([
      groups.map(({ leader, committed, end, hasDiverged }) => [leader, committed?.index, end, hasDiverged]),
      contacts,
    ]);
    if (described !== this.described) this.tell({ type: "host", groups, contacts });
    this.described = described;
    const position = this.durablePosition;
    if (position !== this.position) this.tell({ type: "position", position });
    this.position = position;
    // A replica stores its commit index now and then (replica-S26).
    for (const group of this.running.keys()) this.storeCommitted(group, this.logs.get(group)!.commitIndex);
    for (const { group, to } of this.wantedSnapshots.splice(0)) this.sendSnapshot(group, to);
    for (const { group, diskId } of this.status?.replacements ?? []) {
      const changes = replacementIn(this.logs.get(group)!.configuration, diskId);
      if (changes.length > 0) this.ask(group, OWN_REQUEST, { type: "reconfigure", changes, basedOn: undefined });
    }
  }

  /** The members in the node's logs, or in its settings while the logs name none. */
  private get contacts(): readonly Contact[] {
    const addresses = new Map<NodeId, string>();
    for (const { configuration } of this.logs.values()) {
      for (const id of members(configuration)) {
        const address = traitsOf(configuration, id).address || this.configured(nameOf(id));
        if (address !== undefined) addresses.set(nameOf(id), address);
      }
    }
    return addresses.size === 0
      ? this.settings.contacts
      : Array.from(addresses, ([name, address]) => ({ name, address }));
  }

  private onStatus(status: AdmissionStatus): void {
    if (this.isStopped) return;
    this.status = status;
    this.hardware.output({ type: "status", status });
    if (status.stopReason !== undefined) {
      this.running.clear();
      this.isStopped = status.stopReason.type !== "outdated" && status.stopReason.type !== "clusterReplaced";
    }
    for (const admitted of status.groups) {
      if (!this.running.has(admitted.group)) this.startGroup(admitted, status.diskId);
    }
  }

  private startGroup({ group, initial, isResumed }: AdmittedGroup, diskId: NodeId): void {
    const { hardware } = this;
    const log = this.logs.get(group)!;
    if (initial !== undefined) log.beginWith(initial, initial.voters[(group - 1) % initial.voters.length], isResumed);
    const part = new Part<VirtualLogVocabulary>(diskId, log, {
      ...this.effectsOf(group),
      send: (to, message) => this.sendInGroup(group, to, message),
      persist: (record) => hardware.persist({ type: "log", group, record }),
      reply: (id, response) => (id === OWN_REQUEST ? undefined : hardware.reply(id, response)),
      output: (output) => {
        if (output.type === "committed") hardware.output({ ...output, group });
        else if (output.type === "snapshotWanted") this.wantedSnapshots.push({ group, to: output.to });
      },
    });
    this.running.set(group, part);
    hardware.output({ type: "started", group, initial });
    log.onStart(part);
    const index = this.committed.get(group);
    if (index !== undefined) this.ask(group, OWN_REQUEST, { type: "committed", index });
  }

  private sendInGroup(group: number, toDisk: NodeId, message: Extract<Frame, { type: "log" }>["message"]): void {
    const { run, settings } = this;
    const fromDisk = this.status!.diskId;
    const peer = toDisk === fromDisk ? { run, isOpen: true } : this.peer(nameOf(toDisk));
    if (peer?.isOpen !== true) return;
    const header = { from: settings.name, run, toRun: peer.run, fromDisk, toDisk };
    this.hardware.send(this.addressOf(nameOf(toDisk)), { type: "log", group, ...header, message });
  }

  /**
   * Only a log that was resumed needs this, because no other lacks its first entries. The log asks again if it gets
   * lost.
   */
  private sendSnapshot(group: number, to: NodeId): void {
    const log = this.logs.get(group)!;
    this.sendInGroup(group, to, { type: "snapshot", meta: log.snapshotMeta(log.commitIndex), senderTerm: log.term });
    this.ask(group, OWN_REQUEST, { type: "snapshotFailed", to });
  }

  private sendAdmission(to: NodeId, message: AdmissionMessage): void {
    const frame = { type: "admission", from: this.settings.name, run: this.run, message } as const;
    const asker = this.canAnswer && "answers" in message ? this.senders.get(message.answers) : undefined;
    if (asker === undefined) this.hardware.send(this.addressOf(to), frame);
    else this.hardware.answer(asker, frame);
  }

  private addressOf(name: NodeId): string {
    return this.known.find((contact) => contact.name === name)?.address ?? this.peer(name)?.address ?? "";
  }

  private configured(name: NodeId): string | undefined {
    return this.settings.contacts.find((contact) => contact.name === name)?.address;
  }

  private peer(name: NodeId): AdmissionStatus["peers"][number] | undefined {
    return this.status?.peers.find((peer) => peer.name === name);
  }

  private effectsOf(group: number): Pick<Effects<Vocabulary>, "now" | "choose" | "setTimer" | "cancelTimer"> {
    const { hardware } = this;
    return {
      now: () => hardware.now(),
      choose: (count) => hardware.choose(count),
      setTimer: (timer, delayMs, jitterMs) => hardware.setTimer(`${group} ${timer}`, delayMs, jitterMs),
      cancelTimer: (timer) => hardware.cancelTimer(`${group} ${timer}`),
    };
  }
}

function viewOf(group: number, log: VirtualLog, isRunning: boolean): GroupSummary {
  const { configuration, configurationIndex: index, commitIndex, role, leader } = log;
  const isCommitted = index <= commitIndex && configuration.outgoing.length === 0;
  const other = leader === undefined ? "none" : "other";
  const committed = isCommitted ? { configuration, index } : undefined;
  const end = isRunning && leader !== undefined ? undefined : log.end;
  return { group, leader: role === "leader" ? "self" : other, committed, end, hasDiverged: log.hasDiverged };
}
