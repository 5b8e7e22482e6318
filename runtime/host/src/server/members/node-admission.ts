/**
 * Connects a server's data directory to its admission process. It tells the process what the directory holds, stores
 * the process's persistent state there, and turns the process's stop reasons into the errors with which the node stops.
 */

import {
  type AdmissionMessage,
  admissionMessageCodec,
  type ClusterIdentity,
  NO_ORIGIN,
  type Origin,
  type AdmissionStatus,
  type StopReason,
} from "@quorate/consensus/admission";
import type { Logger } from "@quorate/net/logging";
import { diskError, type Wal } from "@quorate/storage";

import { DIVERGED, type HostError, OWN_TOKEN, REJOIN } from "../../core/errors.ts";
import { ADMISSION, type AdmissionOptions, errorOf, HostedAdmission } from "../../core/hosted-admission.ts";
import { checkRejoin, type Damage } from "../health/damage.ts";
import type { NodeOptions } from "../node-options.ts";
import type { Transport } from "../transport/transport.ts";
import {
  hasDiverged,
  isMarkedFounder,
  isMarkedJoiner,
  markIndependent,
  readOrigin,
  rejectDirectory,
  setAsideIfRejected,
  unmark,
  writeOrigin,
} from "./marker-files.ts";
import { checkFormerLogs, markHasPeers } from "./former-logs.ts";
import { AdmissionFile, readAdmissionState } from "./admission-file.ts";
import type { PeerAddresses } from "./peer-addresses.ts";

/** How often a node that belongs to no cluster looks for the file that `quorate init` writes. */
const INIT_MS = 200;

/** The parts of the node that the admission uses. */
export interface Dependencies extends Pick<AdmissionOptions, "turn" | "warnings" | "groups" | "onStatus" | "onFatal"> {
  /** The random id of this start. */
  readonly run: string;
  readonly logger: Logger;
  readonly addresses: PeerAddresses;
  /** Returns the write-ahead log, or undefined if it is damaged. */
  readonly wal: () => Wal | undefined;
}

export class NodeAdmission {
  /** The running process. It is undefined before {@link start}. */
  process: HostedAdmission | undefined;
  /** What a cluster would begin with if this directory founded one. {@link prepare} reads it. */
  origin: Origin = NO_ORIGIN;
  /** The cluster identity that {@link prepare} has found on the disk. */
  storedIdentity: ClusterIdentity | undefined;
  private readonly options: NodeOptions;
  private readonly node: Dependencies;
  private file: AdmissionFile | undefined;
  private watchingInit: NodeJS.Timeout | undefined;
  /** Ends the start's wait for the process's first output. */
  private wake = (): void => {};
  /** The damage because of which this disk takes no part, if any. */
  private damage: Damage | undefined;
  /** Whether an earlier data directory has left its log in `logDir`, so that this one must not found a cluster. */
  private hasFormerLog = false;

  constructor(options: NodeOptions, node: Dependencies) {
    this.options = options;
    this.node = node;
  }

  /**
   * Whether the disk is outdated or damaged, or its cluster was replaced. Only the admission process then takes part in
   * the cluster.
   */
  get isQuarantined(): boolean {
    const { type } = this.process?.status?.stopReason ?? {};
    return this.damage !== undefined || type === "outdated" || type === "clusterReplaced";
  }

  /**
   * Whether the disk's cluster was replaced but the disk is undamaged, so that its groups may replay their logs for a
   * backup.
   */
  get mayReplay(): boolean {
    return this.damage === undefined && this.stopReason?.type === "clusterReplaced";
  }

  /** Returns the reason why a group may not run on this node, or "" if it may. */
  faultOf(group: number): string {
    return this.process?.faultOf(group, this.damage?.type === "admissionFiles") ?? "";
  }

  /**
   * Sets rejected data aside, and looks for earlier logs. Call this before the data directory is opened.
   * @throws HostError if the directory is empty beside the only copy of its log.
   */
  async prepare(): Promise<void> {
    const { logger } = this.node;
    const { dataDir, foundingSettings = "" } = this.options;
    const aside = this.mayRejoin ? await setAsideIfRejected(dataDir) : undefined;
    if (aside !== undefined) logger.warn(`the rejected data was moved to ${aside}`);
    this.storedIdentity = readAdmissionState(dataDir)?.cluster;
    this.origin = { ...NO_ORIGIN, ...readOrigin(dataDir), settings: foundingSettings };
    this.hasFormerLog = await checkFormerLogs(this.options, logger);
  }

  /**
   * Quarantines a damaged disk, which takes no part but keeps its data. @throws HostError if the node cannot rejoin.
   */
  quarantine(damage: Damage | undefined): void {
    if (damage === undefined) return;
    checkRejoin(damage, this.mayRejoin, this.options.isIndependent);
    this.damage = damage;
    this.node.logger.error(`${damage.finding}. The data is kept until a majority goes on without it`);
  }

