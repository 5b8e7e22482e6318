/** The interface between a node and a service that runs on it. */

import type { SecureContextOptions } from "node:tls";

import type { MembershipChange } from "@quorate/consensus";
import type { ChangeMembers, GroupOptions, Node, ServiceNode } from "@quorate/host";
import type { AcceptUpgrade, Route } from "@quorate/http";
import type { Address, OperatorDenial, PortTls } from "@quorate/net";
import type { Logger } from "@quorate/net/logging";

import type { Clock } from "./clock.ts";
import type { Operation } from "./operation.ts";
import type { View } from "./views/views.ts";

/** A node of the cluster. */
export interface Member {
  readonly name: string;
  readonly host: string;
  /** The peer port; 0 if it is unknown until the member announces it. */
  readonly port: number;
}

/** What a node offers to a service: its settings, and the functions that the service can call. */
export interface ServiceHost {
  readonly node: Node;
  readonly logger: Logger;
  /** Returns the address for one of the service's ports, by the port's name. */
  readonly listenAt: (port: string) => Address;
  /** The TLS settings for the service's ports. Undefined if they are unencrypted. */
  readonly tls: PortTls | undefined;
  /**
   * How client certificates are treated: `ignored` without `--trusted-ca-file`, `required` with `--client-cert-auth`,
   * and otherwise `optional`.
   */
  readonly clientCertificates: "ignored" | "optional" | "required";
  /** The members that the node was configured with, itself included. */
  readonly members: readonly Member[];
  /** The names of the cluster's founders. */
  readonly founders: readonly string[];
  /** `host:port` of a member's port, by the name of the port. */
  readonly addressOf: (member: Member, port: string) => string;
  /** Returns the reason why a client may not change the cluster, or undefined if it may. */
  readonly denialOf: OperatorDenial;
  /** Changes the members of the whole cluster. */
  readonly changeMembers: ChangeMembers;
  readonly clusterToken: string;
  /** The node's data directory. A service may create its own subdirectory in it. */
  readonly dataDir: string;
  /** Options for the group that replicates the service's state. */
  readonly group: Pick<GroupOptions<unknown>, "id" | "name" | "engine" | "log" | "replica">;
  /** Returns the TLS options for requests to other nodes' HTTP ports, or undefined if those are unencrypted. */
  readonly requestTls: () => SecureContextOptions | undefined;
  readonly peersUseTls: boolean;
  /** The release of Quorate. */
  readonly version: string;
  /**
   * Reports that the service cannot continue, with the same effect as an error in one of its processes. The node closes
   * the service, shows the error's message to operators, and restarts it from disk, unless the error has `isPermanent:
   * true`.
   */
  readonly fail: (error: unknown) => void;
  /** The clock for the gateway's timers. If a timer's callback throws, only the service fails, not the node. */
  readonly clock: Clock;
}

/** The part of {@link ServiceHost} that is available to a service in a worker thread. */
export interface ThreadHost extends Pick<
  ServiceHost,
  "logger" | "listenAt" | "tls" | "members" | "dataDir" | "group" | "version" | "fail"
> {
  readonly node: ServiceNode;
}

/**
 * The part of {@link PreparedService} that a service in a worker thread can provide. Its operations cannot use
 * `ownerIn`, and neither its operations nor its routes can stream responses.
 */
export type ThreadService = Pick<
  PreparedService,
  | "listen"
  | "close"
  | "stats"
  | "stall"
  | "linkProblems"
  | "partitionFrom"
  | "size"
  | "routes"
  | "upgrades"
  | "operations"
  | "openBackup"
>;

/** A consistent copy of the data that a service keeps outside of the replicated logs. */
export interface OwnBackup {
  /** The position that the data has reached, such as the height of a chain, and its Unix time in milliseconds. */
  readonly index: number;
  readonly timeMs: number;
  /**
   * The data, in pieces of at most a megabyte. Each piece begins with an even byte, because an odd one marks a stored
   * value in a backup. The reader calls `return` at the end, even if it has read nothing.
   */
  readonly pieces: AsyncIterableIterator<Uint8Array>;
}

