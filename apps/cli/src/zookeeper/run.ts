/**
 * Runs the node of `quorate serve` from a `zoo.cfg`. As in ZooKeeper, a server that was removed or has lost its data keeps
 * running: it starts again in the same process, at another place in the ensemble.
 */

import { rmSync } from "node:fs";
import path from "node:path";
import { isDeepStrictEqual } from "node:util";

import { pause } from "@quorate/calls";
import { HostError } from "@quorate/host";
import { ListenError } from "@quorate/net";
import { forgetCluster, readSavedCluster, saveCluster } from "@quorate/server";
import { reasonOf, ServerError } from "@quorate/server/settings";
import { StorageError } from "@quorate/storage";
import {
  convert,
  INITIALIZE,
  markConverted,
  otherEnsemble,
  type ServerPlacement,
  queryPlace,
  type Retained,
  savedPlace,
  setAside,
  unconvertedFiles,
  type ZooConfig,
} from "@quorate/zookeeper";

import { ParentChannel } from "../ipc.ts";
import { runNode } from "../serve.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { type Hooks, settingsReader } from "./node-settings.ts";

/** Interval between attempts of a server to join an ensemble, in milliseconds. */
const REJOIN_MS = 500;
/** Interval between attempts to open a port. */
const BIND_MS = 1000;
/** Interval at which a founder without a leader queries the others. */
const WATCH_MS = 5000;
const REMEDY = "delete it and start again while the other servers run";

/** The others have a leader in another ensemble than the one that this server tries to found. */
class Outvoted extends Error {}

/** The final place of a server; undefined if it has none. @throws ZooConfigError, ServerError */
export function finalPlace(config: ZooConfig): ServerPlacement | undefined {
  return savedPlace(config, (dataDir) => readSavedCluster(dataDir, REMEDY));
}

export class ZooKeeperProcess {
  private readonly read: () => ZooConfig;
  private readonly config: ZooConfig;
  private readonly terminal: Terminal;
  private readonly signal: AbortSignal;
  private retained: Retained | undefined;
  /** Those in `/zookeeper/config`. */
  private servers: Retained["servers"] = [];
  private failedBinds = 0;

  /** @param read - Called again when a key store has changed. @throws ZooConfigError */
  constructor(read: () => ZooConfig, terminal: Terminal, signal: AbortSignal) {
    this.read = read;
    this.config = read();
    this.terminal = terminal;
    this.signal = signal;
  }

  /** Resolves when the server has stopped after the signal. @throws ZooConfigError, or as {@link runNode} */
  async run(): Promise<void> {
    const { config, terminal, signal } = this;
    for (const note of config.notes) terminal.warn(`${config.file}: ${note}`);
    for (let place; (place = await this.findPlace()) !== undefined;) {
      try {
        return await this.runAt(place);
      } catch (error) {
        if (error instanceof ListenError && ++this.failedBinds < config.bindAttempts) {
          terminal.warn(`quorate: ${error.message}; the server tries again`);
          await pause(BIND_MS, { signal });
          continue;
        }
        this.leave(place, error);
      }
      this.retained = { servers: this.servers, source: place.source };
      await pause(REJOIN_MS, { signal });
    }
  }

  /** Resolves to undefined after the signal. */
  private async findPlace(): Promise<ServerPlacement | undefined> {
    const { config, retained, signal } = this;
    const saved = finalPlace(config);
    for (let reported = ""; !signal.aborted; await pause(REJOIN_MS, { signal })) {
      if (saved !== undefined && retained === undefined) return saved;
      const found = await queryPlace(config, retained);
      if (saved !== undefined) {
        // Servers that were removed together with this one cannot report its removal at their peer ports.
        if ("waitingFor" in found || found.source?.removed.includes(saved.name) !== true)
          return saved;
        forgetCluster(saved.dataDir);
      }
      if (!("waitingFor" in found)) return this.withData(found);
      if (found.waitingFor !== reported)
        this.terminal.warn(`quorate: waiting for ${found.waitingFor}`);
      reported = found.waitingFor;
    }
    return undefined;
  }

  private async withData(place: ServerPlacement): Promise<ServerPlacement> {
    if (place.source !== undefined || unconvertedFiles(this.config).length === 0) return place;
    const converted = await convert(this.config, place);
    this.terminal.warn(
      `quorate: the data of ZooKeeper is now ${converted.clusterToken}; if no majority reports the same, stop all servers and give each a copy of version-2 of the last leader`,
    );
    return converted;
  }

