/** Runs the node of `quorate serve` from a `zoo.cfg`. As in ZooKeeper, a removed server waits until it is added again. */

import { setTimeout as pause } from "node:timers/promises";

import { HostError } from "@quorate/host";
import {
  type CompleteSettings,
  forgetCluster,
  nodeSettings,
  readSavedCluster,
  refuseIncomplete,
  saveCluster,
} from "@quorate/server";
import { reasonOf, ServerError } from "@quorate/server/settings";
import { StorageError } from "@quorate/storage";
import {
  type FromZooConfig,
  otherEnsemble,
  type Place,
  queryPlace,
  type Retained,
  savedPlace,
  translate,
  type ZooConfig,
} from "@quorate/zookeeper";

import { ParentChannel } from "../ipc.ts";
import { runNode } from "../serve.ts";
import type { Terminal } from "../terminal/terminal.ts";

/** Interval between attempts of a server to join an ensemble, in milliseconds. */
const REJOIN_MS = 500;
const REMEDY = "delete it and start again while the other servers run";

/** Resolves when the server has stopped after `signal`. @throws ZooConfigError, or as {@link runNode} */
export async function runServer(
  config: ZooConfig,
  terminal: Terminal,
  signal: AbortSignal,
): Promise<void> {
  let retained: Retained | undefined;
  let servers: Retained["servers"] = [];
  const from: FromZooConfig = { zooConfig: config, onServers: (latest) => (servers = latest) };
  for (;;) {
    const place = await placeOf(config, retained);
    if (signal.aborted) return;
    try {
      return await runAt(place, settingsOf(place, from), terminal, signal);
    } catch (error) {
      const isRemoved = error instanceof ServerError && error.data.code === "removed";
      if (isRemoved) forgetCluster(place.dataDir);
      else if (!isMisplaced(place, error)) throw explained(error);
      terminal.warn(`quorate: ${reasonOf(error)}; the server looks for its ensemble again`);
    }
    retained = { servers, source: place.source };
    await pause(REJOIN_MS);
  }
}

async function placeOf(config: ZooConfig, retained: Retained | undefined): Promise<Place> {
  const saved = savedPlace(config, (dataDir) => readSavedCluster(dataDir, REMEDY));
  if (saved === undefined) return queryPlace(config, retained);
  if (retained === undefined) return saved;
  // Servers that were removed together with this one cannot report its removal at their peer ports.
  const found = await queryPlace(config, retained);
  if (found.source?.removed.includes(saved.name) !== true) return saved;
  forgetCluster(saved.dataDir);
  return found;
}

/** The place replaces `--cluster` and `--join`. */
function settingsOf(place: Place, from: FromZooConfig): CompleteSettings {
  const { name, dataDir, clusterToken, founders, members: cluster, source } = place;
  const { quorumTls: hostTls, localHttpPort } = from.zooConfig;
  const { flags, presets, host } = translate(from.zooConfig);
  refuseIncomplete(dataDir);
  const given = nodeSettings({ flags, presets, environment: process.env });
  const ofService = new Map(given.ofService).set("zookeeper", {
    ...given.ofService.get("zookeeper"),
    ...from,
  });
  const inCluster = { name, clusterToken, founders, cluster, removed: source?.removed };
  return { ...given, ...inCluster, dataDir, host, hostTls, localHttpPort, ofService };
}

async function runAt(
  place: Place,
  settings: CompleteSettings,
  terminal: Terminal,
  signal: AbortSignal,
): Promise<void> {
  const { services, consensus } = settings;
  let { isSaved } = place;
  const onLeader = (): void => {
    if (!isSaved) saveCluster(place.dataDir, { ...place, services, consensus });
    isSaved = true;
  };
  const parent = new ParentChannel();
  try {
    await runNode(() => settings, parent, terminal, { signal, onLeader });
  } finally {
    parent.close();
  }
}

/**
 * Whether the others have refused a server that could not ask a member when it started, or have been removed and
 * answer under their next names.
 */
function isMisplaced({ isSaved, source }: Place, error: unknown): boolean {
  const cause = error instanceof ServerError ? error.cause : error;
  if (!(cause instanceof HostError) || cause.data.code !== "refused") return false;
  return (!isSaved && source?.hasLog !== true) || cause.data.isOtherNode === true;
}

/** Adds the cause that `zoo.cfg` may have to the error for the data of another ensemble. */
function explained(error: unknown): unknown {
  if (!(error instanceof StorageError) || error.fault.code !== "identityMismatch") return error;
  const { found, expected, path } = error.fault;
  return found.clusterId === expected.clusterId ? error : otherEnsemble(path);
}
