/**
 * Runs this process's member of the mesh: a {@link MeshNode} on the production driver, with its connections and its
 * disk.
 */

import { isIPv6 } from "node:net";

import { QuorateError, waitFor } from "@quorate/calls";
import { Driver } from "@quorate/host/driver";
import { publicError } from "@quorate/host/public-error";
import { decode, MalformedInput, messageOf } from "@quorate/kernel";
import {
  meshMessageCodec,
  MeshNode,
  type MeshOutput,
  meshRecordCodec,
  type MeshRequest,
  type MeshResponse,
  type MeshVocabulary,
} from "@quorate/mesh";
import { Turn } from "@quorate/net";
import { DataDirectory, type Wal } from "@quorate/storage";

import { MeshError, type Warning } from "./errors.ts";
import type { MeshSettings } from "./options.ts";
import { keysOf } from "./secrets.ts";
import { resolveSeeds, IsolationCheck } from "./seeds.ts";
import { Transport } from "./transport.ts";

export interface MemberEvents {
  onOutput(output: MeshOutput): void;
  onRefused(address: string): void;
  onWarning(warning: Warning): void;
  /** Called when the member has stopped because of an error. */
  onFailure(error: Error): void;
}

const BUFFER_BYTES = 2 << 20;
/** The seeds' host names are resolved again after this many intervals of the failure detector. */
const RESOLVE_INTERVALS = 5;
/** The group id of the mesh's records. The mesh is the only process in its log. */
const GROUP = 1;

export class LocalMember {
  readonly node: MeshNode;
  /** Set once the member accepts no more writes. Further writes throw this error. */
  closed: MeshError | undefined;
  /** For each seed whose name did not resolve at the last attempt, the reason why. */
  seedFaults: ReadonlyMap<string, string> = new Map();
  /** Whether this member has found data on its disk. */
  hasRecovered = false;
  private readonly intervalMs: number;
  private readonly isolation = new IsolationCheck();
  private resolving: NodeJS.Timeout | undefined;
  private readonly settings: MeshSettings;
  private readonly events: MemberEvents;
  private directory: DataDirectory | undefined;
  private transport: Transport | undefined;
  private driver: Driver<MeshVocabulary> | undefined;
  private stopping: Promise<void> | undefined;

  constructor(settings: MeshSettings, events: MemberEvents) {
    const { name, tags, seeds, pruneAfterMs, burstBytes, dataDir } = settings;
    this.settings = settings;
    this.events = events;
    this.intervalMs = Math.min(1000, Math.floor(pruneAfterMs / 20));
    this.node = new MeshNode({
      name,
      tags,
      seeds,
      wallMs: Date.now(),
      pruneAfterMs,
      intervalMs: this.intervalMs,
      bufferBytes: BUFFER_BYTES,
      burstBytes,
      isDurable: dataDir !== undefined,
    });
  }

  get address(): string {
    return this.transport!.address;
  }

  /** If a seed receives this member's `hello` messages but cannot connect back, returns the reason that it gives. */
  connectBackFault(seed: string): string | undefined {
    return this.transport!.connectBackFault(seed);
  }

  /**
   * Recovers from disk, listens and starts the protocol. Call {@link updateSeeds} next. If this throws, call
   * {@link stop} to release what was opened.
   */
  async start(): Promise<void> {
    const { settings, events } = this;
    const [keys, turn] = [await keysOf(settings.secrets, settings.clusters), new Turn()];
    const log = settings.dataDir === undefined ? undefined : await this.recover(settings.dataDir);
    this.hasRecovered = !this.node.replica.isBlank;
    const transport = new Transport(keys, turn, {
      onMessage: (from, message) => this.driver?.receive(from, message),
      onUnreachable: (address) => this.driver?.unreachable(address),
      onMoved: (address) => {
        this.driver!.self = address;
        this.driver!.request({ type: "moved" }, ignore);
      },
      onRefused: (address) => events.onRefused(address),
      onWarning: (warning) => events.onWarning(warning),
    });
    this.transport = transport;
    await transport.listen(settings.listen, settings.advertise);
    this.driver = new Driver<MeshVocabulary>({
      self: transport.address,
      group: GROUP,
      process: this.node,
      messages: meshMessageCodec,
      records: meshRecordCodec,
      // Without a data directory the process persists nothing, so a dummy log is enough.
      log: log ?? { append: () => 0, flush: () => {}, checkpoint: () => {} },
      transport,
      turn,
      onOutput: (output) => events.onOutput(output),
      onNote: () => {},
      onError: (error) => this.fail(error),
      onFatal: (error) => this.fail(error),
      stopped: { type: "stopped" },
    });
    this.driver.start();
  }

