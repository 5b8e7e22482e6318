/**
 * Builds a node's settings from a `zoo.cfg` and a `ServerPlacement`. The placement has the server's name and
 * the members, so it replaces `--name` and `--cluster`.
 */

import { RenewableTls } from "@quorate/net";
import { type CompleteSettings, nodeSettings, refuseIncomplete } from "@quorate/server";
import { reasonOf, ServerError } from "@quorate/server/settings";
import { type FromZooConfig, type ServerPlacement, translate, type ZooConfig } from "@quorate/zookeeper";

/**
 * Returns a function that provides the settings for one start of the node. Later calls of that function reload the key
 * stores and renew the certificates for clients.
 * @throws ServerError if the settings are invalid. The returned function can throw it too.
 * @param read - Reads the `zoo.cfg` again.
 */
export function settingsReader(
  place: ServerPlacement,
  zooConfig: ZooConfig,
  read: () => ZooConfig,
  onFatal: FromZooConfig["onFatal"],
): () => CompleteSettings {
  const { members: cluster, ...placed } = place;
  const lines = new Map(zooConfig.servers.map((server) => [server.id, server]));
  const { flags, presets, listeners, compared, addressOf } = translate(zooConfig, lines);
  refuseIncomplete(place.dataDir);
  const given = nodeSettings(
    { flags, presets, environment: process.env },
    { listeners: { ...listeners, sharesPeerPort: false }, hostTls: zooConfig.quorumTls },
  );
  const clientTls = zooConfig.clientTls && new RenewableTls(zooConfig.clientTls);
  const fromFile: FromZooConfig = { zooConfig, lines, clientTls, onFatal };
  const settings: CompleteSettings = {
    ...given,
    ...placed,
    // With groups and weights, the voters are fixed, so a founder that is missing now could never be entered later.
    founding: zooConfig.groups === undefined ? "majority" : "all",
    cluster,
    // With ZooKeeper's groups and weights the set of voters is fixed, so only an observer can rejoin with a new disk.
    rejoin: zooConfig.groups === undefined || lines.get(zooConfig.id)?.isObserver === true,
    host: listeners.peer[0]?.host ?? given.host,
    compared,
    addressOf,
    certificateFiles: zooConfig.reloadedFiles,
    serviceSettings: new Map(given.serviceSettings).set("zookeeper", {
      ...given.serviceSettings.get("zookeeper"),
      fromFile,
    }),
  };
  let calls = 0;
  return () => {
    if (calls++ === 0) return settings;
    try {
      const fresh = read();
      if (fresh.clientTls !== undefined) clientTls?.renew(fresh.clientTls);
      return { ...settings, hostTls: fresh.quorumTls };
    } catch (error) {
      throw new ServerError({ code: "settings", reason: reasonOf(error) }, error);
    }
  };
}
