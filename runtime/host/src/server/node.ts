/**
 * A `Node` is one running member of a cluster. It owns a data directory, one write-ahead log and one set of peer
 * connections, and hosts the replicated groups that share them. See docs/internals/tours/host.md for a tour.
 */

import type { ClusterIdentity, Origin, PeerStatus, AdmissionStatus } from "@quorate/consensus/admission";
import { messageOf, type NodeId, type Vocabulary } from "@quorate/kernel";
import { type Address, PeerWarnings, Turn } from "@quorate/net";
import { createLogger, type Logger } from "@quorate/net/logging";
import { DataDirectory, placeLog, type Wal } from "@quorate/storage";

import { newRun } from "../core/hosted-admission.ts";
import { rejectionOf } from "./members/marker-files.ts";
import { NodeAdmission } from "./members/node-admission.ts";
import { AnnouncedPorts, type Ports } from "./members/announced-ports.ts";
import { ClusterClock } from "./cluster-clock.ts";
import { checkDamage, damageOfLog, damageOfAdmissionFiles } from "./health/damage.ts";
import type { Driver, SharedLog, SharedTransport } from "../core/driver.ts";
import { HostError } from "../core/errors.ts";
import { droppedIn } from "./dropped-entries.ts";
import { FoundingGroup, type LoadInitialState } from "../core/group/founding-group.ts";
import type { Group } from "../core/group/group.ts";
import { confirmedFaultOf, faultOf, type NodeView } from "./health/group-health.ts";
import { SlownessDetector } from "./health/health.ts";
import { type GroupOptions, hostGroup } from "../core/group/hosted-group.ts";
import { type Hosted, HostedProcess, type ProcessOptions } from "../core/hosted-process.ts";
import { otherVoters } from "../core/membership.ts";
import { NodeMetrics } from "./metrics.ts";
import type { NodeOptions } from "./node-options.ts";
import { deleteOldData } from "./old-data.ts";
import { PeerAddresses } from "./members/peer-addresses.ts";
import { Scrub, SCRUB_MS } from "./health/scrub.ts";
import { Probes } from "./health/probes.ts";
import { QuorumWatch } from "./health/quorum-watch.ts";
import { ProcessTable } from "./process-table.ts";
import { QuietGroups } from "../core/group/quiet-groups.ts";
import { standInOf } from "../core/group/records.ts";
import { Refusals } from "./transport/refusals.ts";
import type { NodeGroup } from "../core/group/node-group.ts";
import { type ThreadOptions, ThreadProcesses, type ThreadDependencies } from "./thread/thread-processes.ts";
import type { Refused } from "./transport/handshake.ts";
import { foundingEngines, type SharedSetting } from "./transport/shared-settings.ts";
import { Transport } from "./transport/transport.ts";
import { valuesIn } from "./values/value-directory.ts";

const FRAME_BYTES = 64 << 20;
const SLOW_MS = 250;
const OTHER_PROCESS = "holds the data of another kind of process. Give each member a directory of its own";

export class Node {
  readonly name: NodeId;
  readonly metrics: NodeMetrics = new NodeMetrics();
  readonly turn: Turn = new Turn();
  readonly logger: Logger;
  /** Logs warnings about clients and peers at a limited rate. All of the node's ports share it. */
  readonly warnings: PeerWarnings;
  /** The ports and client URLs that each member has announced, including this node. */
  readonly announced: AnnouncedPorts = new AnnouncedPorts();
  /** The time of day on which the members agree. Services take the time from it, not from `Date`. */
  readonly clock: ClusterClock;
  readonly probes: Probes;
  readonly scrub: Scrub;

