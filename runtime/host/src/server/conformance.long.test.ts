/**
 * The kernel's conformance suite on the production drivers: real connections, a real log on a real
 * disk, real time. A crash drops the driver and the log without closing them, and the node restarts
 * from a copy of the bytes that were reported durable.
 */

import { cpSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { suite, test } from "node:test";

import { type NodeId, type Process, type RequestId } from "@quorate/kernel";
import {
  conformance,
  messageCodec,
  recordCodec,
  type Driver as ConformanceDriver,
  type ScriptVocabulary,
  type Seen,
  type Cluster,
} from "@quorate/kernel/conformance";
import { decode } from "@quorate/kernel";
import { type Address, PeerWarnings, Turn } from "@quorate/net";
import { Wal } from "@quorate/storage";

import { Driver } from "../core/driver.ts";
import { Transport } from "./transport/transport.ts";

const DEADLINE_MS = 20_000;
const GROUP = 1;

type Create = (node: NodeId) => Process<ScriptVocabulary>;

/** The in-memory parts of a running node, which a crash destroys. */
interface Incarnation {
  readonly driver: Driver<ScriptVocabulary>;
  readonly wal: Wal;
  readonly transport: Transport;
  over: boolean;
}

class RealNode {
  readonly seen: Seen[] = [];
  incarnation: Incarnation | undefined;
  held = false;
  /** Notifications that records are durable, held back while the test stalls the disk. */
  private readonly delayedReports: (() => void)[] = [];
  private readonly cluster: RealCluster;
  private readonly id: NodeId;
  private starts = 0;

  constructor(cluster: RealCluster, id: NodeId) {
    this.cluster = cluster;
    this.id = id;
  }

  private get directory(): string {
    return path.join(this.cluster.directory, `${this.id}-${this.starts}`);
  }

  async start(): Promise<void> {
    await this.listen();
    this.run();
  }

  /** Opens the log and the transport and creates the driver, but does not run the process's first step yet. */
  async listen(): Promise<void> {
    const turn = new Turn();
    const recovered: Uint8Array[] = [];
    const incarnation = { over: false } as { -readonly [K in keyof Incarnation]: Incarnation[K] };
    incarnation.wal = await Wal.open(
      {
        directory: this.directory,
        segmentBytes: 64 << 10,
        onDurable: (logPosition) =>
          this.report(() => {
            if (!incarnation.over) incarnation.driver.onDurable(logPosition);
          }),
        onFailure: (error) => this.cluster.fail(error),
      },
      (_group, record) => recovered.push(record.slice()),
    );
    incarnation.transport = this.transport(turn);
    incarnation.driver = new Driver<ScriptVocabulary>({
      self: this.id,
      group: GROUP,
      process: this.cluster.create(this.id),
      messages: messageCodec,
      records: recordCodec,
      log: {
        append: (group, record) => incarnation.wal.append(group, record),
        flush: () => {
          if (!this.held) incarnation.wal.flush();
        },
        checkpoint: (group, records) => incarnation.wal.checkpoint(group, records),
      },
      transport: incarnation.transport,
      turn,
      onOutput: (output) => this.seen.push({ type: "output", output }),
      onNote: (note) => this.seen.push({ type: "note", note }),
      onError: (error) => this.cluster.fail(error),
      onFatal: (error) => this.cluster.fail(error),
      stopped: undefined as never,
    });
    incarnation.transport.register(GROUP, {
      accept: (from, reader) => incarnation.driver.receive(from, messageCodec.read(reader)),
    });
    this.cluster.addresses.set(this.id, await incarnation.transport.listen());
    for (const record of recovered) incarnation.driver.recover(decode(recordCodec, record));
    this.incarnation = incarnation;
  }

  run(): void {
    this.incarnation!.transport.update(this.cluster.ids.filter((id) => id !== this.id));
    this.incarnation!.driver.start();
  }

  /**
   * Simulates a crash. The restarted node gets a copy of the files as they are now, so records that are not yet durable
   * are lost.
   */
  async crash(): Promise<void> {
    const { incarnation } = this;
    if (incarnation === undefined) return;
    this.incarnation = undefined;
    incarnation.over = true;
    incarnation.driver.abandon();
    const from = this.directory;
    this.starts++;
    copyFiles(from, this.directory);
    await incarnation.transport.close();
    this.cluster.abandonedLogs.push(incarnation.wal);
  }

  release(): void {
    this.held = false;
    for (const report of this.delayedReports.splice(0)) report();
    this.incarnation?.wal.flush();
  }

  private report(durable: () => void): void {
    if (this.held) this.delayedReports.push(durable);
    else durable();
  }

  private transport(turn: Turn): Transport {
    const { addresses } = this.cluster;
    return new Transport({
      identity: { node: this.id, clusterToken: "conformance", run: "" },
      listen: { host: "127.0.0.1", port: 0 },
      addressesOf: (peer) => [addresses.get(peer) ?? []].flat(),
      gateOf: () => ({ run: "", isOpen: true }),
      settings: () => [],
      turn,
      frameBytes: 64 << 20,
      onPeer: (peer, state) => {
        if (state === "unreachable") this.incarnation?.driver.unreachable(peer);
      },
      onRefused: () => {},
      warnings: new PeerWarnings(() => {}),
    });
  }
}

class RealCluster implements Cluster {
  readonly directory = mkdtempSync(path.join(tmpdir(), "quorate-conformance-"));
  readonly addresses = new Map<NodeId, Address>();
  readonly ids: readonly NodeId[];
  readonly create: Create;
  /**
   * The write-ahead logs of crashed nodes. They are closed only at the end of the test, because closing could change
   * their files.
   */
  readonly abandonedLogs: Wal[] = [];
  private readonly nodes = new Map<NodeId, RealNode>();
  private requests: RequestId = 0;
  private failure: Error | undefined;

  static async open(ids: readonly NodeId[], create: Create): Promise<RealCluster> {
    const cluster = new RealCluster(ids, create);
    for (const id of ids) cluster.nodes.set(id, new RealNode(cluster, id));
    for (const node of cluster.nodes.values()) await node.listen();
    for (const node of cluster.nodes.values()) node.run();
    return cluster;
  }

  private constructor(ids: readonly NodeId[], create: Create) {
    this.ids = ids;
    this.create = create;
  }

  fail(error: unknown): void {
    this.failure ??= error instanceof Error ? error : new Error(String(error));
  }

  request(id: NodeId, program: ScriptVocabulary["Request"], onReply?: () => void): RequestId {
    const node = this.node(id);
    const request = ++this.requests;
    node.incarnation?.driver.request(program, (response) => {
      node.seen.push({ type: "reply", request, response });
      onReply?.();
    });
    return request;
  }

  crash(id: NodeId): Promise<void> {
    return this.node(id).crash();
  }

  start(id: NodeId): Promise<void> {
    return this.node(id).start();
  }

  holdDisk(id: NodeId): void {
    this.node(id).held = true;
  }

  releaseDisk(id: NodeId): void {
    this.node(id).release();
  }

  async until(holds: () => boolean): Promise<boolean> {
    const end = performance.now() + DEADLINE_MS;
    while (!holds()) {
      if (this.failure !== undefined) throw this.failure;
      if (performance.now() > end) return false;
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
    return true;
  }

  seen(id: NodeId): readonly Seen[] {
    return this.node(id).seen;
  }

  async close(): Promise<void> {
    for (const { incarnation } of this.nodes.values()) {
      if (incarnation === undefined) continue;
      incarnation.over = true;
      incarnation.driver.abandon();
      await incarnation.transport.close();
      await incarnation.wal.close();
    }
    for (const wal of this.abandonedLogs) await wal.close();
    rmSync(this.directory, { recursive: true });
  }

  private node(id: NodeId): RealNode {
    return this.nodes.get(id)!;
  }
}

const production: ConformanceDriver = { holdsDisk: true, open: (nodes, create) => RealCluster.open(nodes, create) };

/**
 * Copies a log's files. The log may still be finishing a checkpoint, so the copy is repeated until the list of files
 * stays the same.
 */
function copyFiles(from: string, to: string): void {
  for (;;) {
    const names = readdirSync(from).join();
    try {
      cpSync(from, to, { recursive: true });
      if (readdirSync(from).join() === names) return;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    }
    rmSync(to, { recursive: true, force: true });
  }
}

suite("the production driver keeps the contract", () => {
  for (const one of conformance) {
    test(`${one.rule}: ${one.title}`, () => one.run(production));
  }
});
