/** Builds a node's settings from the translated etcd flags. */

import { presetsIn, type Translation } from "@quorate/etcd/compat";
import { listenersAt, socketPath } from "@quorate/net";
import { type CompleteSettings, nodeSettings } from "@quorate/server";
import { portTable, resolveSettings } from "@quorate/server/settings";

import type { MemberCertificates } from "./certificates.ts";

/**
 * @param membership - The `quorate serve` settings that give the member's name and cluster.
 * @throws ServerError if a setting is invalid.
 */
export function memberSettings(
  { flags, urls, member, checksRemovals, logDir }: Translation,
  certificates: MemberCertificates,
  membership: Translation["flags"],
): CompleteSettings {
  const { advertised, peers } = urls;
  const sources = {
    flags: { ...flags, ...certificates.flags, ...membership, peerPort: String(advertised.port) },
    environment: process.env,
    presets: presetsIn(process.env),
  };
  const { dialling: hostTls, accepting: peerTls } = certificates.readPeers();
  // etcd has no equivalent of our HTTP port, so the port is opened only if Quorate's own `httpPort` setting is given.
  const port = resolveSettings(portTable, sources).values["httpPort"];
  const host = peers.find((url) => socketPath(url) === undefined)?.host ?? "127.0.0.1";
  const http = port === undefined ? [] : [{ host, port }];
  const listeners = { peer: listenersAt(peers), peerTls, http, sharesPeerPort: true };
  const settings = nodeSettings(sources, { listeners, hostTls, host: advertised.host });
  const { clientTls, serviceSettings, certificateFiles } = settings;
  return {
    ...settings,
    checksRemovals,
    logDir,
    clientTls: clientTls && { ...clientTls, rules: certificates.clientRules },
    certificateFiles: [...certificateFiles, ...certificates.peerFiles],
    serviceSettings: new Map(serviceSettings).set("etcd", { ...serviceSettings.get("etcd"), member }),
  };
}