  private readonly addresses: PeerAddresses;
  /** The random id of this start. */
  private readonly run = newRun();
  private readonly options: NodeOptions;
  private readonly processes: ProcessTable = new ProcessTable(() => this.admissionStatus);
  private readonly quiet = new QuietGroups();
  private directory: DataDirectory | undefined;
  private wal: Wal | undefined;
  private transport: Transport | undefined;
  private readonly admission: NodeAdmission;
  /** What the admission process has decided about each peer, by name. Every incoming message is checked against it. */
  private gates: ReadonlyMap<NodeId, PeerStatus> = new Map();
  private readonly health: SlownessDetector;
  private readonly quorumWatch = new QuorumWatch(this);
  /** The group that may begin with a state from the application, if there is one. */
  private founding: FoundingGroup | undefined;
  private state: "new" | "starting" | "running" | "stopped" = "new";
  /** Resolves when {@link start} has finished, whether or not it succeeded. */
  private starting: Promise<unknown> | undefined;
  private readonly refusals = new Refusals();
  /** Forwards to the write-ahead log. Groups get this wrapper because they are created before the log is open. */
  private readonly log: SharedLog & ThreadDependencies["log"] = {
    append: (group, record, placeholder, isHint) => {
      const logPosition = this.openLog().append(group, record, placeholder, isHint);
      this.health.written(logPosition);
      return logPosition;
    },
    flush: () => this.openLog().flush(),
    checkpoint: (group: number, records: Parameters<Wal["checkpoint"]>[1]) => {
      this.openLog().checkpoint(group, records);
      this.quiet.shortenLog(this.openLog(), this.processes.groups, group);
    },
  };
  private readonly sender: SharedTransport = {
    send: (to, id, codec, message, urgent) => this.transport?.send(to, id, codec, message, urgent),
  };

  /** @throws HostError if the options contradict each other. */
  constructor(options: NodeOptions) {
    if (!options.members.has(options.name)) {
      const reason = `${options.name} is not among the members ${[...options.members.keys()].join(", ")}`;
      throw new HostError({ code: "configuration", reason });
    }
    this.options = options;
    this.name = options.name;
    this.addresses = new PeerAddresses({
      self: this.name,
      groups: () => this.groups,
      configured: options.members,
      addressOf: options.addressOf,
      ports: this.announced.ports,
      reported: (member) => this.gates.get(member),
    });
    this.health = new SlownessDetector(options.slowMs ?? SLOW_MS, () => performance.now());
    this.logger = options.logger ?? createLogger(options.name, "silent");
    this.warnings = new PeerWarnings((from, text, cause) => {
      this.logger.warn(cause === undefined ? { from } : { from, err: cause }, text);
    });
    this.admission = new NodeAdmission(options, {
      run: this.run,
      turn: this.turn,
      logger: this.logger,
      warnings: this.warnings,
      addresses: this.addresses,
      groups: () => this.groups,
      wal: () => this.wal,
      onStatus: (status) => this.onStatus(status),
      onFatal: (error) => this.fail(error),
    });
    this.clock = new ClusterClock(this.name);
    this.probes = new Probes(this.clock, this.logger, this.metrics.roundTripListeners);
    this.metrics.observeProbes(this.probes, this.clock);
    const { scrubMs: intervalMs = SCRUB_MS } = options;
    this.scrub = new Scrub({ intervalMs, groups: () => this.groups, logger: this.logger });
    this.metrics.observeScrub(this.scrub);
    this.metrics.observeGroups(() => this.groups);
    this.metrics.observeWarnings(this.warnings);
  }

  get groups(): readonly NodeGroup[] {
    return [...this.processes.groups.values()];
  }

  /** The id that the cluster drew when it was founded, or "" while this node belongs to no cluster. */
  get clusterId(): string {
    return this.admissionStatus?.cluster?.id ?? "";
  }

  /**
   * What the cluster's founders have agreed on. It is known from the beginning of the start, if the disk has a cluster.
   */
  get clusterIdentity(): ClusterIdentity | undefined {
    return this.admissionStatus?.cluster ?? this.admission.storedIdentity;
  }

  /** What the cluster has begun with, or else what this node would found one with. */
  get origin(): Origin {
    return this.clusterIdentity?.origin ?? this.admission.origin;
  }

  /** What the admission process has last decided. It is undefined before the start. */
  get admissionStatus(): AdmissionStatus | undefined {
    return this.admission.process?.status;
  }

