/** The interface between a node and a service that runs on it. */

import type { SecureContextOptions } from "node:tls";

import type { MembershipChange } from "@quorate/consensus";
import type { ChangeMembers, GroupOptions, Node, ServiceNode } from "@quorate/host";
import type { AcceptUpgrade, Route } from "@quorate/http";
import type { Address, OperatorDenial, PortTls } from "@quorate/net";
import type { Logger } from "@quorate/net/logging";

import type { Clock } from "./clock.ts";
import type { Operation } from "./operation.ts";
import { type SettingTable } from "./settings/setting.ts";
import type { View } from "./views/views.ts";

/** A node of the cluster. */
export interface Member {
  readonly name: string;
  readonly host: string;
  /** The peer port; 0 if it is unknown until the member announces it. */
  readonly port: number;
}

/** The node's settings and functions for a service. */
export interface ServiceHost {
  readonly node: Node;
  readonly logger: Logger;
  /** Returns the address for one of the service's ports, by the port's name. */
  readonly listenAt: (port: string) => Address;
  /** For the service's ports; undefined for unencrypted ones. */
  readonly tls: PortTls | undefined;
  /** `ignored` without `--trusted-ca-file`, `required` with `--client-cert-auth`. */
  readonly clientCertificates: "ignored" | "optional" | "required";
  /** The members that the node was configured with, itself included. */
  readonly members: readonly Member[];
  /** The founders of the cluster, with their initial addresses. */
  readonly founders: readonly Member[];
  /** `host:port` of a member's port, by the name of the port. */
  readonly addressOf: (member: Member, port: string) => string;
  /** Why a client must not change the cluster; undefined if it may. */
  readonly denialOf: OperatorDenial;
  /** Changes the members of the whole cluster. */
  readonly changeMembers: ChangeMembers;
  readonly clusterToken: string;
  /** The node's directory. A service may have one of its own in it. */
  readonly dataDir: string;
  /** Options for the group that replicates the service's state. */
  readonly group: Pick<GroupOptions<unknown>, "id" | "name" | "engine" | "log" | "replica">;
  /** For requests to the HTTP ports of other nodes; undefined if they are unencrypted. */
  readonly requestTls: () => SecureContextOptions | undefined;
  readonly peersUseTls: boolean;
  /** The release of Quorate. */
  readonly version: string;
  /** The settings of another service, also of one that this node does not run. */
  readonly settingsOf: <S>(service: {
    readonly name: string;
    readonly settings: SettingTable<S>;
  }) => S;
  /**
   * A service of this node with a lower `groupId`; undefined if the node has none of that name. When that service fails, this
   * one fails, too.
   */
  readonly uses: (name: string) => PreparedService | undefined;
  /**
   * Reports that the service cannot go on, as an error in a step of its processes does. The node closes it, shows the error's
   * message to operators, and starts it again from the disk, unless the error has the property `isPermanent: true`.
   */
  readonly fail: (error: unknown) => void;
  /** For the timers of the gateway: one that throws fails the service, not the node. */
  readonly clock: Clock;
}

/** What a service with a thread of its own has of its host. */
export interface ThreadHost extends Pick<
  ServiceHost,
  | "logger"
  | "listenAt"
  | "tls"
  | "founders"
  | "clusterToken"
  | "dataDir"
  | "group"
  | "version"
  | "fail"
> {
  readonly node: ServiceNode;
}

/** What such a service can offer. Its operations have no owners, and neither they nor its routes have streams. */
export type ThreadService = Pick<
  PreparedService,
  "listen" | "close" | "stats" | "stall" | "size" | "routes" | "upgrades" | "operations"
>;

/** The size of a group's state on a node. Beyond a maximum, calls that add data are refused. */
export interface StateSize {
  /** In memory and on disk. */
  readonly bytes: number;
  readonly maxBytes: number;
  /** The part in memory. Default: all. */
  readonly memoryBytes?: number | undefined;
  readonly maxMemoryBytes?: number | undefined;
  /** Size of the file with the values on disk, with its free space. */
  readonly fileBytes?: number | undefined;
}

/** A service and its group, before and after the node has started. */
export interface PreparedService {
  /** Serves clients, after the node has started. Resolves to the address of each port, by name. */
  readonly listen: () => Promise<Readonly<Record<string, Address>>>;
  /**
   * Rejects new calls, waits up to `graceMs` for running ones, and closes. Also called if the
   * service never listened.
   */
  readonly close: (graceMs: number) => Promise<void>;
  /**
   * Replaces `Group.reconfigure` of the service's group, if its state lists the members, too.
   * @throws HostError as that method
   */
  readonly reconfigure?: (changes: readonly MembershipChange[]) => Promise<void>;
  /** For etcd's list of members: where clients reach this node, if not at its address for peers. */
  readonly clientUrls?: readonly string[];
  /** For that list: the name of this node, if not that in the log. */
  readonly alias?: string | undefined;
  /** Metrics of the service for the node's status. */
  readonly stats: () => Readonly<Record<string, number>>;
  /**
   * For a service without a group: the reason why the cluster makes no progress, or "". It fails `/health`, but does not
   * prevent changes of the members.
   */
  readonly stall?: () => string;
  /**
   * The alarms because of which this node rejects writes, such as `NOSPACE`, by the name of the group. They fail `/health`, but
   * the node still votes, and they do not prevent changes of the members.
   */
  readonly alarms?: () => readonly (readonly [string, readonly string[]])[];
  /** @param group - Its name; default: that of the service. */
  readonly size?: (group?: string) => StateSize | undefined;
  /** What the status page shows of its data. */
  readonly views?: readonly View[];
  /** The members' states, if the service knows them: name → status. */
  readonly membership?: () => Readonly<Record<string, string>>;
  /** Additional routes of the service on the node's HTTP port. */
  readonly routes?: ReadonlyMap<string, Route>;
  /** WebSocket connections to the node's HTTP port that the service takes over, by the beginning of their path. */
  readonly upgrades?: ReadonlyMap<string, AcceptUpgrade>;
  /** Operations of the service on the node's HTTP port. */
  readonly operations?: readonly Operation[];
}
