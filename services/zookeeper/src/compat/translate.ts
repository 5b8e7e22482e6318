/** A `zoo.cfg` as the settings of a node. */

import { hostname } from "node:os";

import type { ServerSettings } from "../gateway/server-settings.ts";
import type { ZooKeeperSettings } from "../settings.ts";
import type { ZooConfig } from "./zoo-config.ts";

interface Translation {
  /** By the names of the settings. */
  readonly flags: object;
  /** Flags that variables override. */
  readonly presets: Readonly<Record<string, unknown>>;
  /** The address at which the ports for other servers listen. */
  readonly host: string;
}

/** The election port becomes the node's HTTP port. A server without a line of its own has both on loopback. */
export function translate(config: ZooConfig): Translation {
  const own = config.servers.find(({ id }) => id === config.id);
  return {
    flags: {
      name: `${config.id}`,
      dataDir: config.dataLogDir,
      services: "zookeeper",
      consensus: `zookeeper=${config.engine}`,
      peerPort: own?.peerPort ?? 0,
      httpPort: own?.electionPort ?? 0,
      ...serviceFlags(config),
    },
    presets: {
      logLevel: config.logLevel,
      hostNames: /^[\w.-]+$/.test(hostname()) ? hostname() : "localhost",
    },
    host: own === undefined ? "127.0.0.1" : config.listensEverywhere ? "0.0.0.0" : own.host,
  };
}

/** Adds what no flag expresses. */
export function withZooConfig(settings: ServerSettings, config: ZooConfig): ServerSettings {
  const { dataDir, dataLogDir, secure } = config;
  const own = config.servers.find(({ id }) => id === config.id);
  return {
    ...settings,
    dataDir,
    dataLogDir,
    superDigest: config.superDigest || settings.superDigest,
    limits: { ...settings.limits, exactAddresses: true },
    described: {
      secureClientPort: secure?.address.port ?? -1,
      ...settings.described,
      ...(own && {
        electionPort: own.electionPort,
        quorumPort: own.peerPort,
        peerType: own.isObserver ? 1 : 0,
      }),
    },
  };
}

function serviceFlags(config: ZooConfig): {
  [K in keyof ZooKeeperSettings]?: ZooKeeperSettings[K] | undefined;
} {
  // As in ZooKeeper, the limit on outstanding requests is divided by the number of servers without the leader.
  const sharing = Math.max(1, config.servers.length - 1);
  return {
    zookeeperTickMs: config.tickMs,
    zookeeperMinSessionMs: config.minSessionMs,
    zookeeperMaxSessionMs: config.maxSessionMs,
    zookeeperLocalSessions: config.localSessions,
    zookeeperReadOnly: config.allowsReadOnly ? "on" : "off",
    zookeeperContainerMs: config.containerMs,
    zookeeperMaxConnections: Math.max(0, config.maxConnections),
    zookeeperMaxConnectionsPerAddress: Math.max(0, config.maxClientConnections),
    zookeeperMaxOutstanding: Math.ceil(config.maxOutstanding / sharing),
    zookeeperMaxPacketBytes: config.maxPacketBytes,
    zookeeperEnforceQuotas: config.enforcesQuotas,
    // ZooKeeper ignores other entries.
    zookeeperWords:
      config.words && [...config.words].filter((word) => /^([a-z]{4}|\*)$/.test(word)),
    zookeeperReconfig: config.allowsReconfiguration,
    zookeeperSuperUsers: [...config.superUsers],
    zookeeperJaasFile: config.jaasFile,
    zookeeperRequiredSchemes: [...config.requiredSchemes],
    zookeeperSkipAcl: config.skipsAcl,
  };
}
