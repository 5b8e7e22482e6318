import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";

import type { EngineName } from "@quorate/consensus";
import { Journal } from "@quorate/consensus/conformance";
import { type Address } from "@quorate/net";
import { copyDataDirectory } from "@quorate/testkit/cleanup";
import { Authority } from "@quorate/testkit/authority";

import { HostError } from "../core/errors.ts";
import { type Group } from "../core/group/group.ts";
import { Node } from "./node.ts";
import { type PeerTls } from "./transport/certificates.ts";

const authority = new Authority("authority");
const MEMBERS = authority.credentials("n1", "n2", "n3");
const OUTSIDER = authority.credentials("n4");

interface Member {
  readonly node: Node;
  readonly group: Group<number>;
  readonly fatal: unknown[];
}

class Cluster {
  readonly members = new Map<string, Member>();
  readonly directory: string;
  readonly addresses: Map<string, Address>;

  engine: EngineName = "raft";
  private readonly tls: PeerTls | undefined;

  constructor(directory: string, addresses: Map<string, Address>, tls?: PeerTls) {
    this.directory = directory;
    this.addresses = addresses;
    this.tls = tls;
  }

  async start(name: string, dataDir: string = name, tls = this.tls): Promise<Member> {
    const fatal: unknown[] = [];
    const node = new Node({
      name,
      members: this.addresses,
      listen: ANY_PORT,
      dataDir: path.join(this.directory, dataDir),
      tls,
      onFatal: (error) => fatal.push(error),
    });
    const group = node.replicate({
      id: 1,
      name: "journal",
      machine: new Journal(),
      engine: this.engine,
      log: { electionMs: 600, heartbeatMs: 60 },
      replica: { checkpointBytes: 20_000, keepBytes: 2_000 },
    });
    const member = { node, group, fatal };
    this.members.set(name, member);
    this.addresses.set(name, await node.start());
    return member;
  }

  async stop(name: string, graceMs = 0): Promise<void> {
    await this.members.get(name)?.node.stop({ graceMs: Math.max(1, graceMs) });
    this.members.delete(name);
  }

  member(name: string): Member {
    return this.members.get(name)!;
  }