  /**
   * Whether the disk is outdated or damaged, or its cluster was replaced. Only the admission process then takes part in
   * the cluster.
   */
  get isQuarantined(): boolean {
    return this.admission.isQuarantined;
  }

  /** For each other member, whether this node can currently send to it. */
  get peers(): ReadonlyMap<NodeId, boolean> {
    const links = [...(this.transport?.links ?? [])].filter(([peer]) => this.gates.get(peer)?.isMember === true);
    return new Map(links.map(([peer, link]) => [peer, link.isUp]));
  }

  /** Whether the link to a member is up, and goes to this address. */
  isLinkedAt(peer: NodeId, { host, port }: Address): boolean {
    const link = this.transport?.links.get(peer);
    return link?.isUp === true && link.address.host === host && link.address.port === port;
  }

  /** For each member whose link is down, the reason. */
  get linkProblems(): ReadonlyMap<NodeId, string> {
    const problems = [...(this.transport?.problems ?? [])].filter(([peer]) => this.gates.get(peer)?.isMember === true);
    return new Map(problems.map(([peer, problem]) => [peer, this.admission.process?.mismatchWith(peer) ?? problem]));
  }

  /** The settings that members exchange in the handshake, to detect mismatches. */
  get settings(): readonly SharedSetting[] {
    const { settings = [], founders } = this.options;
    return [
      ...settings,
      ...foundingEngines(this.groups, founders?.includes(this.name) ?? true, this.origin.state !== ""),
    ];
  }

  /** Messages about settings that differ between a peer and this node, one per setting. */
  get differences(): readonly string[] {
    return this.transport?.differences ?? [];
  }

  /** Returns the reason why this node cannot serve a group, or "" if it can. It only looks at this node's own state. */
  faultOf(group: NodeGroup): string {
    return faultOf(this.viewOf(group), group);
  }

  /** Returns the reason why the admission process does not let a group run on this node, or "" if it does. */
  admissionFaultOf(group: number): string {
    return this.admission.faultOf(group);
  }

  /** Like {@link faultOf}, but also has the group's leader confirm that this node is up to date. */
  confirmedFaultOf(group: NodeGroup): Promise<string> {
    return confirmedFaultOf(this.viewOf(group), group);
  }

  private get isStopped(): boolean {
    return this.state === "stopped";
  }

  private viewOf({ id }: NodeGroup): NodeView {
    const { name, options, health, admission } = this;
    return { name, dataDir: options.dataDir, stalledMs: health.stalledMs, admissionFault: admission.faultOf(id) };
  }

  /**
   * Lets the cluster go on from the disk of `AdmissionStatus.resumeSource`, if there is one. Acknowledged writes may be
   * lost.
   */
  resumeCluster(): void {
    this.admission.process?.tell({ type: "resume" });
  }

  /** Replaces the certificates for connections between nodes. TLS cannot be switched on or off. */
  renewTls(...certificates: Parameters<Transport["renewTls"]>): void {
    this.transport?.renewTls(...certificates);
  }

  /** Sends this node's ports, URLs and alias to the other members, now and on each later connection. */
  announce(ports: Ports, clientUrls: readonly string[] = [], alias: string = ""): void {
    this.announced.announce(this.name, ports, clientUrls, alias);
  }

  /** Sets a member's ports as if that member had announced them. */
  locate(member: NodeId, ports: Ports): void {
    this.announced.learn(member, ports);
  }

  /** Simulates a network partition for tests: drops all messages to and from exactly these members. */
  partitionFrom(members: ReadonlySet<NodeId>): void {
    this.transport?.partitionFrom(members);
    // Send the ports again, because any that were sent during the partition were dropped.
    for (const peer of this.peers.keys()) this.announced.sendTo(peer);
  }

