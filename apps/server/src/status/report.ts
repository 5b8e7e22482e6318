/** Builds a node's report for `/status`, and the reason that `/health` gives while the node cannot serve. */

import { divergedAt, type Node, type NodeGroup } from "@quorate/host";
import { formatAddress, memoryBytes } from "@quorate/net";
import type { Member, PreparedService, Service, StateSize } from "@quorate/service";

import type { ClusterMembers } from "../members/cluster-members.ts";
import { HTTP, PEER } from "../ports.ts";
import type { CompleteSettings } from "../settings/node-settings.ts";
import type { Supervisor } from "../supervision/supervisor.ts";
import { version } from "../version.ts";
import { Availability } from "./availability.ts";
import { CertificateExpiry } from "./certificate-expiry.ts";
import { type GroupReport, type MemberReport, type NodeReport, STARTING } from "./report-schema.ts";
import { Resources } from "./resources.ts";
import { observeSizes } from "./size-metrics.ts";
import { RecentSyncs } from "./syncs.ts";

export type Phase = "starting" | "serving" | "stopping" | "failed";

/** The metrics counters that also appear in the status report. Readers of the report compute rates from them. */
const COUNTERS = {
  logRecords: "quorate_log_records_total",
  logBytes: "quorate_log_bytes_total",
  logSyncs: "quorate_log_syncs_total",
  peerMessages: "quorate_peers_received_messages_total",
  peerBytes: "quorate_peers_received_bytes_total",
} as const;

type ReportedSettings = Pick<
  CompleteSettings,
  "clusterToken" | "dataDir" | "electionMs" | "founders" | "given" | "independence" | "kept"
>;

export class Reporter {
  phase: Phase = "starting";
  readonly availability: Availability;
  readonly certificates: CertificateExpiry;
  readonly resources: Resources;
  private readonly syncs = new RecentSyncs();
  private readonly node: Node;
  private readonly settings: ReportedSettings;
  private readonly members: Pick<ClusterMembers, "list" | "addressOf">;
  private readonly definitions: readonly Service[];
  private readonly services: ReadonlyMap<string, PreparedService>;
  private readonly supervisor: Pick<Supervisor, "services" | "failures" | "ownerOf" | "refresh">;
  private readonly startedMs = performance.now();
  /** When this node last set data aside because the cluster had gone on from earlier snapshots, as a time of day. */
  private readonly divergedMs: number | undefined;

  constructor(
    node: Node,
    settings: ReportedSettings,
    members: Pick<ClusterMembers, "list" | "addressOf">,
    definitions: readonly Service[],
    supervisor: Reporter["supervisor"],
  ) {
    this.node = node;
    this.settings = settings;
    this.divergedMs = divergedAt(settings.dataDir);
    this.members = members;
    this.definitions = definitions;
    this.services = supervisor.services;
    this.supervisor = supervisor;
    this.availability = new Availability(node);
    this.certificates = new CertificateExpiry(node);
    this.resources = new Resources(node, settings.dataDir, () => this.sizes().values());
    node.metrics.syncListeners.add(this.syncs.add);
    observeSizes(node, () => this.sizes());
  }

  /**
   * For each failed service, the reason why it is not serving. The node stays healthy as long as some other service
   * runs.
   */
  get failures(): Readonly<Record<string, string>> {
    return this.supervisor.failures;
  }

  /** The groups whose services have not failed. */
  private get runningGroups(): readonly NodeGroup[] {
    return this.node.groups.filter((group) => this.supervisor.ownerOf(group.id)?.failure === undefined);
  }

  /** The reason why the node cannot serve; "" if it can. */
  get reason(): string {
    if (this.phase === "starting") return STARTING;
    if (this.phase !== "serving") return `the node is ${this.phase}`;
    const [failure] = Object.entries(this.failures);
    if (failure !== undefined && this.services.size === 0) return failure.join(" has failed: ");
    const faults = this.runningGroups.map((group) => this.node.faultOf(group));
    return faults.find((fault) => fault !== "") ?? "";
  }

  /** The reason why the node cannot serve one group; "" if it can. */
  reasonOf(group: NodeGroup): string {
    return this.phase === "serving" ? this.node.faultOf(group) : this.reason;
  }

  /**
   * Like {@link reason}, but also asks each group's leader to confirm that this node is up to date, and checks that the
   * other services are making progress.
   * @param excluded - The names of services whose progress does not matter to the caller.
   */
  async confirmedReason(excluded: readonly string[] = []): Promise<string> {
    if (this.reason !== "") return this.reason;
    const groups = this.runningGroups;
    const faults = await Promise.all(groups.map((group) => this.node.confirmedFaultOf(group)));
    await this.supervisor.refresh();
    return faults.find((fault) => fault !== "") ?? this.stall(excluded);
  }

  /** The reason why a service makes no progress, as of the supervisor's last refresh; "" if all services do. */
  private stall(excluded: readonly string[] = []): string {
    const services = [...this.services].filter(([name]) => !excluded.includes(name));
    return services.map(([, { stall }]) => stall?.() ?? "").find((stall) => stall !== "") ?? "";
  }

  /** The active alarms that make this node reject writes, by group name. */
  alarms(): ReadonlyMap<string, readonly string[]> {
    return new Map([...this.services.values()].flatMap(({ alarms }) => alarms?.() ?? []));
  }

  /** The settings in which peers differ from this node. */
  get differences(): readonly string[] {
    return this.node.differences;
  }

  /** Why this node's disk takes part in no group, or undefined if it does take part. */
  private get absence(): NodeReport["absence"] {
    const { isQuarantined, groups, admissionStatus } = this.node;
    if (isQuarantined) return admissionStatus?.stopReason?.type === "clusterReplaced" ? "clusterReplaced" : "outdated";
    return groups.length > 0 && admissionStatus?.groups.length === 0 ? "empty" : undefined;
  }

