/**
 * Runs the admission process, which decides who may found, vote and rejoin (`protocols/consensus/src/admission`). Both
 * hosts use this class. It tells the process about the node's groups, carries out the replacements of disks that the
 * process asks for, and puts its status into words for the operator.
 */

import {
  Admission,
  type AdmissionConfig,
  admissionMessageCodec,
  type AdmissionRequest,
  type AdmissionVocabulary,
  type Contact,
  type GroupSummary,
  isVacancy,
  nameOf,
  type Mismatch,
  persistentStateCodec,
  replacementIn,
  type AdmissionStatus,
  type StopReason,
  type Wait,
} from "@quorate/consensus/admission";
import type { NodeId } from "@quorate/kernel";
import type { Log } from "@quorate/net/log";
import type { PeerWarnings } from "@quorate/net/peer-warnings";
import { unref } from "@quorate/net/turn";

import type { DriverOptions } from "./driver.ts";
import { DIVERGED, HostError, OWN_TOKEN, RESUMED } from "./errors.ts";
import type { NodeGroup } from "./group/node-group.ts";
import { HostedProcess } from "./hosted-process.ts";

/** The id that marks the admission process's messages and records. Other processes have higher ids. */
export const ADMISSION = 0;
/**
 * The disk id under which a node starts its groups if another cluster has replaced its own (admission-A10). The groups
 * then replay their logs, so that the node's status and backups show all of its data to an operator who must undo a
 * recovery. No configuration lists this id, so even a former sole voter cannot elect itself, and the admission process
 * lets no peer's message through.
 */
export const NON_MEMBER = "#non-member";
/** How often the process is told about changes in the groups, and how far the log is durable. */
const POLL_MS = 100;
/** A node that has waited this long for the same thing says so in its log. */
const PATIENCE_MS = 3000;

export interface AdmissionOptions extends Pick<
  DriverOptions<AdmissionVocabulary>,
  "self" | "log" | "transport" | "turn" | "onFatal"
> {
  readonly config: Omit<AdmissionConfig, "wallMs">;
  readonly groups: () => readonly NodeGroup[];
  /** Returns the members according to the node's logs, or to its settings while the logs name none. */
  readonly contacts: () => readonly Contact[];
  /** Returns the position of the last durable record that another process has written. */
  readonly position: () => number;
  readonly logger: Log;
  readonly warnings: PeerWarnings;
  /** Called whenever {@link HostedAdmission.status} has changed. */
  readonly onStatus: (status: AdmissionStatus) => void;
}

export class HostedAdmission {
  /** The process's latest output. It is undefined until its first record is durable. */
  status: AdmissionStatus | undefined;
  readonly hosted: HostedProcess<AdmissionVocabulary>;
  private readonly options: AdmissionOptions;
  /** The groups in which this node, as the leader, is in the middle of replacing a disk. */
  private readonly replacing = new Set<number>();
  private timer: NodeJS.Timeout | undefined;
  /** These stand for what the process was last told, so that it only hears of changes. */
  private described = "";
  private position = 0;
  /** Why the node waits, and since when by `performance.now`. The time is infinite once the wait has been logged. */
  private waiting = { reason: "", sinceMs: Infinity };

  constructor(options: AdmissionOptions) {
    this.options = options;
    this.hosted = new HostedProcess<AdmissionVocabulary>({
      ...options,
      group: ADMISSION,
      name: "admission",
      process: new Admission({ ...options.config, wallMs: Date.now() }),
      messages: admissionMessageCodec,
      records: persistentStateCodec,
      onOutput: (status) => this.onStatus(status),
      onNote: () => {},
      onError: options.onFatal,
      stopped: undefined,
    });
  }

  start(): void {
    this.hosted.start();
    this.timer = setInterval(() => this.poll(), POLL_MS);
    unref(this.timer);
    // A leader can commit commands and be gone again between two polls. The process must not miss the first one,
    // because empty disks join only a cluster that has served, and one that has not may give up its data (admission-A2,
    // admission-A8). After a restore, the disks that have had a leader are also the ones whose writes are kept
    // (admission-A11).
    for (const group of this.options.groups()) {
      group.listen((output) => {
        if (output.type === "role" && output.leader !== undefined) this.poll();
      });
    }
    this.poll();
  }

