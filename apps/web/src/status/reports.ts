/** The parts of a node's responses that the status page reads. The node is compiled against these types. */

export type Stats = Readonly<Record<string, number>>;

/** The response at `/cluster`. */
export interface ClusterStatus {
  readonly answeredBy: string;
  readonly clusterId: string;
  readonly version: string;
  readonly members: readonly Member[];
}

export interface Member {
  readonly name: string;
  readonly http: string;
  readonly services: Readonly<Record<string, string>>;
  /** The member's own status. It is absent if the member did not answer, and `reason` then says why. */
  readonly report?: Report;
  readonly reason?: string;
}

interface Report {
  readonly healthy: boolean;
  readonly reason: string;
  /** The reason why each failed service is not serving, by service name. */
  readonly failures?: Readonly<Record<string, string>>;
  readonly uptimeMs: number;
  readonly peers: Readonly<Record<string, boolean>>;
  readonly groups: readonly Group[];
  /** The metrics of the services that have no replicated log, by service name. */
  readonly stats: Readonly<Record<string, Stats>>;
  readonly counters: Stats;
}

export interface Group {
  readonly name: string;
  readonly engine: string;
  readonly role: string;
  readonly term: number;
  readonly leader: string | null;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  readonly stats: Stats;
  readonly size?: { readonly bytes: number; readonly maxBytes: number } | undefined;
  readonly alarms?: readonly string[] | undefined;
}

/** An element of the response at `/cluster/history`. */
export interface MemberHistory {
  readonly name: string;
  readonly memoryBytes: number;
  readonly samples: readonly (Readonly<Record<Measure, number | null>> & { readonly atMs: number })[];
  readonly events: readonly (PastEvent & { readonly group: string })[];
}

export type Measure = "entries" | "medianMs" | "p99Ms" | "syncMs" | "residentBytes";

export interface PastEvent {
  /** When the event happened, in milliseconds since the Unix epoch. */
  readonly atMs: number;
  readonly text: string;
}
