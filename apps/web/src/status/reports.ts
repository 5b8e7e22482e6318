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
  /** Absent if the member did not answer, for `reason`. */
  readonly report?: Report;
  readonly reason?: string;
}

interface Report {
  readonly healthy: boolean;
  readonly reason: string;
  /** Why each service that has failed does not serve, by its name. */
  readonly failures?: Readonly<Record<string, string>>;
  readonly uptimeMs: number;
  readonly peers: Readonly<Record<string, boolean>>;
  readonly groups: readonly Group[];
  /** Of the services without a replicated log. */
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
  readonly samples: readonly (Readonly<Record<Measure, number | null>> & {
    readonly atMs: number;
  })[];
  readonly events: readonly (PastEvent & { readonly group: string })[];
}

export type Measure = "entries" | "medianMs" | "p99Ms" | "syncMs" | "residentBytes";

export interface PastEvent {
  /** Milliseconds since 1970. */
  readonly atMs: number;
  readonly text: string;
}
