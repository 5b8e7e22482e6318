/** A process on a node: its driver on the node's log, connections and clock. */

import { type Codec, demand, type NodeId, type Reader, type Vocabulary } from "@quorate/kernel";

import { Driver, type DriverOptions } from "./driver.ts";
import { decodeRecord } from "./group/records.ts";

export interface HostedOptions<V extends Vocabulary> extends DriverOptions<V> {
  /** For messages. */
  readonly name: string;
  /** Files of the process besides the log. */
  readonly files?: { close(): Promise<void> } | undefined;
}

export class HostedProcess<V extends Vocabulary> {
  readonly driver: Driver<V>;
  private readonly name: string;
  private readonly files: HostedOptions<V>["files"];
  private readonly messages: Codec<V["Message"]>;
  private readonly records: Codec<V["Record"]>;

  constructor(options: HostedOptions<V>) {
    this.name = options.name;
    this.files = options.files;
    this.messages = options.messages;
    this.records = options.records;
    this.driver = new Driver(options);
  }

  /** @throws HostError for a record with an unknown format. */
  recover(record: Uint8Array): void {
    this.driver.recover(decodeRecord(this.records, record, this.name));
  }

  start(): void {
    this.driver.start();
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
    this.driver.unreachable(peer);
  }

  /** Handles a message from a peer. @throws MalformedInput */
  accept(from: NodeId, reader: Reader): void {
    const message = this.messages.read(reader);
    demand(reader.left === 0, "a message has extra bytes after its end");
    this.driver.receive(from, message);
  }
}

/** What a node does with any of its processes. */
export type Hosted = Pick<
  HostedProcess<Vocabulary>,
  "recover" | "start" | "stop" | "close" | "onDurable" | "unreachable" | "accept"
> & {
  /** Resolves when the process has read the records that were passed to it. Absent if it does so at once. */
  readonly recovered?: () => Promise<void>;
};
