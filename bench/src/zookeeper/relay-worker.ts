/**
 * One process of the relay, a baseline that does nothing but replicate writes (see relay.ts). Its arguments are its log
 * file and, for the leader, the followers' ports. It sends its own port to its parent.
 */

import fs from "node:fs";
import net, { type AddressInfo, type Socket } from "node:net";

import { Writer } from "@quorate/kernel";

import { int, PacketReader } from "./zookeeper-session.ts";

/** The log is preallocated, and overwritten from its start when it is full. */
const LOG_BYTES = 64 << 20;
/** A canned ZooKeeper reply to setData, with the code 0 (success). */
const REPLY = Buffer.alloc(88);
REPLY.writeInt32BE(REPLY.length - 4);

/** Writes batches with group commit, one system call for each sync. */
class Log {
  private readonly descriptor: number;
  private readonly onDurable: (batches: number) => void;
  private readonly unwritten = new Writer();
  private batches = 0;
  private offset = 0;
  private isWriting = false;

  constructor(file: string, onDurable: (batches: number) => void) {
    fs.writeFileSync(file, Buffer.alloc(LOG_BYTES), { flush: true });
    this.descriptor = fs.openSync(file, fs.constants.O_RDWR | fs.constants.O_DSYNC);
    this.onDurable = onDurable;
  }

  append(batch: Uint8Array): void {
    this.unwritten.raw(batch);
    this.batches++;
  }

  flush(): void {
    if (this.isWriting || this.unwritten.length === 0) return;
    this.isWriting = true;
    const { batches } = this;
    const bytes = this.unwritten.detach();
    if (this.offset + bytes.length > LOG_BYTES) this.offset = 0;
    fs.write(this.descriptor, bytes, 0, bytes.length, this.offset, (error) => {
      if (error !== null) throw error;
      this.isWriting = false;
      this.flush();
      this.onDurable(batches);
    });
    this.offset += bytes.length;
  }
}

/** Runs a follower. Returns the handler for the connection from the leader. */
function follow(file: string): (leader: Socket) => void {
  return (leader) => {
    const log = new Log(file, (batches) => leader.write(int(batches)));
    const packets = new PacketReader();
    leader.on("data", (chunk: Buffer) => {
      packets.push(chunk, (data, at) => log.append(packetAt(data, at)));
      log.flush();
    });
  };
}

/** Runs the leader. Returns the handler for a client's connection. */
function lead(file: string, ports: readonly number[]): (client: Socket) => void {
  /** Number of batches that each member has synced, starting with the leader itself. */
  const durable = [0, ...ports.map(() => 0)];
  /** For each uncommitted batch, the number of requests of each client. */
  const uncommitted: Map<Socket, number>[] = [];
  let committed = 0;
  const onDurable = (member: number, batches: number): void => {
    durable[member] = batches;
    const quorum = durable.toSorted((a, b) => a - b)[durable.length >> 1]!;
    for (; committed < quorum; committed++) {
      for (const [client, count] of uncommitted.shift()!) {
        client.write(count === 1 ? REPLY : Buffer.alloc(count * REPLY.length, REPLY));
      }
    }
  };
  const log = new Log(file, (batches) => onDurable(0, batches));
  const followers = ports.map((port, i) => {
    const follower = net.connect({ host: "127.0.0.1", port, noDelay: true });
    return follower.on("data", (acks: Buffer) => onDurable(i + 1, acks.readInt32BE(acks.length - 4)));
  });
  const requests = new Writer();
  let counts = new Map<Socket, number>();
  const propose = (): void => {
    const batch = Buffer.concat([int(requests.length), requests.view()]);
    requests.length = 0;
    uncommitted.push(counts);
    counts = new Map();
    log.append(batch);
    log.flush();
    for (const follower of followers) follower.write(batch);
  };
  return (client) => {
    const packets = new PacketReader();
    const onRequest = (data: Buffer, at: number): void => {
      if (counts.size === 0) setImmediate(propose);
      counts.set(client, (counts.get(client) ?? 0) + 1);
      requests.raw(packetAt(data, at));
    };
    client.on("data", (chunk: Buffer) => packets.push(chunk, onRequest));
  };
}

function packetAt(data: Buffer, at: number): Buffer {
  return data.subarray(at, at + 4 + data.readInt32BE(at));
}

const [file, ...followerPorts] = process.argv.slice(2);
const serve = followerPorts.length === 0 ? follow(file!) : lead(file!, followerPorts.map(Number));
const server = net.createServer({ noDelay: true }, (socket) => {
  serve(socket.on("error", () => socket.destroy()));
});
server.listen({ host: "127.0.0.1", port: 0, backlog: 1024 }, () => {
  process.send!((server.address() as AddressInfo).port);
});
process.on("disconnect", () => process.exit());
