/** Switches a running cluster of real processes between consensus protocols. */

import { COMMAND } from "@quorate/testkit/node-process";
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { type Cluster, ENGINES, testOnEngines, NAMES, type NodeName, withCluster } from "@quorate/testkit/cluster";
import { until } from "@quorate/testkit/wait";

import { agree, installsSnapshot, outgrowLog, works } from "../etcd/checks.ts";
import { connect } from "../etcd/client.ts";
import { Load } from "../etcd/load.ts";
import { change } from "./member-commands.ts";

/** Runs `quorate consensus …` and returns its JSON output. */
function consensus(cluster: Cluster, ...words: readonly string[]): Promise<unknown> {
  const flags = [...cluster.endpointsFor("consensus"), "--json"];
  return new Promise((resolve, reject) => {
    execFile(process.execPath, [COMMAND, "consensus", ...words, ...flags], (error, out, err) => {
      if (error === null) resolve(JSON.parse(out));
      else reject(new Error(err.trim() === "" ? out : err));
    });
  });
}

/** The engine and generation of each node. */
async function generations(cluster: Cluster): Promise<readonly string[]> {
  const statuses = await Promise.all(NAMES.map((name) => cluster.status(name)));
  return statuses.map(({ group }) => `${group.engine} ${group.generation}`);
}

async function everyoneOn(cluster: Cluster, engine: string, generation: number): Promise<void> {
  await until(`all nodes use ${engine}`, async () => {
    return (await generations(cluster)).every((each) => each === `${engine} ${generation}`);
  });
}

testOnEngines(
  "a move to the next protocol and back under load loses no write and causes no client errors",
  (first, t) =>
    withCluster({ engine: first }, async (cluster) => {
      const second = ENGINES[(ENGINES.indexOf(first) + 1) % ENGINES.length]!;
      const load = new Load(cluster);
      load.start();
      await load.moves(100);
      const client = connect(cluster.etcd("n1"));
      const errors: string[] = [];
      let slowestMs = 0;
      const stop = new AbortController();
      const writing = (async () => {
        for (let number = 0; !stop.signal.aborted; number++) {
          const begun = performance.now();
          const write = client.put("steady").value(String(number));
          await write.catch((error: unknown) => errors.push(String(error)));
          slowestMs = Math.max(slowestMs, performance.now() - begun);
          await pause(2);
        }
      })();
      assert.deepEqual(await consensus(cluster, "move", "etcd", "--to", second), {
        group: "etcd",
        engine: second,
        generation: 2,
        moved: true,
        behind: [],
      });
      await load.moves(100);
      await consensus(cluster, "move", "etcd", "--to", first);
      await everyoneOn(cluster, first, 3);
      await load.moves(100);
      stop.abort();
      await writing;
      client.close();
      assert.deepEqual(errors, [], "writes wait rather than fail");
      t.diagnostic(`the slowest write took ${Math.round(slowestMs)} ms`);
      await load.stop();
      t.diagnostic(await load.check());
      await works(cluster, "n1");
      await agree(cluster);
    }),
);

test("a node that is killed or paused during a change of engine reaches the same generation as the others", (t) =>
  withCluster({ engine: "raft" }, async (cluster) => {
    const load = new Load(cluster);
    load.start();
    await load.moves(100);
    for (const [round, victimLeads] of [true, false].entries()) {
      const leader = await cluster.leader();
      const victim = victimLeads ? leader : cluster.others(leader)[0]!;
      const to = round % 2 === 0 ? "paxos" : "raft";
      // Limit the wait, because the command would otherwise wait until the killed node is back.
      const asked = consensus(cluster, "move", "etcd", "--to", to, "--wait", "1").catch(() => undefined);
      await pause(20);
      await cluster.process(victim).killed();
      // The leader may have crashed before it replied, so the command is repeated.
      await asked;
      await until(`the others are on ${to}`, async () => {
        const up = await Promise.all(cluster.others(victim).map((name) => cluster.status(name)));
        if (up.every(({ group }) => group.engine === to)) return true;
        await consensus(cluster, "move", "etcd", "--to", to, "--wait", "1").catch(() => undefined);
        return false;
      });
      await load.moves(50);
      // The node restarts with settings that still name the original engine, and must use the new one anyway.
      await cluster.start(victim);
      await load.moves(50);
      await everyoneOn(cluster, to, round + 2);
    }
    await load.stop();
    t.diagnostic(await load.check());
    await works(cluster, "n2");
    await agree(cluster);
    // All nodes restart from their disks.
    await Promise.all(NAMES.map((name) => cluster.process(name).killed()));
    await cluster.start(...NAMES);
    await everyoneOn(cluster, "raft", 3);
    await agree(cluster);
  }));

test("after a change of engine, a new node joins and votes, and one that was down catches up", (t) =>
  withCluster({ engine: "raft", flags: ["--checkpoint-bytes", "65536"] }, async (cluster) => {
    const load = new Load(cluster);
    load.start();
    await load.moves(100);
    /** Moves the group while `away` is down, adds `addedNode`, and restarts `away`. */
    const round = async (to: string, generation: number, away: NodeName, addedNode: NodeName): Promise<void> => {
      await cluster.process(away).killed();
      const [contact] = cluster.others(away);
      await until(`the rest is on ${to}`, async () => {
        // The command fails because one node is behind, but the move succeeds.
        await consensus(cluster, "move", "etcd", "--to", to, "--wait", "1").catch(() => {});
        return (await cluster.status(contact!)).group.engine === to;
      });
      await load.moves(50);
      await outgrowLog(cluster, contact!);
      const http = cluster.http(contact!);
      await change(http, "add", addedNode, "--address", cluster.peer(addedNode));
      cluster.launchAdded(addedNode, cluster.peer(contact!));
      await cluster.takesPart(addedNode, "voters");
      const { groups } = await cluster.status(addedNode);
      assert.deepEqual(
        groups.map((group) => `${group.engine} ${group.generation}`),
        [`${to} ${generation}`],
      );
      await cluster.start(away);
      await everyoneOn(cluster, to, generation);
      await installsSnapshot(cluster.http(addedNode));
      await installsSnapshot(cluster.http(away));
      await load.moves(50);
    };
    await round("zab", 2, "n3", "n4");
    // With four voters a quorum is three, so the new node's vote is needed from here on.
    await round("paxos", 3, "n1", "n5");
    await Promise.all([cluster.process("n1").killed(), cluster.process("n2").killed()]);
    await load.moves(50);
    await load.stop();
    const there = [cluster.etcd("n3"), cluster.etcd("n4"), cluster.etcd("n5")];
    t.diagnostic(await load.check(there));
  }));

test("an invalid change of engine is rejected with the reason", () =>
  withCluster({ engine: "raft" }, async (cluster) => {
    await assert.rejects(
      consensus(cluster, "move", "etcd", "--to", "viewstamped"),
      /etcd cannot use "viewstamped", only raft or paxos or zab/,
    );
    await assert.rejects(consensus(cluster, "move", "redis", "--to", "paxos"), /there is no group "redis", only etcd/);
    const already = await consensus(cluster, "move", "etcd", "--to", "raft");
    assert.deepEqual(already, { group: "etcd", engine: "raft", generation: 1, moved: false, behind: [] });
    const { groups } = (await consensus(cluster, "status")) as {
      readonly groups: readonly { readonly engine: string; readonly behind: readonly string[] }[];
    };
    assert.deepEqual(
      groups.map(({ engine, behind }) => [engine, behind]),
      [["raft", []]],
    );
  }));