  /**
   * Applies a write locally before it returns.
   * @throws MeshError `closed`
   */
  write(request: MeshRequest): void {
    if (this.closed !== undefined) throw this.closed;
    this.driver!.request(request, ignore);
  }

  request(request: MeshRequest): Promise<MeshResponse> {
    return new Promise((resolve) => this.driver!.request(request, resolve));
  }

  /**
   * Waits until `replicas` members have this member's writes, or `timeoutMs` has passed.
   * @throws QuorateError `cancelled`
   */
  async replicate(replicas: number, timeoutMs: number, signal?: AbortSignal): Promise<MeshResponse> {
    const driver = this.driver!;
    let request = 0;
    const response = new Promise<MeshResponse>(
      (resolve) => (request = driver.request({ type: "replicate", replicas, timeoutMs }, resolve)),
    );
    try {
      return await waitFor(response, { signal }, "no confirmation", "unknown");
    } catch (error) {
      driver.forget(request);
      driver.request({ type: "abandon", request }, ignore);
      throw error;
    }
  }

  stop(): Promise<void> {
    clearTimeout(this.resolving);
    this.driver?.stop();
    return (this.stopping ??= Promise.all([this.transport?.close(), this.directory?.close()]).then(ignore));
  }

  /**
   * Resolves the seeds' names and passes the addresses to the protocol, and warns if this member stays alone. It then
   * schedules its next run.
   */
  async updateSeeds(): Promise<void> {
    const { seeds, advertise } = this.settings;
    const { addresses, faults } = await resolveSeeds(seeds, isIPv6(advertise?.host ?? ""));
    if (this.stopping !== undefined) return;
    this.seedFaults = faults;
    this.transport!.learnFromSeeds(addresses);
    // The protocol's clock is monotonic, so it must be told when the system's time has been corrected.
    this.driver!.request({ type: "clock", wallMs: Date.now() }, ignore);
    this.driver!.request({ type: "seeds", addresses }, ignore);
    const isAlone = this.node.members.size === 1 && this.closed === undefined;
    const warning = this.isolation.check(isAlone, { addresses, faults }, this.address);
    if (warning !== undefined) this.events.onWarning(warning);
    const again = (): void => void this.updateSeeds();
    this.resolving = setTimeout(again, RESOLVE_INTERVALS * this.intervalMs).unref();
  }

  private async recover(path: string): Promise<Wal> {
    // Give the data directory a fixed owner id instead of this member's name. A member with another name may safely
    // reuse the directory, because every start writes to the CRDTs under a new actor id.
    this.directory = await DataDirectory.open({ path, clusterToken: "mesh", nodeId: "member" });
    return this.directory.openWal(
      { onDurable: (position) => this.driver?.onDurable(position), onFailure: (error) => this.fail(error) },
      (_group, record) => {
        try {
          this.node.recover(decode(meshRecordCodec, record));
        } catch (cause) {
          if (!(cause instanceof MalformedInput)) throw cause;
          throw new QuorateError(
            "storage",
            `the data in ${path} was written by a later release (${cause.message}): use that release`,
            "never",
            { cause },
          );
        }
      },
    );
  }

  private fail(cause: unknown): void {
    const reason = messageOf(cause);
    this.closed = new MeshError("closed", `this member has stopped: ${reason}`, "never", { cause });
    // Ignore errors from stopping, because the original failure is the one to report.
    this.stop().catch(ignore);
    this.events.onFailure(publicError(cause));
  }
}

function ignore(): void {}
