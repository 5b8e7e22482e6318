/** A process on a node: its driver on the node's log, connections and clock. */

import { type Codec, demand, type NodeId, type Reader, type Vocabulary } from "@quorate/kernel";

import { Driver, type DriverOptions } from "./driver.ts";
import { decodeRecord } from "./group/records.ts";
import type { DiskRouting } from "./members/disk-ids.ts";

export interface HostedOptions<V extends Vocabulary> extends DriverOptions<V> {
  /** For messages. */
  readonly name: string;
  /** Files of the process besides the log. */
  readonly files?: { close(): Promise<void> } | undefined;
  /** Only for a group, whose process knows the members by the ids of their disks. */
  readonly routing?: DiskRouting | undefined;
}

export class HostedProcess<V extends Vocabulary> {
  readonly driver: Driver<V>;
  private readonly name: string;
  private readonly files: HostedOptions<V>["files"];
  private readonly routing: DiskRouting | undefined;
  private readonly messages: Codec<V["Message"]>;
  private readonly records: Codec<V["Record"]>;

  constructor(options: HostedOptions<V>) {
    this.name = options.name;
    this.files = options.files;
    this.routing = options.routing;
    this.messages = options.messages;
    this.records = options.records;
    this.driver = new Driver(options);
  }

  /** @throws HostError for a record with an unknown format. */
  recover(record: Uint8Array): void {
    this.driver.recover(decodeRecord(this.records, record, this.name));
  }

  /** Lets requests and messages wait for a later {@link start}. */
  defer(): void {
    this.driver.defer();
  }

  /** @param diskId - For a group, the id of this node's disk. Default: the node's name. */
  start(diskId: NodeId = this.driver.self): void {
    this.routing?.setSelf(diskId);
    this.driver.start(diskId);
  }

  stop(): void {
    this.driver.stop();
  }

  /** Call it after {@link stop}. Resolves when another process may open its files. */
  async close(): Promise<void> {
    await this.files?.close();
  }

  onDurable(place: number): void {
    this.driver.onDurable(place);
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

/** What a node does with any of its processes. */
export type Hosted = Pick<
  HostedProcess<Vocabulary>,
  "recover" | "defer" | "start" | "stop" | "close" | "onDurable" | "unreachable" | "accept"
> & {
  /** Resolves when the process has read the records that were passed to it. Absent if it does so at once. */
  readonly recovered?: () => Promise<void>;
};
