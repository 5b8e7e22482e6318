/**
 * Clients that write and read a few nodes while servers fail, and the history of their requests. A read is
 * a `sync` and a `getData`, which together are linearizable.
 */

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { setTimeout as pause } from "node:timers/promises";

import { judge, Recorder, type Request } from "../../../lab/simulator/dist/judge/index.js";
import {
  ConnectionClosed,
  RawClient,
  type Reply,
  type Scope,
} from "../../../services/zookeeper/dist/gateway/server.fixture.js";
import { create, setData } from "../../../services/zookeeper/dist/state/requests.fixture.js";
import { until } from "@quorate/testkit/wait";
import type { Ensemble } from "@quorate/testkit/zookeeper-ensemble";

const NODES = ["/h0", "/h1", "/h2"];
const SYNC = 9;
const GET_DATA = 4;
const NODE_EXISTS = -110;
const BAD_VERSION = -103;
const THINK_MS = 3;
const RECOVER_MS = 100;

type Answer = Parameters<Recorder["complete"]>[2];

/** Thrown when the session has expired or moved to another connection, which means that the request had no effect. */
class Expired extends ConnectionClosed {}
const EXPIRED = new Set([-112, -118]);

type Servers = Pick<Ensemble, "host" | "port" | "directory"> & {
  /** The address of a server, if the servers do not share `host`. */
  readonly hostOf?: (id: number) => string;
};

interface HistoryOptions {
  /** A suffix for the znodes' names. */
  readonly suffix?: string;
  readonly thinkMs?: number;
}

export class ZooKeeperHistory {
  private readonly t: Scope;
  private readonly ensemble: Servers;
  private readonly nodes: readonly string[];
  private readonly thinkMs: number;
  private readonly recorder = new Recorder();
  private readonly loops: Promise<void>[] = [];
  private written = 0;
  private isStopping = false;
  /** Number of acknowledged writes. */
  acknowledged = 0;

  constructor(t: Scope, ensemble: Servers, { suffix = "", thinkMs = THINK_MS }: HistoryOptions = {}) {
    this.nodes = NODES.map((node) => node + suffix);
    this.thinkMs = thinkMs;
    this.t = t;
    this.ensemble = ensemble;
  }

  async start(): Promise<void> {
    const client = await until("server 1 accepts a client", () => this.connect(1));
    for (const node of this.nodes) {
      const { op, record } = create(node, { data: "first" });
      await this.record("first", { type: "put", key: node, value: "first" }, async () => {
        const { code } = await send(client, op, record);
        assert.ok(code === 0 || code === NODE_EXISTS);
        return {};
      });
    }
    for (const id of [1, 2, 3]) for (const name of [`${id}/a`, `${id}/b`]) this.loops.push(this.run(id, name));
    // Avoid unhandled rejections. `check` reports the loops' errors.
    for (const loop of this.loops) loop.catch(() => {});
  }

  /** Stops the clients and asserts that the history is linearizable. Returns the number of operations. */
  async check(): Promise<number> {
    this.isStopping = true;
    await Promise.all(this.loops);
    const history = this.recorder.history();
    const verdict = judge(history);
    const shown = JSON.stringify(verdict).slice(0, 2000);
    writeFileSync(path.join(this.ensemble.directory, "zookeeper.jsonl"), this.recorder.text());
    assert.equal(verdict.verdict, "linearizable", shown);
    return history.length;
  }

  private async run(id: number, name: string): Promise<void> {
    while (!this.isStopping) {
      try {
        const client = await this.connect(id);
        while (this.isRunning()) {
          await this.step(client, name);
          await pause(this.thinkMs);
        }
        client.end();
      } catch (error) {
        if (!(error instanceof ConnectionClosed)) throw error;
        await pause(RECOVER_MS);
      }
    }
  }

  private isRunning(): boolean {
    return !this.isStopping;
  }

  private async step(client: RawClient, name: string): Promise<void> {
    const key = this.nodes[Math.floor(Math.random() * NODES.length)]!;
    const value = `v${this.written++}`;
    if (Math.random() < 0.4) {
      const { op, record } = setData(key, value);
      await this.record(name, { type: "put", key, value }, async () => {
        assert.equal((await send(client, op, record)).code, 0);
        return {};
      });
      this.acknowledged++;
      return;
    }
    let from = "";
    let version = 0;
    await this.record(name, { type: "get", key }, async () => {
      await send(client, SYNC, (out) => out.text(key));
      const { body } = await send(client, GET_DATA, (out) => {
        out.text(key);
        out.boolean(false);
      });
      from = body.binary()!;
      body.offset += 32;
      version = body.int();
      return { value: from };
    });
    if (Math.random() < 0.5) return;
    const { op, record } = setData(key, value, version);
    await this.record(name, { type: "cas", key, from, to: value }, async () => {
      const { code } = await send(client, op, record);
      assert.ok(code === 0 || code === BAD_VERSION, `code ${code}`);
      return { result: code === 0 };
    });
  }

  private async record(name: string, request: Request, call: () => Promise<Answer>): Promise<void> {
    const token = this.recorder.invoke(name, request, now());
    try {
      const answer = await call();
      this.recorder.complete(token, now(), answer);
    } catch (error) {
      const never = request.type === "get" || error instanceof Expired;
      if (never) this.recorder.fail(token, now());
      else this.recorder.info(token);
      throw error;
    }
  }

  private async connect(id: number): Promise<RawClient> {
    const host = this.ensemble.hostOf?.(id) ?? this.ensemble.host;
    const port = this.ensemble.port(id);
    const connecting = RawClient.connect(this.t, port, { host, timeoutMs: 4000 });
    const late = pause(3000, undefined, { ref: false }).then(() => {
      throw new ConnectionClosed("no response to the handshake");
    });
    return Promise.race([connecting, late]);
  }
}

/** Sends a request and resolves to its reply. */
async function send(client: RawClient, type: number, record: Parameters<RawClient["begin"]>[1]): Promise<Reply> {
  const reply = await client.request(type, record);
  if (EXPIRED.has(reply.code)) throw new Expired();
  return reply;
}

/** The current time in microseconds, on the one clock that all clients share. */
function now(): number {
  return Math.round(performance.now() * 1000);
}
