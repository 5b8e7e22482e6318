/**
 * Runs a Quorate node from a `zoo.cfg`.
 *
 * As in ZooKeeper, the process keeps running if its server is removed or has lost its data. The node then starts again
 * within the same process, with an empty directory, and its admission process finds the ensemble.
 */

import { rmSync } from "node:fs";
import path from "node:path";
import { isDeepStrictEqual } from "node:util";

import { pause } from "@quorate/calls";
import { HostError, readAdmissionState, rejectDirectory, setAsideIfRejected } from "@quorate/host";
import { ListenError } from "@quorate/net";
import { readSavedCluster, saveCluster } from "@quorate/server";
import { nodeTable, reasonOf, resolveSettings, ServerError } from "@quorate/server/settings";
import { DataDirectory } from "@quorate/storage";
import {
  adoptTree,
  checkGroups,
  convert,
  type FetchedTree,
  fetchLaterTree,
  FIXED_GROUPS,
  hexOf,
  INITIALIZE,
  markConverted,
  mayBeginEmpty,
  memberName,
  repairConverted,
  nameAfter,
  nodeDirectory,
  parseState,
  placeOf,
  queryInitialStates,
  type ServerPlacement,
  stateIn,
  unconvertedFiles,
  type ZooConfig,
  ZooConfigError,
} from "@quorate/zookeeper";

import { ParentChannel } from "../ipc.ts";
import { runNode } from "../serve.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { settingsReader } from "./node-settings.ts";

/** The pause before the node starts again, in milliseconds. */
const REJOIN_MS = 500;
/** Interval between attempts to open a port. */
const BIND_MS = 1000;
/** How often a server that has converted ZooKeeper's data asks for the others' states, until it has a leader. */
const WATCH_MS = 500;
const REMEDY = "delete it and start again while the other servers run";

/** Signals that this server has fetched a later state of ZooKeeper's data than its own, and should begin with that. */
class LaterStateFound extends Error {
  readonly fetched: FetchedTree;

  constructor(fetched: FetchedTree) {
    super(`server ${fetched.from} has ${describeState(fetched.state)}`);
    this.fetched = fetched;
  }
}

/** Returns the cluster token. `zoo.cfg` has no key for it, so it can only come from the environment. */
export function tokenOf(): string {
  const { clusterToken } = nodeTable;
  return resolveSettings({ clusterToken }, { flags: {}, environment: process.env }).values.clusterToken;
}

export class ZooKeeperProcess {
  private readonly read: () => ZooConfig;
  private readonly config: ZooConfig;
  private readonly terminal: Terminal;
  private readonly signal: AbortSignal;
  /** The name with which the server waits to be added again, after the ensemble has removed it. */
  private nextName: string | undefined;
  private failedBinds = 0;
  /** The last message of {@link report}. */
  private reported = "";

  /**
   * @param read - Reads the `zoo.cfg`. It is called again when a key store has changed.
   * @throws ZooConfigError if the configuration is invalid.
   */
  constructor(read: () => ZooConfig, terminal: Terminal, signal: AbortSignal) {
    this.read = read;
    this.config = read();
    this.terminal = terminal;
    this.signal = signal;
  }

  /**
   * Runs the server, and resolves once it has stopped after `signal` was aborted.
   * @throws ZooConfigError, or the errors of {@link runNode}.
   */
  async run(): Promise<void> {
    const { config, terminal, signal } = this;
    for (const note of config.notes) terminal.warn(`${config.file}: ${note}`);
    for (const file of repairConverted(config))
      terminal.warn(`quorate: ${file} was damaged, and has been written again`);
    for (; !signal.aborted; await pause(REJOIN_MS, { signal })) {
      const place = await this.withData(await this.readPlacement());
      try {
        return await this.runAt(place);
      } catch (error) {
        if (error instanceof ListenError && ++this.failedBinds < config.bindAttempts) {
          terminal.warn(`quorate: ${error.message}; the server tries again`);
          await pause(BIND_MS - REJOIN_MS, { signal });
        } else if (error instanceof LaterStateFound) await this.adopt(place, error);
        else await this.leave(place, error);
      }
    }
  }

  /** Combines `zoo.cfg` with what the node's directory says about the server. */
  private async readPlacement(): Promise<ServerPlacement> {
    const { config, nextName } = this;
    const dataDir = nodeDirectory(config);
    const saved = readSavedCluster(dataDir, REMEDY);
    const [newer] = unconvertedFiles(config);
    if (saved !== undefined && newer !== undefined) {
      throw new ZooConfigError(
        `both Quorate (${dataDir}) and ZooKeeper (version-2/${newer}) have data that the other lacks: move one of the directories away`,
      );
    }
    const identity = await DataDirectory.identityOf(dataDir);
    const savedName = memberName(config.id, saved?.members.map(({ name }) => name) ?? []);
    const place = placeOf(config, saved?.clusterToken ?? tokenOf(), identity?.nodeId ?? savedName ?? nextName, saved);
    if (saved !== undefined || newer !== undefined || mayBeginEmpty(config)) return place;
    this.report(`this server founds nothing without the file ${INITIALIZE}: db.autocreate is false`);
    return { ...place, founders: [] };
  }