  /**
   * Hosts a replicated state machine, either before the start or while the node is running. A group that has data from
   * an earlier run must be added before the start, so that its data is recovered.
   * @param loadInitialState - Supplies the state with which an empty disk founds a cluster. Only a node's sole group
   *   may have one.
   * @throws HostError if the id is in use, or was used before.
   */
  replicate<Result>(options: GroupOptions<Result>, loadInitialState?: LoadInitialState): Group<Result> {
    this.checkId(options.id);
    const { group, hosted } = hostGroup(options, {
      self: this.name,
      valuesOf: valuesIn(this.options.dataDir),
      keepDropped: droppedIn(this.options.dataDir),
      log: this.log,
      transport: this.sender,
      turn: this.turn,
      clock: this.clock,
      metrics: this.metrics,
      logger: this.logger,
      onEvent: this.options.onEvent ?? (() => {}),
      onMembers: () => this.onMembers(),
      onFatal: (error) => this.onThrown(options.id, error),
    });
    const founding =
      loadInitialState &&
      new FoundingGroup(options.id, hosted, loadInitialState, {
        log: this.log,
        clusterIdentity: () => this.clusterIdentity,
        onFatal: (error) => this.fail(error),
      });
    this.founding ??= founding;
    this.add(options.id, founding ?? hosted, group);
    return group;
  }

  /**
   * Hosts a protocol process that is not a replicated group, either before the start or while the node is running.
   * @throws HostError if the id is in use, or was used before.
   */
  host<V extends Vocabulary>(options: ProcessOptions<V>): Driver<V> {
    this.checkId(options.group);
    const { name: self, log, sender: transport, turn } = this;
    const onFatal = (error: unknown): void => this.onThrown(options.group, error);
    const hosted = new HostedProcess<V>({ ...options, self, log, transport, turn, onFatal });
    this.add(options.group, hosted);
    return hosted.driver;
  }

  /** Hosts the processes of a worker thread. A `ThreadNode` in that thread adds them over the channel. */
  hostThread(options: ThreadOptions): ThreadProcesses {
    const dependencies: ThreadDependencies = {
      node: this,
      log: this.log,
      transport: this.sender,
      add: (id, hosted, group) => {
        this.checkId(id);
        this.add(id, hosted, group);
      },
      onEvent: (event) => this.options.onEvent?.(event),
      onMembers: () => this.onMembers(),
    };
    return new ThreadProcesses(dependencies, options);
  }

  /**
   * Checks that a process with this id can be added now.
   * @throws HostError
   */
  private checkId(id: number): void {
    const isReady = this.state === "new" || this.state === "running";
    if (isReady && this.processes.isFree(id)) return;
    const reason = isReady
      ? `group ${id} exists, or existed before; add groups of an earlier run before the start`
      : `group ${id} cannot be added while the node is ${this.state}`;
    throw new HostError({ code: "configuration", reason });
  }

  private add(id: number, hosted: Hosted, group?: NodeGroup): void {
    const canStart = this.processes.add(id, hosted, group);
    if (this.state !== "running") return;
    this.transport?.register(id, hosted);
    if (!canStart || this.isQuarantined) return;
    this.onMembers();
    this.processes.start(id);
  }

  /**
   * Stops the processes with these ids, and keeps their data. New processes can then be hosted under the same ids, and
   * wait for {@link resume}.
   */
  suspend(ids: readonly number[]): void {
    for (const id of ids) this.processes.suspend(id, this.wal);
  }

  /**
   * Recovers and starts the new processes that were hosted under these ids after {@link suspend}.
   * @throws StorageError, or whatever a process throws while it recovers a record.
   */
  async resume(ids: readonly number[]): Promise<void> {
    await this.processes.resume(ids, this.openLog());
    this.onMembers();
  }

  /**
   * Opens the data directory, recovers the groups, and connects to the other members.
   *
   * @throws StorageError for a directory that is in use, damaged or belongs to another node.
   * @throws ListenError
   */
  start(): Promise<Address> {
    const started = this.open();
    this.starting = started.catch(() => {});
    return started;
  }