  /** Stops the process. It first appends the peers' latest positions to its log, which the host must still close. */
  stop(): void {
    clearInterval(this.timer);
    this.tell({ type: "save" });
    this.hosted.stop();
  }

  tell(request: AdmissionRequest): void {
    this.hosted.driver.request(request, () => {});
  }

  /** Tells the process what has changed. Call this when the members have, so that it need not wait for the timer. */
  poll(): void {
    const { groups, contacts, position, logger } = this.options;
    const views = groups().map((group) => viewOf(group, this.status?.stopReason !== undefined));
    const host = { type: "host", groups: views, contacts: contacts() } as const;
    const described = JSON.stringify(host, (key, value: unknown) => (key === "configuration" ? undefined : value));
    if (described !== this.described) this.tell(host);
    this.described = described;
    if (position() !== this.position) this.tell({ type: "position", position: (this.position = position()) });
    for (const { group, diskId } of this.status?.replacements ?? []) this.replace(group, diskId);
    if (performance.now() - this.waiting.sinceMs < PATIENCE_MS) return;
    logger.warn({ waiting: this.status?.wait?.type }, this.waiting.reason);
    this.waiting.sinceMs = Infinity;
  }

  /**
   * Returns the reason why a group may not run on this node, or "" if it may.
   * @param hasLostId - Whether the disk has a log, but no longer knows its id.
   */
  faultOf(group: number, hasLostId: boolean = false): string {
    const { status, options } = this;
    const quarantineText = (cause: string): string =>
      `the disk of ${options.self} takes no part, because ${cause}. It keeps its data until a majority goes on without it`;
    if (hasLostId) return quarantineText("the files that say which disk it is are damaged");
    if (status === undefined || status.groups.some((each) => each.group === group)) return "";
    if (status.wait !== undefined) return waitText(status.wait, options);
    if (status.stopReason?.type === "clusterReplaced") return clusterReplacedText(status.stopReason.peer, options.self);
    return quarantineText(
      status.stopReason?.type === "outdated"
        ? outdatedText(status.stopReason.peer, options.self)
        : "its log is damaged",
    );
  }

  /** Returns the reason why this node exchanges no messages with the node at a peer's address, if it knows one. */
  mismatchWith(peer: NodeId): string | undefined {
    const { mismatch } = this.status?.peers.find(({ name }) => name === peer) ?? {};
    return mismatch && mismatchText(mismatch, peer);
  }

  private onStatus(status: AdmissionStatus): void {
    const { options } = this;
    const before = this.status;
    this.status = status;
    const reason = status.wait === undefined ? "" : waitText(status.wait, options);
    if (reason !== this.waiting.reason)
      this.waiting = { reason, sinceMs: reason === "" ? Infinity : performance.now() };
    const { cluster, resumeSource } = status;
    if (before !== undefined && before.cluster === undefined && cluster !== undefined) {
      const verb = status.diskId === options.self ? "has founded" : "joins";
      options.logger.info({ cluster: cluster.id }, `${options.self} ${verb} the cluster ${cluster.id}`);
      if (status.isFirstDisk === false && options.config.founders.includes(options.self)) {
        options.logger.warn(
          {},
          `${options.self} founds no cluster, because one with the same token lists it. That is right if it has lost its disk. ${OWN_TOKEN}`,
        );
      }
    }
    if (resumeSource !== undefined && resumeSource !== before?.resumeSource) {
      const text = `most disks were rolled back. The cluster can resume from that of ${resumeSource}. ${RESUMED}`;
      options.logger.warn({ resumeSource }, text);
    }
    if (status.stopReason?.type === "outdated" && before?.stopReason?.type !== "outdated") {
      options.logger.error(
        {},
        `the disk of ${options.self} takes no part, because ${outdatedText(status.stopReason.peer, options.self)}`,
      );
    }
    if (status.stopReason?.type === "clusterReplaced" && before?.stopReason?.type !== "clusterReplaced") {
      const { peer } = status.stopReason;
      // A running node gets this stop reason only if the new cluster lists it, which is a normal step of
      // `quorate resume`.
      if (before !== undefined) options.logger.warn({}, awaitedText(peer, options.self));
      else options.logger.error({}, clusterReplacedText(peer, options.self));
    }
    for (const { name, mismatch } of status.peers) {
      const earlier = before?.peers.find((peer) => peer.name === name)?.mismatch;
      if (mismatch !== undefined && mismatch !== earlier) options.warnings.warn(name, this.mismatchWith(name)!);
    }
    options.onStatus(status);
    for (const { group, diskId } of status.replacements) this.replace(group, diskId);
  }