  /**
   * Converts ZooKeeper's files, if there are any. A server that comes too late to found the ensemble with them begins
   * empty instead, and gets the tree from the leader.
   */
  private async withData(place: ServerPlacement): Promise<ServerPlacement> {
    const { config } = this;
    const { name, dataDir, founders } = place;
    if (unconvertedFiles(config).length === 0) return place;
    const own = stateIn(dataDir);
    const led = (await queryInitialStates(config, place)).find(({ hasLeader }) => hasLeader);
    if (led !== undefined && led.state === undefined) throw beganWithout(config);
    const isLate = led !== undefined && !isDeepStrictEqual(led.state, own);
    if (isLate && own !== undefined) await this.setAside(dataDir, "the others have begun with another state");
    const hasJoined = own === undefined && readAdmissionState(dataDir)?.cluster !== undefined;
    if (isLate || hasJoined || !founders.includes(name)) return { ...place, founders: [] };
    this.report(`this server begins with ${describeState(await convert(config, place, (text) => this.report(text)))}`);
    return place;
  }

  private async adopt(place: ServerPlacement, { message, fetched }: LaterStateFound): Promise<void> {
    const isAdopted = await adoptTree(this.config, place, fetched);
    this.report(
      `${message}, ${isAdopted ? "and this server has copied it" : "but this server must choose again, because one of the two has changed meanwhile"}`,
    );
  }

  /** Prints a warning, unless it repeats the last one. */
  private report(text: string): void {
    if (text !== this.reported) this.terminal.warn(`quorate: ${text}`);
    this.reported = text;
  }

  private async runAt(place: ServerPlacement): Promise<void> {
    const { config, terminal, signal } = this;
    if (signal.aborted) return;
    const failed = new AbortController();
    const hasLeader = new AbortController();
    const onFatal = (error: unknown): void => failed.abort(error);
    const read = settingsReader(place, config, this.read, onFatal);
    const onLeader = (): void => {
      if (hasLeader.signal.aborted) return;
      hasLeader.abort();
      try {
        this.settle(place);
      } catch (error) {
        onFatal(error);
      }
    };
    if (unconvertedFiles(config).length > 0 && place.founders.length > 0)
      void this.watch(place, hasLeader.signal, onFatal);
    const parent = new ParentChannel();
    try {
      await runNode(read, parent, terminal, { signal: AbortSignal.any([signal, failed.signal]), onLeader });
      failed.signal.throwIfAborted();
    } finally {
      hasLeader.abort();
      parent.close();
    }
  }

  /**
   * Records that the server has a leader. From then on, ZooKeeper's files are out of date.
   * @throws ZooConfigError if the server has joined an ensemble that does not fit those files or its `zoo.cfg`.
   */
  private settle(place: ServerPlacement): void {
    const { config } = this;
    const { dataDir } = place;
    if (readSavedCluster(dataDir, REMEDY) !== undefined) return;
    checkGroups(place);
    const isConverted = parseState(readAdmissionState(dataDir)?.cluster?.origin.state) !== undefined;
    if (!isConverted && unconvertedFiles(config).length > 0) throw beganWithout(config);
    markConverted(config);
    const { founders } = placeOf(config, place.clusterToken);
    const consensus = new Map([["zookeeper", config.engine]]);
    saveCluster(dataDir, { ...place, founders, services: ["zookeeper"], consensus });
    rmSync(path.join(config.dataDir, INITIALIZE), { force: true });
  }

  /**
   * Until a server with converted data has a leader, looks whether it should begin with another server's data instead.
   */
  private async watch(place: ServerPlacement, signal: AbortSignal, onFatal: (error: Error) => void): Promise<void> {
    const hasEnded = (): boolean => signal.aborted;
    const own = stateIn(place.dataDir);
    for (await pause(WATCH_MS, { signal }); !hasEnded(); await pause(WATCH_MS, { signal })) {
      const led = (await queryInitialStates(this.config, place)).find(({ hasLeader }) => hasLeader);
      if (led !== undefined && !isDeepStrictEqual(led.state, own) && !hasEnded()) {
        const reason = `server ${led.id} has a leader, and another state`;
        return onFatal(new ServerError({ code: "transient", reason }));
      }
      if (led !== undefined) continue;
      const fetched = await fetchLaterTree(this.config, place, signal).catch((error: unknown) => {
        if (!hasEnded()) this.report(`a later state of ZooKeeper's data cannot be copied yet: ${reasonOf(error)}`);
      });
      if (fetched !== undefined && !hasEnded()) return onFatal(new LaterStateFound(fetched));
    }
  }

  /**
   * Prepares the node's next start after an error.
   * @throws the same error, or one in ZooKeeper's terms, if the server must stop instead.
   */
  private async leave({ name, dataDir }: ServerPlacement, error: unknown): Promise<void> {
    const code = error instanceof ServerError ? error.data.code : undefined;
    const cause = error instanceof ServerError ? error.cause : error;
    if (cause instanceof HostError && cause.data.code === "lostData" && this.config.groups !== undefined) {
      throw new ZooConfigError(`server ${this.config.id} has lost its data, and ${FIXED_GROUPS}`);
    }
    if (code === "transient") return this.terminal.warn(`quorate: ${reasonOf(error)}; the server starts again`);
    if (code !== "removed") throw error;
    this.nextName = nameAfter(name);
    await this.setAside(dataDir, `server ${name} was removed, and waits to be added again`);
  }

  private async setAside(dataDir: string, reason: string): Promise<void> {
    rejectDirectory(dataDir, reason);
    this.report(`${reason}; its data is now in ${await setAsideIfRejected(dataDir)}`);
  }
}

function beganWithout({ dataDir }: ZooConfig): ZooConfigError {
  return new ZooConfigError(
    `${dataDir} has data of ZooKeeper, but the other servers began without it: move version-2 away to join them, or stop them and replace their data by a copy of it`,
  );
}

function describeState({ zxid, hash }: FetchedTree["state"]): string {
  return `ZooKeeper's data up to zxid ${hexOf(zxid)} (hash ${hash})`;
}