  private async open(): Promise<Address> {
    const { name, options } = this;
    this.state = "starting";
    const { dataDir: path, disk, clusterToken = "" } = options;
    await this.admission.prepare();
    const directory = await DataDirectory.open({ path, clusterToken, nodeId: name, ...(disk && { disk }) });
    this.directory = directory;
    try {
      const reason = rejectionOf(path);
      if (reason !== undefined) throw new HostError({ code: "directoryRejected", dataDir: path, reason });
      for (const file of directory.repaired) this.logger.warn(`${file} was damaged, and has been written again`);
      if (options.logDir !== undefined) placeLog(directory, options.logDir);
      await this.recoverLog(directory);
      const origin = this.isQuarantined ? undefined : await this.founding?.prepare();
      const address = await this.listen();
      // The links open only as the admission process says.
      if (!this.isStopped) await this.admission.start(this.transport!, [...this.processes.recordedGroups], origin);
      // `stop` may have been called in the meantime, and is waiting for the start to end.
      if (this.isStopped) throw new HostError({ code: "stopped" });
      const error = this.admission.conclude();
      if (error !== undefined) throw error;
      this.state = "running";
      if (!this.isQuarantined) for (const id of this.processes.hosted.keys()) this.processes.start(id);
      else if (this.admission.mayReplay) this.processes.replayGroups();
      this.quorumWatch.start();
      void deleteOldData(this, path, () => this.isStopped);
      if (this.wal !== undefined) this.scrub.start(this.wal);
      this.health.start((slow) => this.onHealth(slow));
      return address;
    } catch (error) {
      await this.release();
      throw error;
    }
  }

  /**
   * Opens the write-ahead log, and passes its records to the processes. If the log is damaged and the other members can
   * supply the state, the node goes on without it, so that it can ask them to replace its disk.
   */
  private async recoverLog(directory: DataDirectory): Promise<void> {
    const { segmentBytes, dataDir, refusalOf = () => OTHER_PROCESS } = this.options;
    const refuseUnserved = (): void => {
      const { unserved } = this.processes;
      const refusal = unserved.ids.length === 0 ? undefined : refusalOf(unserved);
      if (refusal !== undefined) throw new HostError({ code: "unusableData", reason: `${dataDir} ${refusal}` });
    };
    try {
      this.wal = await directory.openWal(
        {
          ...(segmentBytes !== undefined && { segmentBytes }),
          standInOf: (id, record) => (this.processes.groups.has(id) ? standInOf(record) : record),
          onRead: refuseUnserved,
          onDurable: (logPosition) => this.onDurable(logPosition),
          onFailure: (error) => this.fail(error),
          onCheckpointTooLarge: () => this.logger.warn("there is not enough disk space for a checkpoint: free some"),
          onSync: (durationMs) => this.metrics.synced(durationMs / 1000),
        },
        (group, record) => this.recover(group, record),
      );
    } catch (error) {
      return this.admission.quarantine(damageOfLog(error, dataDir));
    }
    await this.processes.recovered(this.wal, this.logger);
    this.metrics.observeLog(this.wal);
    checkDamage(this.wal, this.groups, this.logger);
    this.admission.quarantine(
      this.processes.recordedGroups.size > 0 ? damageOfAdmissionFiles(dataDir, this.groups) : undefined,
    );
  }

  /**
   * Hands over this node's leaderships, and then stops. No acknowledged command is lost. It is safe to call this twice.
   */
  async stop({ graceMs = 1000 }: { graceMs?: number } = {}): Promise<void> {
    if (this.state === "running" && this.peers.size > 0) {
      const leading = this.groups.filter((group) => group.isLeader);
      // If no successor takes over in time, the others elect a leader.
      await Promise.allSettled(leading.map((group) => group.transfer(undefined, graceMs)));
    }
    this.state = "stopped";
    this.admission.stop();
    for (const each of this.processes.hosted.values()) each.stop();
    await this.starting;
    await this.release();
  }

  private recover(id: number, record: Uint8Array): void {
    try {
      this.processes.recover(id, record);
    } catch (error) {
      if (this.options.onThrown?.(id, error) !== true) throw error;
    }
  }

  private onThrown(id: number, error: unknown): void {
    if (this.options.onThrown?.(id, error) !== true) this.fail(error);
  }

