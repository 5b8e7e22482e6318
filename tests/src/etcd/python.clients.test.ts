/** Debian's python3-etcd3, unmodified, with any node, while others are killed, restarted, paused and partitioned. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

import { NAMES, withCluster } from "@quorate/testkit/cluster";
import { addUsers, Etcdctl } from "@quorate/testkit/peers/etcdctl";
import { Program } from "@quorate/testkit/programs";

/** Use Debian's Python, which has the client package. Another Python on the PATH may not. */
const PYTHON = "/usr/bin/python3";
const SESSION = fileURLToPath(new URL("../../python/etcd3_session.py", import.meta.url));
const STEP_MS = 60_000;

/** A Python program with a client of one node. */
class Session {
  private readonly program: Program;
  private steps = 0;

  /** @param credentials - Arguments of `etcd3.client`. */
  constructor(endpoint: string, credentials: object = {}) {
    this.program = new Program(PYTHON, [SESSION, endpoint, JSON.stringify(credentials)]);
  }

  /** Sends a step to the program and waits until it is done. */
  async does(step: string): Promise<void> {
    this.begin(step);
    await this.done();
  }

  begin(step: string): void {
    this.program.write(`${step}\n`);
    this.steps++;
  }

  /** Waits until all steps so far have succeeded. */
  async done(): Promise<void> {
    const all = new RegExp(`(?:^(?:done|failed) .*$[^]*?){${this.steps}}`, "m");
    await this.program.prints(all, STEP_MS);
    const ends = this.program.stdout.match(/^(?:done|failed) .*$/gm) ?? [];
    assert.match(ends[this.steps - 1]!, /^done /, this.program.stderr);
  }

  prints(pattern: RegExp): Promise<RegExpExecArray> {
    return this.program.prints(pattern, STEP_MS);
  }

  get events(): readonly string[] {
    return this.program.stdout.match(/^event .*$/gm) ?? [];
  }

  end(): void {
    this.program.kill();
  }
}

test("python-etcd3 writes and watches while the leader is partitioned, and through that node afterwards", () =>
  withCluster({ proxied: true }, async (cluster) => {
    const leader = await cluster.leader();
    const sessions = new Map(cluster.names.map((name) => [name, new Session(cluster.etcd(name))]));
    try {
      const [writing, watching] = cluster.others(leader).map((name) => sessions.get(name)!);
      await watching!.does("watch apart 200");
      await sessions.get(leader)!.does("watch apart 200");
      writing!.begin("write apart 200");
      await watching!.prints(/^event apart\/50 50$/m);
      cluster.network.isolate(leader);
      await writing!.done();
      await watching!.prints(/^watched apart$/m);
      cluster.network.repair("lost");
      await sessions.get(leader)!.prints(/^watched apart$/m);
      const expected = Array.from({ length: 200 }, (_, number) => `apart/${number}`);
      for (const session of [watching!, sessions.get(leader)!]) {
        const keys = session.events.map((event) => event.split(" ")[1]);
        assert.deepEqual([...new Set(keys)], expected, "every write once and in order");
      }
      await sessions.get(leader)!.does("write back 20");
    } finally {
      for (const session of sessions.values()) session.end();
    }
  }));

test("python-etcd3 works with each node, and while the leader is killed", () =>
  withCluster({}, async (cluster) => {
    const sessions = new Map(cluster.names.map((name) => [name, new Session(cluster.etcd(name))]));
    try {
      for (const [name, session] of sessions) {
        await session.does(`transact tx/${name}`);
        await session.does(`lease leased/${name}`);
        await session.does(`lock ${name}`);
        await session.does(`write ${name} 20`);
        await session.does("status");
        await session.prints(/^members n1,n2,n3 leader n\d$/m);
      }
      const leader = await cluster.leader();
      const [writing, watching] = cluster.others(leader).map((name) => sessions.get(name)!);
      await watching!.does("watch through 200");
      writing!.begin("write through 200");
      await watching!.prints(/^event through\/50 50$/m);
      await cluster.process(leader).killed();
      await writing!.done();
      await watching!.prints(/^watched through$/m);
      const keys = watching!.events.map((event) => event.split(" ")[1]);
      const expected = Array.from({ length: 200 }, (_, number) => `through/${number}`);
      assert.deepEqual([...new Set(keys)], expected, "every write once and in order");
      await cluster.start(leader);
      // The client's channel reconnects to the restarted node.
      await sessions.get(leader)!.does("write back 20");
    } finally {
      for (const session of sessions.values()) session.end();
    }
  }));

test("python-etcd3 writes while the leader is paused, and its clients continue afterwards", () =>
  withCluster({}, async (cluster) => {
    const leader = await cluster.leader();
    const paused = new Session(cluster.etcd(leader));
    const writing = new Session(cluster.etcd(cluster.others(leader)[0]!));
    try {
      await paused.does("watch during 100");
      cluster.process(leader).pause();
      paused.begin("write waiting 5");
      await writing.does("write during 50");
      cluster.process(leader).resume();
      await paused.done();
      await paused.prints(/^event during\/49 49$/m);
      const keys = paused.events.map((event) => event.split(" ")[1]);
      const expected = Array.from({ length: 50 }, (_, number) => `during/${number}`);
      assert.deepEqual([...new Set(keys)], expected, "every write in order");
    } finally {
      paused.end();
      writing.end();
    }
  }));

test("python-etcd3 writes while it lists 80 MB on the same connection", () =>
  withCluster({}, async (cluster) => {
    const session = new Session(cluster.etcd(await cluster.leader()));
    try {
      await session.does("crowd big 80");
    } finally {
      session.end();
    }
  }));

test("python-etcd3 has the permissions of its user, with a password over TLS", () =>
  withCluster({ tls: true }, async (cluster) => {
    const { flags } = cluster.security!;
    await addUsers(new Etcdctl(`https://${cluster.etcd("n1")}`).with(flags));
    const [, ca, , cert, , key] = flags;
    const certificates = { ca_cert: ca, cert_cert: cert, cert_key: key };
    for (const name of NAMES) {
      const login = { user: "ann", password: "pw" };
      const session = new Session(cluster.etcd(name), { ...certificates, ...login });
      try {
        await session.does(`write ann/${name} 20`);
        await session.does("refused other");
      } finally {
        session.end();
      }
    }
  }));