  private async runAt(place: ServerPlacement): Promise<void> {
    const { config, terminal, signal } = this;
    if (signal.aborted) return;
    const failed = new AbortController();
    const hasLeader = new AbortController();
    const hooks: Hooks = {
      onServers: (latest) => (this.servers = latest),
      onFatal: (error) => failed.abort(error),
    };
    const read = settingsReader(place, config, this.read, hooks);
    const onLeader = (): void => {
      if (hasLeader.signal.aborted) return;
      hasLeader.abort();
      if (place.isSaved) return;
      saveCluster(place.dataDir, {
        ...place,
        services: ["zookeeper"],
        consensus: new Map([["zookeeper", config.engine]]),
      });
      markConverted(config);
      rmSync(path.join(config.dataDir, INITIALIZE), { force: true });
    };
    void this.watch(place, hasLeader.signal, hooks);
    const parent = new ParentChannel();
    try {
      await runNode(read, parent, terminal, {
        signal: AbortSignal.any([signal, failed.signal]),
        onLeader,
      });
      failed.signal.throwIfAborted();
    } finally {
      hasLeader.abort();
      parent.close();
    }
  }

  /**
   * Until the server has a leader, asks the others whether its place is still valid. The peer ports cannot tell: founders
   * that accept each other would wait forever if they are a minority, and so would a server that finds only strangers at
   * its peers' addresses, because they run under their next names or in another ensemble.
   */
  private async watch(
    place: ServerPlacement,
    signal: AbortSignal,
    { onFatal }: Hooks,
  ): Promise<void> {
    const identityOf = ({ clusterToken, founders }: ServerPlacement) => [
      clusterToken,
      founders.map(({ name }) => name).toSorted(),
    ];
    const hasEnded = (): boolean => signal.aborted;
    for (await pause(WATCH_MS, { signal }); !hasEnded(); await pause(WATCH_MS, { signal })) {
      const found = await queryPlace(this.config).catch(() => undefined);
      if (found === undefined || "waitingFor" in found || hasEnded()) continue;
      const { hasLeader = false, removed = [] } = found.source ?? {};
      if (isDeepStrictEqual(identityOf(found), identityOf(place))) {
        // A saved place has a log, from which the server learns of the removal of others.
        const names = place.isSaved ? [place.name] : place.members.map(({ name }) => name);
        const gone = names.find((name) => removed.includes(name));
        if (gone !== undefined) onFatal(new Outvoted(`server ${gone} was removed`));
      } else if (hasLeader && !place.isSaved) {
        onFatal(new Outvoted("the other servers belong to a different ensemble"));
      }
    }
  }

  /** Gives up a place after an error. @throws the error if the server must stop. */
  private leave(place: ServerPlacement, error: unknown): void {
    const { isSaved, source, dataDir } = place;
    const cause = error instanceof ServerError ? (error.cause ?? error) : error;
    const refusal =
      cause instanceof HostError && cause.data.code === "refused" ? cause.data : undefined;
    let outcome = "the server looks for its ensemble again";
    if (error instanceof ServerError && error.data.code === "removed") forgetCluster(dataDir);
    else if (error instanceof ServerError && error.data.code === "passing") {
      outcome = "the server starts again";
    } else if (isDataLost(cause) || (isOfOtherEnsemble(error) && this.isOutdated(place))) {
      outcome = `the directory is now ${setAside(dataDir)}, and ${outcome}`;
    } else if (isOfOtherEnsemble(error)) throw otherEnsemble(dataDir);
    else if (!(error instanceof Outvoted)) {
      // The server could not ask a member when it started.
      const isMisplaced = !isSaved && source?.hasLog !== true;
      if (refusal === undefined || !isMisplaced) throw error;
    }
    this.terminal.warn(`quorate: ${reasonOf(error)}; ${outcome}`);
  }

  /** Whether a directory can only be that of an attempt to found an ensemble. */
  private isOutdated({ isSaved, source }: ServerPlacement): boolean {
    return !isSaved && (source?.hasLog === true || unconvertedFiles(this.config).length > 0);
  }
}

function isDataLost(error: unknown): boolean {
  if (!(error instanceof HostError)) return false;
  const { data } = error;
  return data.code === "directoryRejected" || (data.code === "refused" && data.isDataLost);
}

function isOfOtherEnsemble(error: unknown): boolean {
  if (!(error instanceof StorageError) || error.fault.code !== "identityMismatch") return false;
  return error.fault.found.clusterId !== error.fault.expected.clusterId;
}
