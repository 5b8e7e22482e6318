/**
 * The operations that the fleet benchmark needs from a coordination service. They are implemented for etcd and for
 * ZooKeeper.
 */

export const SHARED_KEY = "/shared";
/** The parent path of the keys that clients create to register themselves. */
export const REGISTRY = "/registry";
/** A dummy value that stands in for a client's address and labels, or for a configuration. */
export const VALUE: string = "x".repeat(100);
/** Timeout of a handshake or a call. */
export const CALL_MS = 15_000;
export const RENEWALS_PER_TTL = 3;

export function ownKey(client: number): string {
  return `/own-${client}`;
}

export interface ClientOptions {
  readonly endpoints: readonly string[];
  readonly number: number;
  /** Time to live of the client's lease or session. */
  readonly ttlMs: number;
  /** Reports the version of a watched key: the number of its changes. */
  readonly onVersion: (key: string, version: number) => void;
  /** Reports a lost lease, session or watch. */
  readonly onLoss: (what: string) => void;
}

/** One client of the fleet. It has one connection at a time, and renews its lease or session until it is closed. */
export interface Client {
  /** Registers the client below {@link REGISTRY}, and watches its own key and the shared one. */
  join(): Promise<void>;
  close(): void;
}

/** The administrator that changes the keys which the fleet watches. It retries each call until the call succeeds. */
export interface Operator {
  /** Creates what the clients need. */
  prepare(): Promise<void>;
  /** Writes to a key, and resolves to the key's new version. */
  change(key: string): Promise<number>;
  /** Counts the clients that are currently registered below {@link REGISTRY}. */
  registered(): Promise<number>;
  close(): void;
}

export interface Protocol {
  /** Whether a watch reports each version of a key, and not only the latest. */
  readonly reportsEachVersion: boolean;
  client(options: ClientOptions): Client;
  operator(endpoints: readonly string[]): Operator;
}
