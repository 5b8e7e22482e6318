/** Opens connections to a node's ports and sends invalid input. */

import dgram from "node:dgram";
import net, { type Socket } from "node:net";
import { setTimeout as pause } from "node:timers/promises";
import tls, { type ConnectionOptions } from "node:tls";

import type { Random } from "../../../protocols/kernel/dist/index.js";
import { damaged, type Session } from "./bytes.ts";

export interface Target {
  readonly name: string;
  readonly host: string;
  readonly port: number;
  readonly protocol: "tcp" | "udp";
  /** The certificate of an authorized client. */
  readonly tls?: ConnectionOptions | undefined;
  /** Generates the chunks to send on one connection. */
  session(random: Random): Session;
}

/** Number of connections to each target that the fuzzer keeps open without sending anything. */
const SILENT = 40;
const SILENT_MS = 20_000;
const CONNECT_MS = 5_000;
/** Maximum pause between two connections to one target, since the nodes and the fuzzer share a few cores. */
const PAUSE_MS = Number(process.env["QUORATE_FUZZ_PAUSE_MS"] ?? 100);

export class Fuzzer {
  /** Number of connections or datagrams sent so far to each target, keyed by its name. */
  readonly sent: Map<string, number> = new Map();
  private readonly silent = new Map<string, number>();
  private readonly datagrams = dgram.createSocket("udp4");
  private readonly loops: Promise<void>[] = [];
  private readonly open = new Set<Socket>();
  private stopping = false;

  /** Attacks a target until {@link stop}. */
  attack(target: Target, random: Random): void {
    const loop = async (): Promise<void> => {
      while (!this.stopping) {
        await (target.protocol === "udp" ? this.send(target, random) : this.connect(target, random));
        this.sent.set(target.name, (this.sent.get(target.name) ?? 0) + 1);
        await pause(random.below(PAUSE_MS));
      }
    };
    this.loops.push(loop());
  }

  async stop(): Promise<void> {
    this.stopping = true;
    for (const socket of this.open) socket.destroy();
    await Promise.all(this.loops);
    this.datagrams.close();
  }

  private async send(target: Target, random: Random): Promise<void> {
    for (const packet of target.session(random)) {
      await new Promise<void>((resolve) => {
        this.datagrams.send(packet, target.port, target.host, () => resolve());
      });
    }
  }

  private async connect(target: Target, random: Random): Promise<void> {
    const { host, port } = target;
    const isHandshake = target.tls !== undefined && !random.chance(1, 10);
    const socket = isHandshake
      ? tls.connect({ ...target.tls, host, port, rejectUnauthorized: false })
      : net.connect(port, host);
    this.open.add(socket);
    socket.on("error", () => {});
    const closed = new Promise<void>((resolve) => socket.once("close", () => resolve()));
    void closed.then(() => this.open.delete(socket));
    const connected = new Promise<void>((resolve) => {
      socket.once(isHandshake ? "secureConnect" : "connect", () => resolve());
    });
    await Promise.race([connected, closed, pause(CONNECT_MS)]);
    const silent = this.silent.get(target.name) ?? 0;
    if (silent < SILENT && random.chance(1, 10)) return this.keepSilent(target.name, socket);
    // Sometimes act as an attacker that never reads, so that the node has to buffer its responses.
    if (random.chance(1, 4)) socket.pause();
    else socket.resume();
    for (const chunk of target.session(random)) {
      if (socket.destroyed) break;
      socket.write(chunk);
      if (random.chance(1, 4)) await pause(random.below(10));
    }
    await Promise.race([closed, pause(random.below(60))]);
    if (random.chance(1, 2)) socket.destroy();
    else {
      socket.end();
      setTimeout(() => socket.destroy(), 100).unref();
    }
  }

  private keepSilent(name: string, socket: Socket): void {
    this.silent.set(name, (this.silent.get(name) ?? 0) + 1);
    const timer = setTimeout(() => socket.destroy(), SILENT_MS);
    socket.once("close", () => {
      clearTimeout(timer);
      this.silent.set(name, this.silent.get(name)! - 1);
    });
  }
}

/** Returns a generator that picks one of the sessions at random and damages it. */
export function oneOf(sessions: readonly Session[]): (random: Random) => Session {
  return (random) => damaged(random, sessions[random.below(sessions.length)]!);
}
