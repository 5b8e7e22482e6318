/** Files, keys and the `serf` command, which the agents of Serf and Quorate share. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { describe, test } from "node:test";

import { type Kind, SerfCluster } from "@quorate/testkit/peers/serf";
import { until } from "@quorate/testkit/wait";

// The tests mostly wait, so they run concurrently.
describe("a quorate agent in place of a serf agent", { concurrency: 3 }, () => {
  test("an agent rejoins through its snapshot, even if the other implementation has written it", () =>
    SerfCluster.with(async (cluster) => {
      const snapshot = (name: string): string[] => [`-snapshot=${path.join(cluster.directory, `${name}.snapshot`)}`];
      await cluster.start("r", "a", { flags: snapshot("a") });
      await cluster.start("q", "b", { join: ["a"], flags: snapshot("b") });
      await cluster.start("r", "c", { join: ["a"], flags: snapshot("c") });
      await cluster.allAlive();
      /** The Lamport time of the last event in a snapshot, 0 without one. */
      const clock = (name: string): number => {
        const text = fs.readFileSync(snapshot(name)[0]!.slice("-snapshot=".length), "utf8");
        return Number([...text.matchAll(/^event-clock: (\d+)\n/gm)].at(-1)?.[1] ?? 0);
      };
      let sent = 0;
      await until("the events are in the snapshots", async () => {
        await cluster.serf("a", "event", "-coalesce=false", "before", "");
        sent++;
        return clock("b") > 0 && clock("c") > 0;
      });
      await until("all received the events", () => ["b", "c"].every((name) => cluster.received(name).length === sent));
      await Promise.all([cluster.kill("b"), cluster.kill("c")]);
      // Swap the implementations, so that each restarts from a snapshot file that the other one wrote.
      const received = cluster.received("c").length;
      // HashiCorp's agent flushes a line to its snapshot only when it writes a later one, so a crash loses its last
      // events. Such an event is delivered again if it arrives by gossip before the agent has rejoined.
      const lost = received - clock("c");
      await cluster.start("r", "b", { flags: snapshot("b") });
      await cluster.start("q", "c", { flags: snapshot("c") });
      await cluster.allAlive();
      await cluster.serf("a", "event", "-coalesce=false", "after", "");
      for (const name of ["b", "c"]) {
        await until(`${name} receives the new event`, () => cluster.received(name).at(-1) === "user after ");
      }
      const repeated = cluster.received("c").length - received - 1;
      assert.ok(repeated >= 0 && repeated <= lost, `${repeated} delivered again, ${lost} lost`);
    }));

  test("keys can be changed in a cluster of both, and an agent without a key cannot join", () =>
    SerfCluster.with(async (cluster) => {
      const [first, second] = ["cg8StVXbQJ0gPvMd9o7yrg==", "T9jncgl9mbLus+baTTa7q7nPSUrXwbDi2dhbtqir37s="];
      const keyring = (name: string): string => {
        const file = path.join(cluster.directory, `${name}.keys`);
        if (!fs.existsSync(file)) fs.writeFileSync(file, JSON.stringify([first]));
        return `-keyring-file=${file}`;
      };
      // Clients without a password may not see keys.
      cluster.flags = ["-rpc-auth=secret"];
      const password = cluster.configuration({ rpc_auth: "secret" });
      const start = (kind: Kind, name: string, join: readonly string[]): Promise<void> =>
        cluster.start(kind, name, { join, flags: [keyring(name), password] });
      await start("r", "r1", []);
      await start("q", "q2", ["r1"]);
      await start("q", "q3", ["r1"]);
      await cluster.allAlive();
      const lists = async (name: string): Promise<string> => cluster.serf(name, "keys", "-list");

      // The query may time out before all members have responded, so it is repeated.
      const change = (name: string, flag: string): Promise<boolean> =>
        until(`all answer ${name}`, async () => (await cluster.try(name, "keys", flag)).status === 0);
      await change("q2", `-install=${second}`);
      await change("r1", `-use=${second}`);
      await change("q3", `-remove=${first}`);
      for (const name of ["r1", "q2"]) {
        const listed = await until(`all list their keys to ${name}`, async () => {
          const text = await lists(name);
          return text.includes("[3/3]") && text;
        });
        assert.match(listed, new RegExp(`${second.replaceAll("+", String.raw`\+`)} +\\[3/3\\]`));
        assert.ok(!listed.includes(first));
      }
      assert.equal((await cluster.try("r1", "keys", `-remove=${second}`)).status, 1);

      await cluster.kill("q2");
      await cluster.agree("q2 failed, q3 alive, r1 alive", ["r1", "q3"]);
      // The restarted agent reads the new keys from its keyring file.
      await start("q", "q2", ["q3"]);
      await cluster.allAlive();
      await cluster.start("q", "q4", { flags: [password] });
      assert.equal((await cluster.try("q4", "join", cluster.address("r1"))).status, 1);
      assert.equal((await cluster.try("q4", "join", cluster.address("q2"))).status, 1);
      assert.equal((await cluster.try("q2", "join", cluster.address("q4"))).status, 1);
      await cluster.agree("q2 alive, q3 alive, r1 alive", ["r1", "q2", "q3"]);
    }));

  test("the serf command works the same with both agents", () =>
    SerfCluster.with(async (cluster) => {
      await cluster.start("q", "q1", {
        flags: ["-profile=local", cluster.configuration({ rpc_auth: "secret" }), "-tag=role=web"],
      });
      const refused = await cluster.try("q1", "members");
      assert.match(refused.stderr + refused.stdout, /Authentication required/);
      const wrong = await cluster.try("q1", "members", "-rpc-auth=guess");
      assert.match(wrong.stderr + wrong.stdout, /Invalid authentication token/);
      const auth = "-rpc-auth=secret";
      const monitor = cluster.follow("q1", "monitor", auth, "-log-level=debug");
      await monitor.prints(/\[INFO\] agent: agent started/);

      await cluster.start("r", "r2", { flags: ["-profile=local"] });
      assert.match(
        await cluster.serf("q1", "join", auth, cluster.address("r2")),
        /Successfully joined cluster by contacting 1 nodes/,
      );
      await until("both are members", async () => {
        const members = await cluster.serf("q1", "members", auth);
        return /^q1 .* alive  role=web$/m.test(members) && /^r2 .* alive/m.test(members);
      });
      assert.equal(await cluster.serf("q1", "members", auth, "-status=failed"), "\n");
      assert.match(await cluster.serf("q1", "members", auth, "-tag", "role=w.*"), /^q1 /);
      // Unlike a query's filter, this one has to match the whole value.
      assert.equal(await cluster.serf("q1", "members", auth, "-tag", "role=we"), "\n");
      assert.doesNotMatch(await cluster.serf("q1", "members", auth, "-name", "r."), /^q1 /m);
      assert.match(await cluster.serf("q1", "info", auth), /members = 2/);
      await until("coordinates are known", async () => {
        const { status, stdout } = await cluster.try("q1", "rtt", auth, "r2", "q1");
        return status === 0 && /Estimated r2 <-> q1 rtt: [\d.]+ ms/.test(stdout);
      });
      // Retry, because this command's timeout is fixed and may be too short on a busy machine.
      await until("all can be reached", async () =>
        /Successfully contacted all live nodes/.test((await cluster.try("q1", "reachability", auth)).stdout),
      );
      await cluster.serf("q1", "tags", auth, "-set", "a=b", "-delete", "role");
      assert.match(await cluster.serf("q1", "members", auth, "-name=q1"), /alive  a=b\n/);
      await cluster.serf("r2", "event", "-coalesce=false", "deploy", "v2");
      await monitor.prints(/Name: "deploy"/);
      await monitor.interrupt();
      assert.match(await cluster.serf("q1", "leave", auth), /Graceful leave complete/);
    }));

  test("the serf command prints why the agent has refused a request", () =>
    SerfCluster.with(async (cluster) => {
      const key = "cg8StVXbQJ0gPvMd9o7yrg==";
      await cluster.start("q", "q1", { flags: [cluster.configuration({ encrypt_key: key })] });
      const refusal = async (command: string, flag: string): Promise<string> => {
        const { status, stdout, stderr } = await cluster.try("q1", command, flag);
        assert.equal(status, 1);
        return stdout + stderr;
      };
      for (const flag of ["-list", `-install=${key}`, `-use=${key}`, `-remove=${key}`]) {
        assert.match(await refusal("keys", flag), /this agent has no RPC password/);
      }
      assert.match(await refusal("members", "-name=("), /Failed to compile regex/);
    }));

  test("of two agents with one name the later one stops", () =>
    SerfCluster.with(async (cluster) => {
      await cluster.start("r", "r1");
      await cluster.start("q", "q2", { join: ["r1"] });
      await cluster.start("q", "q3", { join: ["r1"] });
      await cluster.allAlive();
      for (const kind of ["q", "r"] as const) {
        const late = `late-${kind}`;
        await cluster.start(kind, late, { join: ["q2"], flags: ["-node=q3"] });
        await cluster.ended(late);
        await cluster.agree("q2 alive, q3 alive, r1 alive", ["r1", "q2", "q3"]);
      }
    }));
});
