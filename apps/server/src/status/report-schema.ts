/** The report that a node serves at `/status`, and the schema that its readers use to validate it. */

import type { StateSize } from "@quorate/service";
import * as v from "valibot";

/** The `reason` that a node reports while it is still reading its log. Such a report may lack entries and members. */
export const STARTING = "the node is starting";

const count = v.pipe(v.number(), v.finite());
const text = v.pipe(v.string(), v.maxLength(1000));

const groupSchema = v.object({
  name: text,
  role: text,
  term: count,
  leader: v.nullable(text),
  commitIndex: count,
  appliedIndex: count,
  lastIndex: count,
  voters: v.array(text),
  learners: v.array(text),
  /** On the leader, the members that have answered it lately. */
  followers: v.optional(v.array(text)),
  /** Learners that become voters once they have caught up. */
  promotable: v.optional(v.array(text), []),
  /** The consensus protocol that replicates the group. It is "" in reports from older releases. */
  engine: v.optional(text, ""),
  /** Starts at 1, and increases each time the group switches to another consensus protocol. */
  generation: v.optional(count, 1),
  /** The cluster version recorded in the group's log, and the highest version that this node's release supports. */
  version: v.optional(count, 1),
  supportedVersion: v.optional(count, 1),
  /** Set if the node refuses this group's clients because its state differs from the other members'. */
  fault: v.optional(text, ""),
  /** Why this node does not serve the group, or "" if it does. Another group's trouble is no reason. */
  reason: v.optional(text, ""),
  /** Bytes received so far, while a snapshot is arriving. */
  receivedBytes: v.optional(count),
  /**
   * Counts of corrupt values on this node's disk: how many were found and repaired since the start, and how many have
   * no good copy on any member.
   */
  damage: v.optional(v.object({ found: count, repaired: count, unavailable: count, labels: v.array(text) })),
  /** Stats of the service. */
  stats: v.record(v.string(), count),
  /** Size of the group's state on this node, and its quotas. */
  size: v.optional(
    v.object({
      bytes: count,
      maxBytes: count,
      memoryBytes: v.optional(count),
      maxMemoryBytes: v.optional(count),
      fileBytes: v.optional(count),
    }),
  ),
  /** The active alarms that make this node reject writes. */
  alarms: v.optional(v.array(text)),
});

const memberSchema = v.object({ name: text, peer: text, http: text, services: v.record(v.string(), text) });

const reportSchema = v.object({
  name: text,
  version: text,
  /** The cluster's random id, or "" while the node belongs to no cluster. */
  clusterId: text,
  /** Set if the node never belongs to a cluster. It describes such a node, as in "a node with --peers". */
  independence: v.optional(text),
  /**
   * Set if the node's disk takes no part: because it is `outdated` or damaged, because another cluster has replaced its
   * own (`clusterReplaced`), or `empty` and not admitted yet.
   */
  absence: v.optional(v.picklist(["outdated", "clusterReplaced", "empty"])),
  /** The peer address that `--cluster` gives this node, if the log has another one. */
  movedTo: v.optional(text),
  /** The cluster token, which joining nodes read from here. */
  clusterToken: v.optional(text, ""),
  /**
   * `state` is the id of the cluster's initial state, or "" if it began empty. `terms` has the settings that its
   * founders agreed on.
   */
  origin: v.optional(v.object({ state: text, terms: v.string() })),
  /**
   * Set while the cluster could resume after most of its disks were rolled back: the member whose disk it would keep.
   */
  resumeSource: v.optional(text),
  /** The time since the cluster has resumed from rolled-back disks, if it has. */
  resumedAgoMs: v.optional(count),
  /** The flags that restrict clients' access. A joining node must be started with them too. */
  accessFlags: v.optional(v.array(text), []),
  founders: v.optional(v.array(text), []),
  /** Removed members; their names cannot be reused. */
  removed: v.optional(v.array(text), []),
  pid: count,
  /** Whether the node can serve. This is what `/health` reports, except that alarms are ignored here. */
  healthy: v.boolean(),
  reason: text,
  /** For each failed service, the reason why it is not serving. */
  failures: v.optional(v.record(v.string(), text), {}),
  uptimeMs: count,
  members: v.array(memberSchema),
  /** Whether there is a connection to each other member. */
  peers: v.record(v.string(), v.boolean()),
  /** The last error for each peer connection that is down. */
  linkErrors: v.optional(v.record(v.string(), text), {}),
  /** The settings that members compare with each other to detect mismatches, keyed by flag name. */
  settings: v.optional(v.record(v.string(), text), {}),
  /** Messages about settings that differ between a peer and this node, one per setting. */
  differences: v.optional(v.array(text), []),
  /** Median of the recent round-trip times to each connected member. */
  roundTripsMs: v.optional(v.record(v.string(), count), {}),
  /** For each member with a wrong clock, how far that clock is ahead of the others. Negative if it is behind. */
  wrongClocksMs: v.optional(v.record(v.string(), count), {}),
  electionMs: v.optional(count),
  /** Durations of the recent durable writes to the log. */
  syncs: v.optional(v.object({ medianMs: count, p99Ms: count })),
  /**
   * The state of the scrub, which checks files for damage in the background. Absent if the scrub is off. `ageMs` is the
   * time since the last pass finished, and is absent before the first one.
   */
  scrub: v.optional(v.object({ ageMs: v.optional(count), foundFiles: count, damagedFiles: v.array(text) })),
  certificates: v.optional(v.array(v.object({ use: text, subject: text, leftMs: count, isNearEnd: v.boolean() }))),
  resources: v.optional(
    v.object({
      diskFreeBytes: v.optional(count),
      shortages: v.object({ disk: v.optional(text), memory: v.optional(text) }),
    }),
  ),
  groups: v.array(groupSchema),
  /** Stats of the services that have no replicated log, by service name. */
  stats: v.optional(v.record(v.string(), v.record(v.string(), count)), {}),
  counters: v.record(v.string(), count),
});

