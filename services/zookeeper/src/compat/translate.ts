/** Translates a `zoo.cfg` into the settings of a Quorate node. */

import { hostname } from "node:os";

import type { SharedSetting } from "@quorate/host";
import type { Address } from "@quorate/net";

import { type ConfiguredServer, hasWildcards } from "../ensemble/configured-servers.ts";
import { LISTING, listingOf } from "../ensemble/listed-servers.ts";
import { serverId } from "../ensemble/member-names.ts";
import type { ServerSettings } from "../gateway/server-settings.ts";
import type { ZooConfig } from "./zoo-config.ts";

interface Translation {
  /** Values for the node's settings, keyed by setting name. */
  readonly flags: object;
  /** Settings that environment variables may override. */
  readonly presets: Readonly<Record<string, unknown>>;
  /** The addresses on which the node listens for other servers. */
  readonly listeners: Readonly<Record<"peer" | "http", readonly Address[]>>;
  /** Additional settings that servers compare with each other when they connect, besides those in `flags`. */
  readonly compared: readonly SharedSetting[];
  /** Returns the address at which to connect to a member. It overrides the address in the replicated log. */
  readonly addressOf: (member: string) => Address | undefined;
}

/**
 * Translates a `zoo.cfg` into a node's settings. The election port becomes the node's HTTP port. A server without its
 * own `server.N` line opens neither the election port nor the peer port.
 * @param lines - The servers by number. The map changes while the node runs.
 */
export function translate(config: ZooConfig, lines: ReadonlyMap<number, ConfiguredServer>): Translation {
  const { servers, flags } = config;
  const own = servers.find(({ id }) => id === config.id);
  const at = (port: "peerPort" | "electionPort"): readonly Address[] => {
    if (own === undefined) return [];
    const isAny = config.listensEverywhere || own.host === "0.0.0.0";
    return [{ host: isAny ? config.anyHost : own.host, port: own[port] }];
  };
  const followsFile = flags.zookeeperReconfig !== true;
  const listing = { name: LISTING, value: listingOf(servers), isFixed: false };
  return {
    flags: {
      name: `${config.id}`,
      dataDir: config.dataLogDir,
      services: "zookeeper",
      consensus: `zookeeper=${config.engine}`,
      peerPort: own?.peerPort ?? 0,
      httpPort: own?.electionPort ?? 0,
      ...flags,
    },
    presets: { logLevel: config.logLevel, hostNames: /^[\w.-]+$/.test(hostname()) ? hostname() : "localhost" },
    listeners: { peer: at("peerPort"), http: at("electionPort") },
    compared: followsFile ? [listing] : [],
    addressOf: (member) => {
      const line = followsFile ? lines.get(serverId(member)!) : undefined;
      return line && !hasWildcards([line]) ? { host: line.host, port: line.peerPort } : undefined;
    },
  };
}

/** Adds the settings from `zoo.cfg` that have no command-line flag. */
export function withZooConfig(settings: ServerSettings, config: ZooConfig): ServerSettings {
  const { dataDir, dataLogDir, secure } = config;
  const own = config.servers.find(({ id }) => id === config.id);
  return {
    ...settings,
    ...config.clientRules,
    // If `zoo.cfg` names no JAAS file, the users may come from the flag's environment variable.
    ...(config.flags.zookeeperJaasFile === undefined && { users: settings.users }),
    dataDir,
    dataLogDir,
    superDigest: config.superDigest || settings.superDigest,
    allowsStandalone: config.allowsStandalone,
    limits: { ...settings.limits, exactAddresses: true },
    described: {
      secureClientPort: secure?.port ?? -1,
      ...settings.described,
      ...(own && { electionPort: own.electionPort, quorumPort: own.peerPort, peerType: own.isObserver ? 1 : 0 }),
    },
  };
}