  /** Puts a disk in place of its member's present one. If that fails, the next poll tries again. */
  private replace(id: number, diskId: NodeId): void {
    const { groups, logger } = this.options;
    const group = groups().find((each) => each.id === id);
    if (group?.isLeader !== true || this.replacing.has(id) || replacementIn(group.disks, diskId).length === 0) return;
    this.replacing.add(id);
    const facts = { group: group.name, peer: nameOf(diskId) };
    const outcome = isVacancy(diskId) ? "goes on without the disk of" : "has admitted a new disk of";
    void group
      .replaceDisk(diskId)
      .then(
        () => logger.info(facts, `${group.name} ${outcome} ${facts.peer}`),
        (err: unknown) => logger.debug({ ...facts, err }, "cannot record a new disk yet"),
      )
      .finally(() => this.replacing.delete(id));
  }
}

/** Returns a random id for one start of a node. It is short, because every message of a portable host carries two. */
export function newRun(): string {
  return crypto.getRandomValues(new Uint8Array(6)).toHex();
}

/**
 * Returns the error with which a node stops for a stop reason.
 * @param howToRejoin - Tells the operator how to let the member rejoin with an empty disk, in the host's terms.
 */
export function errorOf(stopReason: StopReason, self: NodeId, howToRejoin: string): HostError {
  const lost = (reason: string) => new HostError({ code: "lostData", reason: `${reason}. ${howToRejoin}` });
  switch (stopReason.type) {
    case "removed":
      return new HostError({ code: "removed", node: self });
    case "lostDisk":
      return lost(`the disk of ${self} is empty, but its cluster knows an earlier one, whose votes are lost`);
    case "outdated":
      return lost(`the disk of ${self} can never take part again, because ${outdatedText(stopReason.peer, self)}`);
    case "diskReplaced":
      return lost(`the disk of ${self} can never take part again, because ${outdatedText("", self)}`);
    case "secondCluster": {
      const finding = `${self} belongs to a second cluster: ${stopReason.peer} belongs to the older cluster ${stopReason.clusterId}, which lists ${self} at this address`;
      return new HostError({ code: "secondCluster", reason: finding });
    }
    case "maybeSecondCluster": {
      const reason = `${self} may belong to a second cluster: ${stopReason.peer} runs with a disk of the older cluster ${stopReason.clusterId}. If that cluster is the right one, give ${self} its disk of that cluster again. If it was given up, stop ${stopReason.peer} for good, and start ${self} again. ${OWN_TOKEN}`;
      return new HostError({ code: "refused", peer: stopReason.peer, reason });
    }
    case "clusterReplaced":
    case "clusterReplacedMustExit":
      return new HostError({
        code: "refused",
        peer: stopReason.peer,
        reason: clusterReplacedText(stopReason.peer, self),
      });
    case "foundsAlone":
    case "resumes":
      return new HostError({ code: stopReason.type, node: self });
  }
}