export interface GroupReport {
  readonly name: string;
  readonly role: string;
  readonly term: number;
  readonly leader: string | null;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly lastIndex: number;
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  readonly promotable: readonly string[];
  readonly followers?: readonly string[] | undefined;
  readonly engine: string;
  readonly generation: number;
  readonly version: number;
  readonly supportedVersion: number;
  readonly fault: string;
  readonly reason: string;
  readonly receivedBytes?: number | undefined;
  readonly damage?:
    | {
        readonly found: number;
        readonly repaired: number;
        readonly unavailable: number;
        readonly labels: readonly string[];
      }
    | undefined;
  readonly stats: Readonly<Record<string, number>>;
  readonly size?: StateSize | undefined;
  readonly alarms?: readonly string[] | undefined;
}

export interface MemberReport {
  readonly name: string;
  /** The member's peer address. Like the addresses below, it has the form `host:port`. */
  readonly peer: string;
  readonly http: string;
  readonly services: Readonly<Record<string, string>>;
}

/** Describes the certificate that will expire first, among the node's own certificate and those of its issuers. */
export interface CertificateReport {
  /** What the certificate is used for: `clients` or `peers`. */
  readonly use: string;
  readonly subject: string;
  /** Time until the certificate expires. Negative if it has already expired. */
  readonly leftMs: number;
  /** Whether the certificate is overdue for renewal. */
  readonly isNearEnd: boolean;
}

/** The disk space and memory of a node. */
export interface ResourceReport {
  /** Free space on the data directory's disk. Absent if the file system does not report it. */
  readonly diskFreeBytes?: number | undefined;
  /** What is about to run out. Each text completes the sentence "The node has …". */
  readonly shortages: { readonly disk?: string | undefined; readonly memory?: string | undefined };
}

export interface NodeReport {
  readonly name: string;
  readonly version: string;
  readonly clusterId: string;
  readonly independence?: string | undefined;
  readonly absence?: "outdated" | "clusterReplaced" | "empty" | undefined;
  readonly movedTo?: string | undefined;
  readonly clusterToken: string;
  readonly origin?: { readonly state: string; readonly terms: string } | undefined;
  readonly resumeSource?: string | undefined;
  readonly resumedAgoMs?: number | undefined;
  readonly accessFlags: readonly string[];
  readonly founders: readonly string[];
  readonly removed: readonly string[];
  readonly pid: number;
  readonly healthy: boolean;
  readonly reason: string;
  readonly failures: Readonly<Record<string, string>>;
  readonly uptimeMs: number;
  readonly members: readonly MemberReport[];
  readonly peers: Readonly<Record<string, boolean>>;
  readonly linkErrors?: Readonly<Record<string, string>>;
  readonly settings: Readonly<Record<string, string>>;
  readonly differences: readonly string[];
  readonly roundTripsMs?: Readonly<Record<string, number>>;
  readonly wrongClocksMs?: Readonly<Record<string, number>>;
  readonly electionMs?: number | undefined;
  readonly syncs?: { readonly medianMs: number; readonly p99Ms: number } | undefined;
  readonly scrub?:
    | { readonly ageMs?: number | undefined; readonly foundFiles: number; readonly damagedFiles: readonly string[] }
    | undefined;
  readonly certificates?: readonly CertificateReport[] | undefined;
  readonly resources?: ResourceReport | undefined;
  readonly groups: readonly GroupReport[];
  readonly stats: Readonly<Record<string, Readonly<Record<string, number>>>>;
  readonly counters: Readonly<Record<string, number>>;
}

/** Validates a status report. Returns undefined if the value has the wrong shape. */
export function parseReport(value: unknown): NodeReport | undefined {
  const result = v.safeParse(reportSchema, value);
  return result.success ? result.output : undefined;
}
