/**
 * Connects a protocol process to a node. `HostedProcess` decodes the bytes from the node's log and connections, and
 * passes the records and messages to the process's driver.
 */

import type { AdmittedGroup } from "@quorate/consensus/admission";
import { type Codec, demand, type NodeId, type Reader, type Vocabulary } from "@quorate/kernel";

import { Driver, type DriverOptions } from "./driver.ts";
import { decodeRecord } from "./group/records.ts";
import type { DiskRouting } from "./disk-ids.ts";

export interface HostedOptions<V extends Vocabulary> extends DriverOptions<V> {
  /** The process's name, for error messages. */
  readonly name: string;
  /** The files that the process keeps outside the log. They are closed together with it. */
  readonly files?: { close(): Promise<void> } | undefined;
  /**
   * Translates between member names and disk ids. Set only for replicated groups, whose consensus protocols identify
   * each member by its disk.
   */
  readonly routing?: DiskRouting | undefined;
  /** For a replicated group, tells the log with which members it begins or resumes. */
  readonly beginWith?: ((admitted: AdmittedGroup) => void) | undefined;
}

/** The options for a process that is not a replicated group, but has its own protocol, such as a blockchain. */
export type ProcessOptions<V extends Vocabulary> = Omit<
  HostedOptions<V>,
  "self" | "log" | "transport" | "turn" | "onFatal"
>;

export class HostedProcess<V extends Vocabulary> {
  readonly driver: Driver<V>;
  private readonly name: string;
  private readonly files: HostedOptions<V>["files"];
  private readonly routing: DiskRouting | undefined;
  private readonly beginWith: HostedOptions<V>["beginWith"];
  private readonly messages: Codec<V["Message"]>;
  private readonly records: Codec<V["Record"]>;

  constructor(options: HostedOptions<V>) {
    this.name = options.name;
    this.files = options.files;
    this.routing = options.routing;
    this.beginWith = options.beginWith;
    this.messages = options.messages;
    this.records = options.records;
    this.driver = new Driver(options);
  }

  /**
   * Decodes one record from the log and passes it to the process.
   * @throws HostError if the record has an unknown format.
   */
  recover(record: Uint8Array): void {
    this.driver.recover(decodeRecord(this.records, record, this.name));
  }

  /** Lets requests and messages wait for a later {@link start}. */
  defer(): void {
    this.driver.defer();
  }

  /**
   * Starts the process.
   * @param diskId - For a group, the id of this node's disk. Default: the node's name.
   * @param admitted - For a group, what the admission process has said about its beginning.
   */
  start(diskId: NodeId = this.driver.self, admitted?: AdmittedGroup): void {
    if (admitted !== undefined) this.beginWith?.(admitted);
    this.routing?.setSelf(diskId);
    this.driver.start(diskId);
  }

  stop(): void {
    this.driver.stop();
  }

  /** Closes the process's files, and resolves when another process may open them. Call this after {@link stop}. */
  async close(): Promise<void> {
    await this.files?.close();
  }

  onDurable(logPosition: number): void {
    this.driver.onDurable(logPosition);
  }

  unreachable(peer: NodeId): void {
    this.driver.unreachable(this.routing?.idOf(peer) ?? peer);
  }

  /** Handles a message from a peer. @throws MalformedInput */
  accept(from: NodeId, reader: Reader): void {
    const sender = this.routing === undefined ? from : this.routing.senderOf(from, reader);
    if (sender === undefined) return;
    const message = this.messages.read(reader);
    demand(reader.left === 0, "a message has extra bytes after its end");
    this.driver.receive(sender, message);
  }
}

/**
 * The interface through which a node controls a process, whether that runs in the main thread or in a worker thread.
 */
export type Hosted = Pick<
  HostedProcess<Vocabulary>,
  "recover" | "defer" | "start" | "stop" | "close" | "onDurable" | "unreachable" | "accept"
> & {
  /**
   * Resolves when the process has read all records that were passed to `recover`. Absent if it reads them
   * synchronously.
   */
  readonly recovered?: () => Promise<void>;
};
