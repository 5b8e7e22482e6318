/** The settings of a client port that a `zoo.cfg` contains. */

import type { ServerSettings } from "../gateway/server.ts";
import type { ZooConfig } from "./zoo-config.ts";

export function settingsOf(config: ZooConfig): Partial<ServerSettings> {
  const { tickMs, minSessionMs, maxSessionMs, maxPacketBytes, enforcesQuotas } = config;
  const { superDigest, superUsers, users, requiredSchemes, skipsAcl } = config;
  const { dataDir, dataLogDir, allowsReadOnly, localSessions, servers, id } = config;
  const own = servers.find((server) => server.id === id);
  // As in ZooKeeper, the limit on outstanding requests is divided by the number of servers without the leader.
  const sharing = servers.length > 2 ? servers.length - 1 : 1;
  return {
    tickMs,
    minSessionMs,
    maxSessionMs,
    maxPacketBytes,
    maxOutstanding: Math.ceil(config.maxOutstanding / sharing),
    enforcesQuotas,
    superDigest,
    superUsers,
    users,
    requiredSchemes,
    skipsAcl,
    allowsReadOnly,
    localSessions,
    limits: {
      connections: config.maxConnections || Infinity,
      connectionsPerAddress: config.maxClientConnections || Infinity,
      exactAddresses: true,
    },
    ...(config.words !== undefined && { words: config.words }),
    dataDir,
    dataLogDir,
    described: {
      secureClientPort: config.secure?.address.port ?? -1,
      maxClientCnxns: config.maxClientConnections,
      serverId: id,
      ...(own !== undefined && {
        electionPort: own.electionPort,
        quorumPort: own.peerPort,
        peerType: own.isObserver ? 1 : 0,
      }),
    },
  };
}
