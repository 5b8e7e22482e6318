/** The report of a node at `/status`, and the schema with which others read it. */

import type { StateSize } from "@quorate/service";
import * as v from "valibot";

/** The reason of a node that still reads its log. Its report may lack entries and members. */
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
  /** Learners that become voters once they have caught up. */
  promotable: v.optional(v.array(text), []),
  /** The protocol that replicates it; "" in reports of older nodes. */
  engine: v.optional(text, ""),
  /** Increases by one with each switch to another protocol. */
  generation: v.optional(count, 1),
  /** The cluster version in its log, and the latest that the node's release supports. */
  version: v.optional(count, 1),
  supportedVersion: v.optional(count, 1),
  /** Why the node serves no client of it: its state differs from that of other members. */
  fault: v.optional(text, ""),
  /** Bytes so far of a snapshot that is arriving. */
  receivedBytes: v.optional(count),
  /** Its damaged values: how many were found and repaired since the start, and those of which no member has a good copy. */
  damage: v.optional(
    v.object({ found: count, repaired: count, unavailable: count, labels: v.array(text) }),
  ),
  /** Stats of the service. */
  stats: v.record(v.string(), count),
  /** Size of its state on this node, and the limits. */
  size: v.optional(
    v.object({
      bytes: count,
      maxBytes: count,
      memoryBytes: v.optional(count),
      maxMemoryBytes: v.optional(count),
      fileBytes: v.optional(count),
    }),
  ),
  /** The alarms because of which this node rejects writes. */
  alarms: v.optional(v.array(text)),
});

const memberSchema = v.object({
  name: text,
  peer: text,
  http: text,
  services: v.record(v.string(), text),
});

const reportSchema = v.object({
  name: text,
  version: text,
  clusterId: text,
  /** Used by nodes that join the cluster. */
  clusterToken: v.optional(text, ""),
  /** Flags that a node needs to join, since they restrict clients. */
  accessFlags: v.optional(v.array(text), []),
  founders: v.optional(v.array(v.object({ name: text, peer: text })), []),
  /** Removed members; their names cannot be reused. */
  removed: v.optional(v.array(text), []),
  pid: count,
  /** Whether the node can serve, as reported at `/health` apart from alarms. */
  healthy: v.boolean(),
  reason: text,
  /** Why each service that has failed does not serve, by its name. */
  failures: v.optional(v.record(v.string(), text), {}),
  uptimeMs: count,
  members: v.array(memberSchema),
  /** Whether there is a connection to each other member. */
  peers: v.record(v.string(), v.boolean()),
  /** The last error of each of those connections that is down. */
  linkErrors: v.optional(v.record(v.string(), text), {}),
  /** The members that the node has ever been connected to. */
  met: v.optional(v.array(text), []),
  /** The settings that members compare: flag → value. */
  settings: v.optional(v.record(v.string(), text), {}),
  /** One sentence for each of them in which a peer differs. */
  differences: v.optional(v.array(text), []),
  /** Median of the last round trips to each connected member. */
  roundTripsMs: v.optional(v.record(v.string(), count), {}),
  /** The members with a wrong clock, and the time by which it is ahead of the others; negative if behind. */
  wrongClocksMs: v.optional(v.record(v.string(), count), {}),
  electionMs: v.optional(count),
  /** Durations of the last durable writes of the log. */
  syncs: v.optional(v.object({ medianMs: count, p99Ms: count })),
  /** Absent if the scrub is off. `ageMs` is the time since it last finished, and absent before its first pass. */
  scrub: v.optional(
    v.object({ ageMs: v.optional(count), foundFiles: count, damagedFiles: v.array(text) }),
  ),
  certificates: v.optional(
    v.array(v.object({ use: text, subject: text, leftMs: count, isNearEnd: v.boolean() })),
  ),
  resources: v.optional(
    v.object({
      diskFreeBytes: v.optional(count),
      shortages: v.object({ disk: v.optional(text), memory: v.optional(text) }),
    }),
  ),
  groups: v.array(groupSchema),
  /** The members' states by gossip: name → state. */
  gossip: v.optional(v.record(v.string(), text), {}),
  /** Stats of the services without a replicated log, by their names. */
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
  readonly engine: string;
  readonly generation: number;
  readonly version: number;
  readonly supportedVersion: number;
  readonly fault: string;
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
  /** Addresses, `host:port`. */
  readonly peer: string;
  readonly http: string;
  readonly services: Readonly<Record<string, string>>;
}

/** Of a node's certificate and those that have issued it, the one that expires first. */
export interface CertificateReport {
  /** `clients` or `peers`. */
  readonly use: string;
  readonly subject: string;
  /** Negative if it has expired. */
  readonly leftMs: number;
  /** Whether it should have been renewed. */
  readonly isNearEnd: boolean;
}

/** The disk space and memory of a node. */
export interface ResourceReport {
  /** Free space on the disk of the data directory, if the file system tells. */
  readonly diskFreeBytes?: number | undefined;
  /** What is about to run out. Each text completes the sentence "The node has …". */
  readonly shortages: { readonly disk?: string | undefined; readonly memory?: string | undefined };
}

export interface NodeReport {
  readonly name: string;
  readonly version: string;
  readonly clusterId: string;
  readonly clusterToken: string;
  readonly accessFlags: readonly string[];
  readonly founders: readonly { readonly name: string; readonly peer: string }[];
  readonly removed: readonly string[];
  readonly pid: number;
  readonly healthy: boolean;
  readonly reason: string;
  readonly failures: Readonly<Record<string, string>>;
  readonly uptimeMs: number;
  readonly members: readonly MemberReport[];
  readonly peers: Readonly<Record<string, boolean>>;
  readonly linkErrors?: Readonly<Record<string, string>>;
  readonly met: readonly string[];
  readonly settings: Readonly<Record<string, string>>;
  readonly differences: readonly string[];
  readonly roundTripsMs?: Readonly<Record<string, number>>;
  readonly wrongClocksMs?: Readonly<Record<string, number>>;
  readonly electionMs?: number | undefined;
  readonly syncs?: { readonly medianMs: number; readonly p99Ms: number } | undefined;
  readonly scrub?:
    | {
        readonly ageMs?: number | undefined;
        readonly foundFiles: number;
        readonly damagedFiles: readonly string[];
      }
    | undefined;
  readonly certificates?: readonly CertificateReport[] | undefined;
  readonly resources?: ResourceReport | undefined;
  readonly groups: readonly GroupReport[];
  readonly gossip: Readonly<Record<string, string>>;
  readonly stats: Readonly<Record<string, Readonly<Record<string, number>>>>;
  readonly counters: Readonly<Record<string, number>>;
}

/** Checks a report; undefined if it is not one. */
export function parseReport(value: unknown): NodeReport | undefined {
  const result = v.safeParse(reportSchema, value);
  return result.success ? result.output : undefined;
}