  async leader(): Promise<string> {
    for (;;) {
      for (const [name, { group }] of this.members) if (group.isLeader) return name;
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
  }
}

const ANY_PORT: Address = { host: "127.0.0.1", port: 0 };

async function withCluster(
  run: (cluster: Cluster) => Promise<void>,
  { tls, engine = "raft" }: { readonly tls?: PeerTls; readonly engine?: EngineName } = {},
): Promise<void> {
  const directory = await mkdtemp(path.join(tmpdir(), "quorate-host-"));
  const addresses = new Map<string, Address>();
  for (const name of ["n1", "n2", "n3"]) addresses.set(name, ANY_PORT);
  const cluster = new Cluster(directory, addresses, tls);
  cluster.engine = engine;
  try {
    await Promise.all([...addresses.keys()].map((name) => cluster.start(name)));
    await run(cluster);
  } finally {
    await Promise.all([...cluster.members.keys()].map((name) => cluster.stop(name)));
    await rm(directory, { recursive: true });
  }
}

function bytes(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

async function converged(cluster: Cluster, lines: number): Promise<void> {
  for (const { group } of cluster.members.values()) {
    await group.read("linearizable");
    assert.equal((group.machine as Journal).length, lines);
  }
  const digests = [...cluster.members.values()].map(({ group }) => group.machine.digest());
  assert.equal(new Set(digests).size, 1);
}

test("commands from every node are executed once, in one order", async () => {
  await withCluster(async (cluster) => {
    const names = [...cluster.addresses.keys()];
    const results = await Promise.all(
      Array.from({ length: 300 }, (_, i) => cluster.member(names[i % 3]!).group.execute(bytes(`line ${i}`))),
    );
    assert.equal(new Set(results).size, 300);
    await converged(cluster, 300);
  });
});

test("a request resets the idle time of a group", async () => {
  await withCluster(async (cluster) => {
    const { group } = cluster.member("n1");
    const startMs = performance.now();
    await group.execute(bytes("line"));
    const { idleMs } = group;
    assert.ok(idleMs >= 0 && idleMs <= performance.now() - startMs, `${idleMs} ms`);
  });
});

test("a stopped leader is replaced, and catches up from a snapshot when it returns", async () => {
  await withCluster(async (cluster) => {
    await cluster.member("n1").group.execute(bytes("before"));
    const old = await cluster.leader();
    await cluster.stop(old);
    const survivor = [...cluster.members.keys()][0]!;
    const { group } = cluster.member(survivor);
    for (let i = 0; i < 40; i++) {
      await Promise.all(
        Array.from({ length: 20 }, (_, j) => group.execute(bytes(`after ${i} ${j} ${"x".repeat(50)}`))),
      );
    }
    await cluster.start(old);
    await converged(cluster, 801);
    assert.deepEqual(cluster.member(old).fatal, []);
  });
});

test("a restarted cluster has everything it acknowledged", async () => {
  await withCluster(async (cluster) => {
    for (let i = 0; i < 30; i++) await cluster.member("n2").group.execute(bytes(`x${i}`));
    const names = [...cluster.addresses.keys()];
    await Promise.all(names.map((name) => cluster.stop(name)));
    await Promise.all(names.map((name) => cluster.start(name)));
    await converged(cluster, 30);
  });
});

test("leadership is transferred on request, without losing a command", async () => {
  await withCluster(async (cluster) => {
    await cluster.member("n1").group.execute(bytes("first"));
    const from = await cluster.leader();
    const to = [...cluster.members.keys()].find((name) => name !== from)!;
    const writing = Promise.all(
      Array.from({ length: 50 }, (_, i) => cluster.member(from).group.execute(bytes(`x${i}`))),
    );
    // Repeat the transfer until it works, because whether one succeeds in time depends on the machine's load. This test
    // only checks safety.
    for (let leader = from; leader !== to; leader = await cluster.leader()) {
      await cluster
        .member(leader)
        .group.transfer(to)
        .catch(() => {});
    }
    await writing;
    await converged(cluster, 51);
  });
});

test("a session's command is executed once although it was sent twice", async () => {
  await withCluster(async (cluster) => {
    const session = await cluster.member("n1").group.openSession();
    assert.equal(await session.execute(bytes("a")), 0);
    const again = { session: session.id, sequence: 1 };
    assert.equal(await cluster.member("n2").group.execute(bytes("a"), { once: again }), 0);
    assert.equal(await session.execute(bytes("b")), 1);
    await converged(cluster, 2);
  });
});

test("a node with an erased directory is refused, and reports the reason", async () => {
  await withCluster(async (cluster) => {
    await cluster.member("n1").group.execute(bytes("x"));
    await cluster.stop("n3");
    const replaced = await cluster.start("n3", "n3-new");
    assert.match(await refusal(replaced), /disk of n3 is empty, but its cluster knows an earlier one.*--rejoin/);
    await replaced.node.stop();
    await cluster.member("n1").group.execute(bytes("y"));
  });
});

async function refusal({ fatal }: Member): Promise<string> {
  while (fatal.length === 0) await new Promise((resolve) => setTimeout(resolve, 10));
  assert.ok(fatal[0] instanceof HostError);
  return fatal[0].message;
}

for (const engine of ["raft", "paxos", "zab"] as const) {
  for (const moment of ["while its node was stopped", "while it was in use"]) {
    test(`on ${engine}, a node is refused on a copy of its directory that was made ${moment}`, async () => {
      await withCluster(
        async (cluster) => {
          const { directory } = cluster;
          await cluster.member("n1").group.execute(bytes("before"));
          if (moment === "while its node was stopped") await cluster.stop("n2");
          copyDataDirectory(path.join(directory, "n2"), path.join(directory, "copy"));
          if (!cluster.members.has("n2")) await cluster.start("n2");
          await cluster.member("n2").group.execute(bytes("while all know n2"));
          await new Promise((resolve) => setTimeout(resolve, 200));
          await cluster.stop("n3");
          for (let i = 0; i < 20; i++) await cluster.member("n1").group.execute(bytes(`x${i}`));
          await Promise.all([cluster.stop("n1"), cluster.stop("n2")]);
          // If the old copy of n2's disk were accepted, n2 and n3 would form a majority that lacks the twenty commands.
          const old = await cluster.start("n2", "copy");
          const { group } = await cluster.start("n3");
          await new Promise((resolve) => setTimeout(resolve, 2_000));
          assert.equal(group.log.leader, undefined);
          await cluster.start("n1");
          assert.match(await refusal(old), /set back to an older copy.*--rejoin/);
          await cluster.stop("n2");
          await converged(cluster, 22);
        },
        { engine },
      );
    });
  }
}

test("a second node on the same directory is refused", async () => {
  await withCluster(async (cluster) => {
    const twin = new Node({
      name: "n1",
      members: cluster.addresses,
      dataDir: path.join(cluster.directory, "n1"),
      onFatal: () => assert.fail(),
    });
    await assert.rejects(twin.start(), /in use|locked/);
  });
});

test("members use mutual TLS, and a certificate with another name is rejected", async () => {
  await withCluster(
    async (cluster) => {
      await cluster.member("n1").group.execute(bytes("x"));
      await cluster.stop("n3");
      const { node } = await cluster.start("n3", "n3", OUTSIDER);
      await cluster.member("n2").group.execute(bytes("y"));
      assert.deepEqual([...node.peers.values()], [false, false]);
      assert.equal(node.groups[0]!.status().leader, undefined);
      await cluster.stop("n3");
      await cluster.start("n3");
      await converged(cluster, 2);
    },
    { tls: MEMBERS },
  );
});
