/**
 * An ensemble under a write load, with helpers for ZooKeeper's usual operating procedures, such as a rolling restart.
 */

import assert from "node:assert/strict";
import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import type { TestContext } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { until } from "@quorate/testkit/wait";
import { Ensemble } from "@quorate/testkit/zookeeper-ensemble";

import { create, read, SEQUENTIAL, sync } from "../../../services/zookeeper/dist/client/requests.js";
import { RawClient } from "../../../services/zookeeper/dist/gateway/server.fixture.js";

export const THREE: readonly number[] = [1, 2, 3];
export const FIVE: readonly number[] = [...THREE, 4, 5];
const WRITE_MS = 20;

/** An ensemble, and a client that creates nodes at one server after the other. */
export class Operated extends Ensemble {
  /** Further lines of the files that {@link roll} writes. */
  settings: readonly string[] = [];
  /** The nodes whose creation was acknowledged. */
  readonly acknowledged: string[] = [];
  private readonly t: TestContext;
  private isStopped = false;

  constructor(t: TestContext, size: number) {
    super({ size });
    this.t = t;
    t.after(() => {
      this.isStopped = true;
      return this.stop();
    });
  }

  static async start(t: TestContext, size: number): Promise<Operated> {
    const ensemble = new Operated(t, size);
    await ensemble.start();
    void ensemble.write();
    await ensemble.progresses();
    return ensemble;
  }

  /**
   * Does a rolling restart: gives each of these servers a `zoo.cfg` with `members` and starts it. The next server
   * follows once the previous one serves.
   */
  async roll(ids: readonly number[], members: readonly number[], addressOf?: (id: number) => string): Promise<void> {
    for (const id of ids) {
      if (existsSync(this.logFile(id))) await this.kill(id);
      this.configure(id, members, this.settings, addressOf);
      this.launch(id);
      // Read-only mode is not enough: the server stops answering for a moment when it finds the leader and catches up.
      await this.hasMode(id, /Mode: (leader|follower|observer|standalone)/);
    }
  }

  /** Starts a server again with nothing but its `myid`. */
  async replaceDisk(id: number): Promise<void> {
    await this.kill(id);
    rmSync(this.dataDir(id), { recursive: true });
    mkdirSync(this.dataDir(id));
    writeFileSync(path.join(this.dataDir(id), "myid"), `${id}`);
    this.launch(id);
  }

  async hasMode(id: number, mode: RegExp): Promise<void> {
    await until(`server ${id} has ${mode.source}`, async () => mode.test(await this.word(id, "srvr")));
  }

  /** Waits until a server reports exactly these members as the voters. */
  async hasVoters(id: number, voters: string): Promise<void> {
    await until(`the voters are ${voters}`, async () => {
      const response = await fetch(`http://${this.host}:${3880 + id}/status`);
      const { groups } = (await response.json()) as { groups: { voters: string[] }[] };
      assert.equal(groups[0]!.voters.join(" "), voters);
      return true;
    });
    await this.progresses();
  }

  async logs(id: number, line: RegExp): Promise<void> {
    await until(`server ${id} logs ${line.source}`, () => line.test(this.log(id)));
  }

  /** Waits for more writes, then checks that these servers have every acknowledged write. */
  async keepsAll(ids: readonly number[]): Promise<void> {
    await this.progresses();
    const names = [...this.acknowledged];
    assert.equal(new Set(names).size, names.length, "a sequence number was used twice");
    for (const id of ids) {
      const children = await until(`server ${id} lists the nodes`, async () => {
        const client = await this.connect(id);
        await client.request(sync("/").op, sync("/").record);
        const { op, record } = read("getChildren2", "/");
        return (await client.request(op, record)).body.vector((item) => `/${item.text()}`);
      });
      assert.deepEqual(
        names.filter((name) => !children.includes(name)),
        [],
      );
    }
  }

  private async progresses(): Promise<void> {
    const before = this.acknowledged.length;
    await until("further writes are acknowledged", () => this.acknowledged.length > before + 2);
  }

  private connect(id: number): Promise<RawClient> {
    return RawClient.connect(this.t, this.port(id), { host: this.host });
  }

  private async write(): Promise<void> {
    const { op, record } = create("/n-", { flags: SEQUENTIAL });
    for (let turn = 0; !this.isStopped; turn++) {
      try {
        const client = await this.connect(FIVE[turn % FIVE.length]!);
        const { code, body } = await client.request(op, record);
        if (code === 0) this.acknowledged.push(body.text());
        client.end();
      } catch {
        // The server is down, or has no leader.
      }
      await pause(WRITE_MS);
    }
  }
}