  private async listen(): Promise<Address> {
    const { name, run, options, turn, logger } = this;
    const transport = new Transport({
      identity: { node: name, clusterToken: options.clusterToken ?? "", run },
      settings: () => this.settings,
      listen: options.isIndependent === true ? { listeners: [] } : (options.listen ?? options.members.get(name)!),
      addressesOf: (peer) => this.addresses.of(peer),
      gateOf: (peer) => this.gates.get(peer),
      turn,
      tls: options.tls,
      frameBytes: FRAME_BYTES,
      onPeer: (peer, state) => {
        logger.debug({ peer, state }, "peer");
        if (state === "connected") this.admission.process?.tell({ type: "connected", peer });
        else if (state === "up") {
          this.refusals.accept();
          this.probes.sendTo(peer);
          this.announced.sendTo(peer);
        } else if (state === "unreachable") {
          for (const each of this.processes.hosted.values()) each.unreachable(peer);
        }
      },
      onArriving: (peer) => {
        for (const group of this.groups) group.reportArriving(peer);
      },
      onRefused: (peer, refused) => this.onRefused(peer, refused),
      warnings: this.warnings,
    });
    this.transport = transport;
    for (const [id, each] of this.processes.hosted) transport.register(id, each);
    this.probes.attach(transport);
    this.announced.attach(transport);
    this.metrics.observeTransport(transport);
    const address = await transport.listen();
    this.addresses.ownPort = address.port;
    return address;
  }

  /** Makes the admission process's decisions true. */
  private onStatus({ peers }: AdmissionStatus): void {
    if (this.isStopped) return;
    this.gates = new Map(peers.map((peer) => [peer.name, peer]));
    this.transport?.update([...this.gates.keys()]);
    // During the start, `open` does the rest.
    if (this.state !== "running") return;
    const error = this.admission.conclude();
    if (error !== undefined) return this.fail(error);
    if (this.isQuarantined) this.processes.stopParticipants();
    else this.processes.startAdmitted();
  }

  /** Handles a peer's rejection of this node's handshake, and stops the node if the rejection is conclusive. */
  private onRefused(peer: NodeId, { reason, text }: Refused): void {
    // A foreign node's rejection says nothing about this node, and the link has logged it already.
    if (reason === "wrongNode") return;
    this.logger.error({ peer, reason }, text);
    const voters = otherVoters(this.name, this.groups, this.options.members.keys());
    if (this.refusals.refuse(peer, voters)) this.fail(new HostError({ code: "refused", peer, reason: text }));
  }

  private onMembers(): void {
    if (this.state !== "running") return;
    this.admission.process?.poll();
    this.transport?.update([...this.gates.keys()]);
  }

  private onHealth(slow: boolean): void {
    this.logger.warn({ slow }, slow ? "disk or event loop has become slow" : "disk and event loop are fast again");
    this.options.onEvent?.({ group: "", note: { type: slow ? "slow" : "well" } });
    for (const group of this.groups) group.reportHealth(slow);
  }

  private onDurable(logPosition: number): void {
    this.health.durable(logPosition);
    for (const each of this.processes.hosted.values()) each.onDurable(logPosition);
  }

  /** Stops all processes at once, and reports the error. */
  private fail(error: unknown): void {
    if (this.state === "stopped") return;
    this.state = "stopped";
    for (const each of this.processes.hosted.values()) each.stop();
    this.logger.fatal({ err: error }, messageOf(error));
    this.admission.stop();
    this.options.onFatal(error);
  }

  private async release(): Promise<void> {
    this.health.stop();
    this.quorumWatch.stop();
    this.probes.stop();
    await this.scrub.stop();
    this.admission.stop();
    const closed = await Promise.allSettled([this.transport?.close(), this.wal?.close()]);
    await Promise.all([this.processes.close(), this.admission.close()]);
    // Close the directory last, because that releases its lock.
    closed.push(...(await Promise.allSettled([this.directory?.close()])));
    for (const result of closed) {
      if (result.status === "rejected") this.logger.error({ err: result.reason as unknown }, "closing");
    }
    this.transport = undefined;
    this.wal = undefined;
    this.directory = undefined;
  }

  private openLog(): Wal {
    if (this.wal === undefined) throw new HostError({ code: "stopped" });
    return this.wal;
  }
}
