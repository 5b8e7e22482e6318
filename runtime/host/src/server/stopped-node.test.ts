/** Tests that move a cluster's state into new clusters, with real sockets and disks in one process. */

import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";

import type { EngineName } from "@quorate/consensus";
import { Journal } from "@quorate/consensus/conformance";
import { encode } from "@quorate/kernel";
import { type Address } from "@quorate/net";
import { DataDirectory } from "@quorate/storage";
import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import { initialState, readSurvivor, writeMember } from "./stopped-node.ts";
import type { Group } from "../core/group/group.ts";
import { Node } from "./node.ts";
import { groupRecordCodec } from "../core/group/records.ts";

const ANY_PORT: Address = { host: "127.0.0.1", port: 0 };
const TOKEN = "restored";

interface Running {
  readonly node: Node;
  readonly group: Group<number>;
  readonly address: Address;
}

interface Cluster {
  readonly founders: readonly string[];
  readonly token: string;
  readonly engine: EngineName;
}

/** Starts nodes one after the other: each is told the addresses of those before it. */
async function start(
  directory: string,
  names: readonly string[],
  { founders, token, engine }: Cluster,
  others: ReadonlyMap<string, Address> = new Map(),
): Promise<ReadonlyMap<string, Running>> {
  const running = new Map<string, Running>();
  const addresses = new Map([...founders, ...names].map((name) => [name, ANY_PORT]));
  for (const [name, address] of others) addresses.set(name, address);
  for (const name of names) {
    const node = new Node({
      name,
      members: addresses,
      listen: ANY_PORT,
      founders,
      clusterToken: token,
      dataDir: path.join(directory, name),
      onFatal: (error) => assert.ifError(error),
    });
    const group = node.replicate({
      id: 1,
      name: "journal",
      machine: new Journal(),
      engine,
      log: { electionMs: 800, heartbeatMs: 50 },
      replica: { checkpointBytes: 4_000, keepBytes: 500 },
    });
    const address = await node.start();
    addresses.set(name, address);
    running.set(name, { node, group, address });
  }
  return running;
}

function stop(nodes: Iterable<Running>): Promise<unknown> {
  return Promise.all([...nodes].map(({ node }) => node.stop({ graceMs: 1 })));
}

async function withDirectory(run: (directory: string) => Promise<void>): Promise<void> {
  const directory = await mkdtemp(path.join(tmpdir(), "quorate-founding-"));
  try {
    await run(directory);
  } finally {
    await rm(directory, { recursive: true });
  }
}

const ORIGIN = { state: "first", replaces: [] };
const command = (number: number): Uint8Array => Buffer.from(`command ${number}`);

for (const engine of ["raft", "paxos", "zab"] as const) {
  test(`a new cluster continues the state of a running one, on ${engine}`, async () => {
    await withDirectory(async (directory) => {
      const old = await start(directory, ["a"], { founders: ["a"], token: "old", engine });
      const { group } = old.get("a")!;
      for (let i = 0; i < 3; i++) await group.execute(command(i));
      const founders = ["n1", "n2"];
      for (const name of founders) {
        const member = { name, dataDir: path.join(directory, name), founders, clusterToken: TOKEN, origin: ORIGIN };
        await writeMember(member, [group.openState()]);
      }
      await stop(old.values());

      // These nodes reuse the old names and state, but under the new cluster's identity.
      const fresh = await start(directory, founders, { founders, token: TOKEN, engine });
      try {
        const { group: first, address } = fresh.get("n1")!;
        await first.read("linearizable");
        assert.equal(first.machine.digest(), group.machine.digest());
        assert.equal(await first.execute(command(3)), 3);
        // A joining node cannot get the entries that led to the initial state, so it is sent a snapshot.
        const joined = await start(
          directory,
          ["n3"],
          { founders, token: TOKEN, engine },
          new Map([
            ["n1", address],
            ["n2", fresh.get("n2")!.address],
          ]),
        );
        const { group: third, address: at } = joined.get("n3")!;
        try {
          const place = `${at.host}:${at.port}`;
          await first.reconfigure([{ type: "add", node: "n3", as: "learner", address: place }]);
          await until(() => third.machine.digest() === first.machine.digest());
        } finally {
          await stop(joined.values());
        }
      } finally {
        await stop(fresh.values());
      }
    });
  });

  test(`the disk of one member is enough for a new cluster, on ${engine}`, async () => {
    await withDirectory(async (directory) => {
      const founders = ["n1", "n2", "n3"];
      const old = await start(directory, founders, { founders, token: "old", engine });
      const { group } = old.get("n1")!;
      // Write enough commands for several checkpoints.
      for (let i = 0; i < 1000; i += 100) {
        await Promise.all(Array.from({ length: 100 }, (_, each) => group.execute(command(i + each))));
      }
      const { group: survivor } = old.get("n3")!;
      await until(() => survivor.machine.digest() === group.machine.digest());
      await stop(old.values());

      const machine = new Journal();
      const found = await readSurvivor(path.join(directory, "n3"), () => ({ name: "journal", machine }));
      assert.deepEqual([found.name, found.members], ["n3", ["n1", "n2"]]);
      assert.equal(found.groups[0]!.engine, engine);
      assert.equal(machine.digest(), group.machine.digest());
      const alone = { name: "n9", dataDir: path.join(directory, "n9"), founders: ["n9"] };
      await writeMember({ ...alone, clusterToken: TOKEN, origin: ORIGIN }, found.groups);
      await found.close();
      const cluster = { founders: ["n9"], token: TOKEN, engine };
      const fresh = await start(directory, ["n9"], cluster);
      try {
        const { group: own } = fresh.get("n9")!;
        await own.read("linearizable");
        assert.equal(own.machine.digest(), group.machine.digest());
        assert.equal(await own.execute(command(1000)), 1000);
      } finally {
        await stop(fresh.values());
      }
    });
  });
}

test("a recovery reports that the surviving member had discarded its state", async (t) => {
  const dataDir = temporaryDirectory(t);
  const kind = () => ({ name: "journal", machine: new Journal() });
  const member = { name: "n1", dataDir, founders: ["n1"], clusterToken: TOKEN, origin: ORIGIN };
  await writeMember(member, [initialState(1, kind(), "raft")]);
  const directory = await DataDirectory.openExisting({ path: dataDir });
  const wal = await directory.openWal({ onDurable: () => {}, onFailure: assert.ifError }, () => {});
  wal.append(1, encode(groupRecordCodec, { type: "discarded", reason: "it differs" }));
  wal.flush();
  await directory.close();
  const found = await readSurvivor(dataDir, kind);
  await found.close();
  assert.equal(found.groups[0]!.discarded, "it differs");
});