  async report(): Promise<NodeReport> {
    await this.supervisor.refresh();
    const { node, settings, members } = this;
    const reason = this.reason || this.stall();
    const { cluster, resumeSource } = node.admissionStatus ?? {};
    const { settings: terms, ...origin } = node.origin;
    const resumedMs = Math.max(cluster?.resumedMs ?? 0, this.divergedMs ?? 0);
    return {
      name: node.name,
      version: version(),
      clusterId: settings.independence === undefined ? node.clusterId : "",
      independence: settings.independence,
      absence: this.absence,
      movedTo: this.movedTo(),
      clusterToken: settings.clusterToken,
      origin: { ...origin, terms },
      resumeSource,
      resumedAgoMs: resumedMs > 0 ? Math.max(0, Date.now() - resumedMs) : undefined,
      accessFlags: settings.kept.accessFlags,
      founders: cluster?.founders ?? settings.founders,
      removed: [...new Set(node.groups.flatMap(({ log }) => log.configuration.removed))],
      pid: process.pid,
      healthy: reason === "",
      reason,
      failures: this.failures,
      uptimeMs: Math.round(performance.now() - this.startedMs),
      members: members.list().map((member) => this.memberReport(member)),
      peers: Object.fromEntries(node.peers),
      // Truncate each error, because a status report with a text over 1,000 characters fails validation. Errors get
      // long when they quote a peer or list many addresses.
      linkErrors: Object.fromEntries(this.linkProblems().map(([peer, error]) => [peer, error.slice(0, 1000)])),
      settings: Object.fromEntries(node.settings.map(({ name, value }) => [name, value])),
      differences: this.differences,
      roundTripsMs: Object.fromEntries(node.probes.roundTripsMs),
      wrongClocksMs: Object.fromEntries(node.probes.wrongClocksMs),
      electionMs: settings.electionMs,
      syncs: this.syncs.summary,
      scrub: this.scrub(),
      certificates: this.certificates.report(),
      resources: this.resources.report(),
      groups: this.groups(),
      stats: this.stats(),
      counters: await this.counters(),
    };
  }

  private linkProblems(): readonly (readonly [string, string])[] {
    const own = [...this.services.values()].flatMap(({ linkProblems }) => Object.entries(linkProblems?.() ?? {}));
    return [...this.node.linkProblems, ...own];
  }

  private movedTo(): string | undefined {
    const [configured, logged] = [this.settings.given.cluster ?? [], this.members.list()].map((list) => {
      const own = list.find(({ name, port }) => name === this.node.name && port > 0);
      return own && formatAddress(own);
    });
    return logged === undefined || configured === logged ? undefined : configured;
  }

  private scrub(): NodeReport["scrub"] {
    const { status } = this.node.scrub;
    if (status === undefined) return undefined;
    const { finishedMs, foundFiles, damagedFiles } = status;
    return { ageMs: finishedMs && Math.max(0, Date.now() - finishedMs), foundFiles, damagedFiles };
  }

  private memberReport(member: Member): MemberReport {
    const { members, definitions } = this;
    const ports = definitions.flatMap((definition) => definition.ports);
    // After the whole cluster has moved, the log has the old address until an operator updates it.
    const configured = this.settings.given.cluster?.find(({ name }) => name === member.name);
    const hasMoved = configured !== undefined && this.node.isLinkedAt(member.name, configured);
    return {
      name: member.name,
      peer: members.addressOf(member, PEER),
      http: members.addressOf(hasMoved ? { ...member, host: configured.host, port: configured.port } : member, HTTP),
      services: Object.fromEntries(ports.map((port) => [port.name, members.addressOf(member, port)])),
    };
  }

  /** Returns the size of each group's state, by group name. */
  private sizes(): ReadonlyMap<string, StateSize> {
    return new Map(
      this.node.groups.flatMap(({ id, name }) => {
        const size = this.supervisor.ownerOf(id)?.service?.size?.(name);
        return size === undefined ? [] : [[name, size] as const];
      }),
    );
  }

  private groups(): readonly GroupReport[] {
    const sizes = this.sizes();
    const raised = this.alarms();
    return this.node.groups.map((group) => {
      const status = group.status();
      const service = this.services.get(status.name);
      // Omit the stats until the group has caught up. Counts such as the revision would go backwards while a restarted
      // member replays its log.
      const stats = (status.hasCaughtUp ? service?.stats() : undefined) ?? {};
      const size = sizes.get(status.name);
      const { promotable } = group.log.configuration;
      const alarms = raised.get(status.name);
      return {
        ...status,
        reason: this.reasonOf(group),
        promotable,
        followers: group.peers.filter(({ active }) => active).map((peer) => peer.node),
        leader: status.leader ?? null,
        stats,
        size,
        alarms,
      };
    });
  }

  /** Stats of the services without a replicated log. */
  private stats(): NodeReport["stats"] {
    const replicated = new Set(this.node.groups.map(({ name }) => name));
    const others = [...this.services].filter(([name]) => !replicated.has(name));
    return Object.fromEntries(others.map(([name, service]) => [name, service.stats()]));
  }

  private async counters(): Promise<Readonly<Record<string, number>>> {
    const { registry } = this.node.metrics;
    const counters: Record<string, number> = { residentBytes: process.memoryUsage.rss(), memoryBytes: memoryBytes() };
    for (const [name, metric] of Object.entries(COUNTERS)) {
      // The metrics do not exist before the node has opened its log and its peer port.
      const values = (await registry.getSingleMetric(metric)?.get())?.values ?? [];
      counters[name] = values.reduce((sum, { value }) => sum + value, 0);
    }
    return counters;
  }
}