/** @param isStopped - Whether the group has stopped for good, so that the leader that it remembers means nothing. */
function viewOf(group: NodeGroup, isStopped: boolean): GroupSummary {
  const { id, isLeader, disks: configuration, log } = group;
  const isCommitted = log.configurationIndex <= log.commitIndex && configuration.outgoing.length === 0;
  const other = group.status().leader === undefined ? "none" : "other";
  const committed = isCommitted ? { configuration, index: log.configurationIndex } : undefined;
  const end = isStopped || other === "none" ? log.end : undefined;
  return { group: id, leader: isLeader ? "self" : other, committed, end, hasDiverged: log.hasDiverged };
}

function clusterReplacedText(reporter: NodeId, self: NodeId): string {
  return `${self} does not belong to the cluster of ${reporter}, which has replaced the old one, so it never serves its data again. If the new cluster is the right one, let ${self} join it with an empty disk. If it was founded by mistake, keep this data, stop the new cluster, and recover from an old member as after a lost majority`;
}

function awaitedText(reporter: NodeId, self: NodeId): string {
  return `the cluster of ${reporter} has replaced the old one, and lists ${self}. ${self} stops serving, and keeps its data while it waits for that cluster's leader`;
}

function outdatedText(reporter: NodeId, self: NodeId): string {
  if (reporter === self) return DIVERGED;
  if (reporter === "") return "the cluster has replaced it by another disk";
  return `it was set back to an older copy, and has lost votes that ${reporter} has seen`;
}

function waitText(wait: Wait, { self, config, groups }: AdmissionOptions): string {
  const namesOf = (ids: readonly number[]): string =>
    groups()
      .flatMap(({ id, name }) => (ids.includes(id) ? [name] : []))
      .join(", ");
  switch (wait.type) {
    case "founders": {
      const missing = wait.missing.length > 0 ? `: waiting for ${wait.missing.join(", ")}` : "";
      const founders = config.founding === "majority" ? "a majority of the members" : "all members";
      return `${self} belongs to no cluster yet. It joins one that lists it, and founding one needs ${founders}${missing}`;
    }
    case "init":
      return `${self} belongs to no cluster yet. If the cluster is new, run quorate init once, on one of its members`;
    case "addition":
      return `${self} belongs to no cluster yet, and waits until one adds it as a member`;
    case "groups":
      return `the disk of ${self} is not a member of ${namesOf(wait.groups)} yet. A new disk needs a majority of the members to admit it, and a new service needs all voters`;
    case "lostGroups":
      return `${namesOf(wait.groups)} cannot run, because most of the disks with that data have been replaced or removed while it was switched off. Switch it off again. To use it, run quorate recover on a member that still has its data, or restore a backup into a new cluster`;
  }
}

function mismatchText(mismatch: Mismatch, peer: NodeId): string {
  switch (mismatch) {
    case "otherName":
      return `another node answers at the address of ${peer}: check the addresses`;
    case "otherToken":
      return `${peer} belongs to a cluster with another name or token. That is harmless if its machine was reused. If the two belong together, find the node with the wrong token, give it the same one, and start it on a new data directory`;
    case "otherState":
      return `${peer} was restored from another backup, or only one of the two was restored: restore the same backup on every founder, with the same settings. A member that joins a running cluster needs no backup`;
    case "otherCluster":
      return `${peer} belongs to another cluster, which was founded separately. ${OWN_TOKEN}`;
    case "otherFounders":
      return `${peer} would found a cluster with other members or settings: all founders need the same list. In a program that uses \`restoreFrom\`, they also need the same \`protocol\` and \`machine.version\``;
    case "otherAddresses":
      return `${peer} lists all members at other addresses, so it seems to belong to another cluster: give all members the same list`;
    case "otherMembers":
      return `the cluster of ${peer} has other members than this node's settings list, so this node does not join it. If this node is a member that has lost its disk, list that cluster's present members and addresses in its settings. If it is to found a new cluster, nothing is wrong`;
    case "formerAddress":
      return `a new disk of ${peer} runs at an address that the member no longer has: stop that node, or move the member there with quorate members update`;
    case "outdatedDisk":
      return `the disk of ${peer} takes no part. It may be intact but left over from a replaced cluster, or else damaged, replaced or an older copy: the log of ${peer} says which`;
  }
}
