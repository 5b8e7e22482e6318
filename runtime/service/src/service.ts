/**
 * The definition of a service: everything that a node, the `quorate` command and the tools know about it. Its ports,
 * flags, help, status, backups and test clusters are all derived from this.
 *
 * Every command loads all definitions. So a definition imports only types and `@quorate/service/settings`, and leaves
 * the rest to `load`.
 */

import type { EngineName, StateMachine } from "@quorate/consensus";

import type { OptionalPackage } from "@quorate/net/optional-packages";
import type { PreparedService, ServiceHost } from "./service-host.ts";
import type { SettingTable } from "./settings/setting.ts";

/** One of a node's ports. By default, each node's ports lie in a block of 20 consecutive numbers. */
export interface NamedPort {
  readonly name: string;
  /** Offset from the first port of the node's block. */
  readonly offset: number;
  /** What the port is for, worded to complete the help text "port for …". */
  readonly description: string;
}

/** @typeParam S - The service's own settings. */
export interface Service<S = object> {
  /** The service's name in `--services`. It is also the name of its group. */
  readonly name: string;
  /** Whether a node runs this service when `--services` is not given. */
  readonly isDefault?: boolean;
  /**
   * The id of the service's first group or process, which marks its records and messages. It must be below 100 and must
   * never change.
   */
  readonly groupId: number;
  /** How many consecutive group ids the service uses. Default 1. */
  readonly groupCount?: number;
  /** The consensus protocols that the service supports, with the default first. Empty if it has no replicated log. */
  readonly engines: readonly EngineName[];
  /** The service's own ports, with the main client port first. */
  readonly ports: readonly NamedPort[];
  /**
   * The service's settings. Each key becomes a flag, an environment variable and a configuration file key, so it must
   * be unique across all services.
   */
  readonly settings: SettingTable<S>;
  /**
   * Returns the settings that can never change after the cluster is founded, by flag name. A member with different
   * values is rejected.
   */
  readonly fixedSettings?: (settings: S) => Readonly<Record<string, string>>;
  /**
   * Names of the settings that restrict clients' access when they are non-empty. Once a node has run with such a
   * setting, it refuses to start without it.
   */
  readonly accessSettings?: readonly string[];
  /**
   * Whether the service runs in a worker thread with its own heap, which suits work that cannot be cut into short
   * steps. Its `prepare` then takes a `ThreadHost` and returns a `ThreadService`.
   */
  readonly hasThread?: boolean;
  /** The optional npm packages that `load` needs. Their versions are checked before it is called. */
  readonly packages?: readonly OptionalPackage[];
  /** Whether the service, with these settings, runs on a single node only. */
  readonly isForOneNode?: (settings: S) => boolean;
  /**
   * If the service, with these settings, finds other nodes by itself and must not trust them, returns a description of
   * such a node for error messages. The node is then independent: it belongs to no cluster, and runs no other service.
   */
  readonly independence?: (settings: S) => string | undefined;
  /** Imports the service's implementation, usually as `() => import("./prepare.ts")`. */
  readonly load: () => Promise<ServiceModule<S>>;
}

/** The part of a service that is loaded on demand. */
export interface ServiceModule<S = object> {
  /** Creates the service and its groups, before the node starts. @throws ServerError for unusable settings */
  readonly prepare: (host: ServiceHost, settings: S) => PreparedService | Promise<PreparedService>;
  /**
   * Returns an empty state machine for the group `groupId + index`, which is used to read a stopped node's data.
   * Returns undefined if that id has no replicated log. Required if the service has `engines`.
   * @param dataDir - The directory whose log the machine will apply, if it gets more than a snapshot.
   */
  readonly machine?: (index: number, dataDir?: string) => StateMachine<unknown> | undefined;
  /**
   * Reads a snapshot file of the system that this service replaces, such as etcd, for `quorate restore`. Returns
   * undefined if the file has another format.
   * @throws Error that describes the damage, if the file is damaged.
   */
  readonly importSnapshot?: (file: string) => ImportedSnapshot | undefined;
  /**
   * Writes the pieces from {@link PreparedService.openBackup} into a new member's data directory, for `quorate
   * restore`. Resolves to a sentence that tells the operator which settings the restored service needs.
   */
  readonly restore?: (dataDir: string, pieces: Iterable<Uint8Array> | AsyncIterable<Uint8Array>) => Promise<string>;
}

export interface ImportedSnapshot {
  /** An id derived from the snapshot's content, so that all members which restore it create the same cluster. */
  readonly id: string;
  readonly machine: StateMachine<unknown>;
}