  /**
   * Starts the process, and resolves once it has recorded this start, or {@link stop} was called.
   * @param storedGroups - The groups that have records in the log.
   * @param origin - The origin of an initial state that is not in the directory yet. Default: that of the directory.
   * @throws StorageError if the persistent state cannot be written.
   */
  async start(transport: Transport, storedGroups: readonly number[], origin: Origin = this.origin): Promise<void> {
    const { node } = this;
    const { name, dataDir } = this.options;
    markIndependent(dataDir, this.options.isIndependent === true);
    // This repairs a copy of the file that is damaged, and otherwise changes nothing.
    if (this.origin.state !== "") writeOrigin(dataDir, this.origin);
    let firstError: unknown;
    const file = new AdmissionFile(dataDir, {
      onDurable: (logPosition) => process.hosted.onDurable(logPosition),
      onError: (error) => {
        node.warnings.warn(name, `cannot save what it knows about the members' disks: ${String(error)}`);
        if (process.status === undefined) firstError = error;
        this.wake();
      },
      // A later start must not find the new disk's persistent state beside the old disk's log.
      isVolatile: this.damage?.type === "admissionFiles",
    });
    const process: HostedAdmission = new HostedAdmission({
      ...node,
      self: name,
      config: this.configOf(storedGroups, origin),
      log: file,
      transport: {
        send: (to, _id, _codec, sent) => {
          // The cast is safe because only the admission process uses this transport.
          const message = sent as AdmissionMessage;
          transport.sendAdmission(to, "answers" in message ? message.answers : "", admissionMessageCodec, message);
        },
      },
      contacts: () => node.addresses.contacts,
      position: () => this.position,
      onStatus: (status) => this.onStatus(status),
    });
    [this.process, this.file] = [process, file];
    if (file.stored !== undefined) process.hosted.recover(file.stored);
    transport.register(ADMISSION, process.hosted);
    const lookForInit = (): void => void (isMarkedFounder(dataDir) && process.tell({ type: "init" }));
    this.watchingInit = setInterval(lookForInit, INIT_MS).unref();
    await new Promise<void>((resolve) => {
      this.wake = resolve;
      process.start();
      lookForInit();
    });
    if (firstError !== undefined) throw diskError("write", dataDir, firstError);
  }

  /**
   * Returns the error with which the node must stop, or undefined if it can go on or should wait to be replaced. If the
   * next start may set the data aside, it marks the directory for that.
   */
  conclude(): HostError | undefined {
    const { stopReason } = this;
    const { name, dataDir, isUnused } = this.options;
    if (stopReason === undefined || stopReason.type === "clusterReplaced") return undefined;
    if (!this.mayRejoin) return errorOf(stopReason, name, REJOIN);
    if (stopReason.type === "outdated") return undefined;
    if (stopReason.type === "diskReplaced") {
      const reason = hasDiverged(dataDir) ? DIVERGED : "it was outdated, and the cluster has gone on without it";
      return rejectDirectory(dataDir, this.damage?.finding ?? reason);
    }
    if (stopReason.type === "secondCluster" && (!this.process!.status!.hasServed || isUnused?.() === true)) {
      const reason = `it has founded a cluster that nobody has used, but ${stopReason.peer} belongs to an older one. ${OWN_TOKEN}`;
      return rejectDirectory(dataDir, reason);
    }
    return errorOf(stopReason, name, REJOIN);
  }

  stop(): void {
    clearInterval(this.watchingInit);
    this.process?.stop();
    this.wake();
  }

  /** Waits until the last persistent state is on the disk. */
  async close(): Promise<void> {
    await this.file?.close();
  }

  /**
   * Whether this node may rejoin the cluster after losing its disk. That needs at least one replicated group, because
   * the new disk is recorded in a group's log.
   */
  private get mayRejoin(): boolean {
    return this.options.rejoin === true && this.node.groups().length > 0;
  }

  private get position(): number {
    return this.node.wal()?.durablePosition ?? 0;
  }

  /**
   * Why the node cannot go on with its disk. A disk without a persistent state gets a new id, under which it runs no
   * group. Once all groups have committed that id, they have gone on without the disk's own.
   */
  private get stopReason(): StopReason | undefined {
    const { stopReason, groups = [] } = this.process?.status ?? {};
    const isReplaced = this.damage?.type === "admissionFiles" && groups.length === this.node.groups().length;
    return isReplaced ? { type: "diskReplaced" } : stopReason;
  }

  private configOf(storedGroups: readonly number[], origin: Origin): AdmissionOptions["config"] {
    const { options } = this;
    const { run, addresses } = this.node;
    const { name, dataDir, clusterToken = "", resumesUnasked = false, founding = "all" } = options;
    const founders = (options.founders ?? [...options.members.keys()]).toSorted();
    return {
      run,
      clusterToken,
      contacts: addresses.configured,
      address: addresses.own,
      mayTunnel: options.mayTunnel,
      founders: this.damage !== undefined || this.hasFormerLog || isMarkedJoiner(dataDir) ? [] : founders,
      // A restore is itself the operator's act of founding, and should not have to wait for a member that is down.
      founding: founding === "init" && storedGroups.length > 0 ? "majority" : founding,
      trustsAnyFounders: founding === "majority",
      foundsAlone: options.foundsAlone ?? (founding === "all" && founders.join() === name),
      mayRejoin: this.mayRejoin,
      // A damaged disk runs no group, so its initial state does not matter.
      origin: this.damage === undefined ? origin : NO_ORIGIN,
      resumesUnasked,
      storedGroups,
      isDamaged: this.damage?.type === "log",
      position: this.position,
    };
  }

  private onStatus(status: AdmissionStatus): void {
    const { options, node } = this;
    this.wake();
    if (status.cluster !== undefined && this.watchingInit !== undefined) {
      clearInterval(this.watchingInit);
      this.watchingInit = undefined;
      if (options.isIndependent !== true) unmark(options.dataDir);
    }
    if (status.met.length > 0 && node.wal() !== undefined) markHasPeers(options);
    node.onStatus(status);
  }
}
