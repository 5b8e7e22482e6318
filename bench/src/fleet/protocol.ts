/** What a fleet does with a coordination service, whatever its protocol. */

export const SHARED_KEY = "/shared";
/** The parent of all registrations. */
export const REGISTRY = "/registry";
/** Stands for a client's address and labels, and for a configuration. */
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
  /** Of the lease or session. */
  readonly ttlMs: number;
  /** Reports the version of a watched key: the number of its changes. */
  readonly onVersion: (key: string, version: number) => void;
  /** Reports a lost lease, session or watch. */
  readonly onLoss: (what: string) => void;
}

/** Has one connection at a time, and renews its lease or session until it is closed. */
export interface Client {
  /** Registers the client below {@link REGISTRY}, and watches its own key and the shared one. */
  join(): Promise<void>;
  close(): void;
}

/** Its calls are repeated until they succeed. */
export interface Operator {
  /** Creates what the clients need. */
  prepare(): Promise<void>;
  /** Resolves to the new version of the key. */
  change(key: string): Promise<number>;
  /** The number of registrations. */
  registered(): Promise<number>;
  close(): void;
}

export interface Protocol {
  /** Whether a watch reports each version of a key, and not only the latest. */
  readonly reportsEachVersion: boolean;
  client(options: ClientOptions): Client;
  operator(endpoints: readonly string[]): Operator;
}
