/**
 * The definition of a service: all that a node, the command and the tools know about it. Ports, flags, help, status,
 * backups and test clusters follow from it. Every command loads all definitions, so a definition imports only types and
 * `@quorate/service/settings`, and leaves the rest to `load`.
 */

import type { EngineName, StateMachine } from "@quorate/consensus";

import type { PreparedService, ServiceHost } from "./service-host.ts";
import type { SettingTable } from "./settings/setting.ts";

/** A port in the block of twenty that each node has. */
export interface NamedPort {
  readonly name: string;
  /** Offset from the first port of the node's block. */
  readonly offset: number;
  /** Number of consecutive ports that it reserves. Default 1. */
  readonly count?: number;
  /** Completes "port for …". */
  readonly description: string;
}

/** @typeParam S - The service's own settings. */
export interface Service<S = object> {
  /** For `--services`, and the name of its group. */
  readonly name: string;
  /** Whether a node runs it without `--services`. */
  readonly isDefault?: boolean;
  /** Id of its first group or process in the log and between nodes: below 100, and never changed. 0 if it has none. */
  readonly groupId: number;
  /** Number of consecutive ids that it uses. Default 1. */
  readonly groupCount?: number;
  /** Supported consensus protocols, the default first; none without a replicated log. */
  readonly engines: readonly EngineName[];
  /** Ports besides those of every node, that for clients first. */
  readonly ports: readonly NamedPort[];
  /** Flags, variables and keys of the configuration file follow from the keys, which are unique among all services. */
  readonly settings: SettingTable<S>;
  /**
   * A setting with a list of names, each for a further group `prefix + name` with the next id. The list stays with the
   * data, and can only grow at its end.
   */
  readonly namedGroups?: { readonly setting: string; readonly prefix: string };
  /** Values by the names of their flags, which never change after the founding. A member with others is rejected. */
  readonly fixedSettings?: (settings: S, founderCount: number) => Readonly<Record<string, string>>;
  /** Whether its state must be the latest in a backup, since it refers to that of other groups. */
  readonly isSavedLast?: boolean;
  /** Returns the flags that are missing for access from other machines; "" if there are none. */
  readonly missingForExposure?: (settings: S) => string;
  /** The settings that restrict clients unless they are "". A node that has had one does not start without it. */
  readonly accessSettings?: readonly string[];
  /**
   * Whether it runs in a worker thread with a heap of its own: for work that cannot be cut into short steps. Its `prepare` takes a
   * `ThreadHost` and returns a `ThreadService`.
   */
  readonly hasThread?: boolean;
  /** Optional packages that `load` needs; with versions, for messages. */
  readonly packages?: readonly string[];
  /** Whether the service, with these settings, runs on a single node only. */
  readonly isForOneNode?: (settings: S) => boolean;
  /** `() => import("./prepare.ts")` */
  readonly load: () => Promise<ServiceModule<S>>;
}

/** The part of a service that is loaded on demand. */
export interface ServiceModule<S = object> {
  /** Creates the service and its groups, before the node starts. @throws ServerError for unusable settings */
  readonly prepare: (host: ServiceHost, settings: S) => PreparedService | Promise<PreparedService>;
  /**
   * An empty state machine of the group `groupId + index`, to read the data of a stopped node. Undefined if that id has
   * no replicated log. Required with `engines`.
   */
  readonly machine?: (index: number) => ServiceMachine | undefined;
  /**
   * Reads a snapshot of the original system for `quorate restore`. Undefined if the file has another format.
   * @throws Error that describes the damage
   */
  readonly importSnapshot?: (file: string) => ImportedSnapshot | undefined;
}

export interface ServiceMachine extends StateMachine<unknown> {
  /** For `--bump-revision`: skips revisions that clients of the former cluster may have seen. */
  bumpRevision?(amount: number): void;
}

export interface ImportedSnapshot {
  /** Derived from the content, so that all members that restore it found the same cluster. */
  readonly id: string;
  readonly machine: ServiceMachine;
}