/** The size of a group's state on a node. Beyond a maximum, calls that add data are refused. */
export interface StateSize {
  /** The state's total size, in memory and on disk. */
  readonly bytes: number;
  readonly maxBytes: number;
  /** The part of the state that is in memory. Default: all of it. */
  readonly memoryBytes?: number | undefined;
  readonly maxMemoryBytes?: number | undefined;
  /** Size of the value file on disk, including its unused space. */
  readonly fileBytes?: number | undefined;
}

/**
 * A service that has been created, together with its group. It serves clients once the node has started and called
 * `listen`.
 */
export interface PreparedService {
  /** Serves clients, after the node has started. Resolves to the address of each port, by name. */
  readonly listen: () => Promise<Readonly<Record<string, Address>>>;
  /**
   * Rejects new calls, waits up to `graceMs` for running ones, and closes. Also called if the
   * service never listened.
   */
  readonly close: (graceMs: number) => Promise<void>;
  /**
   * Is used instead of `Group.reconfigure` for the service's group. A service needs this if its own state also lists
   * the members.
   * @throws HostError, as `Group.reconfigure` does.
   */
  readonly reconfigure?: (changes: readonly MembershipChange[]) => Promise<void>;
  /**
   * The URLs at which clients reach this node, for etcd's member list. Only needed if they differ from its peer
   * address.
   */
  readonly clientUrls?: readonly string[];
  /** This node's name in etcd's member list, if it differs from its name in the log. */
  readonly alias?: string | undefined;
  /** Metrics of the service for the node's status. */
  readonly stats: () => Readonly<Record<string, number>>;
  /**
   * Only for a service without a consensus group, such as a blockchain. Returns the reason why the service is making no
   * progress, or "" if all is well. A non-empty result makes `/health` fail, but does not block membership changes.
   */
  readonly stall?: () => string;
  /** Only for a service with connections of its own to other nodes. Returns why each missing one is down, by node. */
  readonly linkProblems?: () => Readonly<Record<string, string>>;
  /** For tests of such a service: cuts it off from the nodes at exactly these addresses, each a `host:port`. */
  readonly partitionFrom?: (addresses: readonly string[]) => Promise<void> | void;
  /**
   * Returns, for each group, the alarms that make this node reject writes, such as `NOSPACE`. An alarm fails `/health`,
   * but the node still votes and membership changes still work.
   */
  readonly alarms?: () => readonly (readonly [string, readonly string[]])[];
  /**
   * Whether no client has ever stored anything. If the node turns out to have founded a second cluster, it may then
   * give that up and rejoin the first. Default false.
   */
  readonly isUnused?: () => boolean;
  /**
   * Returns the size of a group's state.
   * @param group - The group's name. Default: the service's name.
   */
  readonly size?: (group?: string) => StateSize | undefined;
  /**
   * Only for a service that keeps its data outside of the replicated logs. Opens that data for a backup, or resolves to
   * the reason why this node cannot provide it now.
   * @param mayBeStale - Whether the data is wanted even if the node knows that it is behind the others.
   */
  readonly openBackup?: ((mayBeStale: boolean) => Promise<OwnBackup | string>) | undefined;
  /** The read-only HTTP requests through which the status page fetches the service's data. */
  readonly views?: readonly View[];
  /** Additional routes of the service on the node's HTTP port. */
  readonly routes?: ReadonlyMap<string, Route>;
  /** The WebSocket endpoints that the service handles on the node's HTTP port, by path prefix. */
  readonly upgrades?: ReadonlyMap<string, AcceptUpgrade>;
  /** Operations of the service on the node's HTTP port. */
  readonly operations?: readonly Operation[];
}
