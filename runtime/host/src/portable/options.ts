/** The options of a member inside an application, and the two interfaces through which it reaches the outside world. */

import type { Log } from "@quorate/net/log";

/**
 * Carries messages between members. It may lose, repeat, delay and reorder them, because the protocols send again
 * whatever must arrive. It must never change a message or name the wrong sender, so authentication and encryption are
 * its job. `transportConformance` of `quorate/process` tests an implementation.
 *
 * @example
 * const inboxes = new Map();
 * function inProcess() {
 *   let self;
 *   return {
 *     open: ({ name, receive }) => void inboxes.set((self = name), receive),
 *     setMembers: () => {},
 *     checkAddress: () => {},
 *     send: (to, message) => void setTimeout(() => inboxes.get(to)?.(self, message)),
 *     close: () => void inboxes.delete(self),
 *   };
 * }
 */
export interface Transport {
  /** Starts to receive. It is called once, before the other methods, and must not wait for other members. */
  open(endpoint: Endpoint): void | Promise<void>;
  /**
   * Tells the transport the addresses of all members, including this one. It is called after `open`, and whenever they
   * change. If it throws for an address from the cluster's log, it is called again without that member.
   */
  setMembers?(addresses: ReadonlyMap<string, string>): void;
  /**
   * Throws if this transport could not use an address, so that `addMember` and `updateMember` refuse it. The address is
   * `""` if the caller has given none.
   */
  checkAddress?(address: string): void;
  /**
   * Sends a message without waiting. The transport may keep `message`, which nobody else uses afterwards. If the
   * recipient is unknown, unreachable or far behind, it drops the message instead of throwing or queueing without
   * limit.
   */
  send(to: string, message: Uint8Array): void;
  /** Releases all connections and timers. No message is delivered afterwards. */
  close(): void | Promise<void>;
}

/**
 * What a transport gets when it is opened: the local member's name, and the function that delivers messages to that
 * member.
 * @example
 * socket.onmessage = ({ data }) => endpoint.receive("b", new Uint8Array(data));
 */
export interface Endpoint {
  readonly name: string;
  /** Hands over one whole message. The member keeps `message`, so the transport must not reuse its memory. */
  readonly receive: (from: string, message: Uint8Array) => void;
}

/**
 * Keeps the log of one member as numbered blocks of bytes. Batching, checksums, atomic checkpoints and the detection of
 * lost data are built on top of it, so any key-value store or table will do. A member makes one call at a time, and
 * stops if one fails. `storageConformance` of `quorate/process` tests an implementation.
 *
 * @example
 * const storage = {
 *   open: () => db.exec("CREATE TABLE IF NOT EXISTS log (n INTEGER PRIMARY KEY, block BLOB)"),
 *   read: () => db.prepare("SELECT * FROM log ORDER BY n").iterate().map((row) => [row.n, row.block]),
 *   write: (n, block) => void db.prepare("INSERT INTO log VALUES (?, ?)").run(n, block),
 *   deleteBefore: (n) => void db.prepare("DELETE FROM log WHERE n < ?").run(n),
 *   close: () => db.close(),
 * };
 */
export interface Storage {
  /** Called before any other method. Take a lock here, because two members must never share a storage. */
  open?(): void | Promise<void>;
  /** Returns all blocks with their indexes, in ascending order. A member calls it twice when it starts. */
  read(): AsyncIterable<readonly [number, Uint8Array]> | Iterable<readonly [number, Uint8Array]>;
  /**
   * Stores a block. The storage may keep the array without copying it. Indexes count up from 1. Once the call has
   * returned, or its promise has resolved, the block must survive a crash. An earlier crash must leave either the whole
   * block or nothing.
   */
  write(index: number, block: Uint8Array): void | Promise<void>;
  /**
   * Frees the blocks with lower indexes. It need not be atomic or durable, since blocks that stay behind are ignored.
   */
  deleteBefore(index: number): void | Promise<void>;
  close?(): void | Promise<void>;
}

/** The options that `open`, `run`, `Node` and `Documents` share (docs/reference/conventions.md). */
export interface MemberOptions {
  /** The name of this member, which is one of `members`. */
  readonly name: string;
  /** The directory for this member's data. It belongs to this member alone, and is created if it does not exist. */
  readonly dataDir?: string | undefined;
  /** The `host:port` at which TCP listens, if that is not this member's address: behind NAT, or in a container. */
  readonly listen?: string | undefined;
  /** A secret of at least 16 characters that all members share. TCP then uses TLS with a key derived from it. */
  readonly secret?: string | undefined;
  /**
   * Certificates in PEM format for mutual TLS. Each member's certificate has its name as a DNS name in
   * `subjectAltName`. `false` allows plain TCP between machines, where anybody who reaches the port can act as a
   * member.
   */
  readonly tls?: { readonly cert: string; readonly key: string; readonly ca: string } | false | undefined;
  /**
   * Receives log lines, for example about elections and refused connections. By default, warnings and errors are
   * printed to the console.
   */
  readonly logger?: Log | undefined;
}

export interface HostOptions extends MemberOptions {
  /**
   * The members and their addresses, this one included: `{ a: "10.0.0.1:7001", … }`. A list of names is enough for a
   * `transport` that needs no addresses. They found the cluster when all of them are present and empty.
   */
  readonly members: Readonly<Record<string, string>> | readonly string[];
  /** A name for the cluster, which keeps two clusters apart if their members have the same names. */
  readonly cluster?: string | undefined;
  /** A transport to use instead of TCP. */
  readonly transport?: Transport | undefined;
  /** A storage to use instead of the write-ahead log in `dataDir`. */
  readonly storage?: Storage | undefined;
}

/** The names of all host options. `open` and `run` use them to detect a misspelled option. */
export const HOST_OPTIONS: Readonly<Record<keyof HostOptions, true>> = {
  name: true,
  members: true,
  cluster: true,
  transport: true,
  listen: true,
  secret: true,
  tls: true,
  storage: true,
  dataDir: true,
  logger: true,
};
