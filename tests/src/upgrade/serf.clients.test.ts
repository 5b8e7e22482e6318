/** A Serf agent goes on with the files of each release, beside an agent of that release. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";

import { SerfCluster } from "@quorate/testkit/peers/serf";
import { testOnReleases } from "@quorate/testkit/releases";
import { until } from "@quorate/testkit/wait";

const KEYS = [1, 2].map((byte) => Buffer.alloc(32, byte).toString("base64"));

testOnReleases("an agent keeps its members, its keys and its tags, and repeats no event", (release) =>
  SerfCluster.with(async (cluster) => {
    cluster.flags = ["-rpc-auth=password"];
    const flagsOf = (name: string) => [
      cluster.configuration({ rpc_auth: "password" }),
      ...["snapshot", "keyring-file", "tags-file"].map(
        (flag) => `-${flag}=${path.join(cluster.directory, name + flag)}`,
      ),
    ];
    for (const [name, join] of Object.entries({ a: [], b: ["a"] })) {
      fs.writeFileSync(path.join(cluster.directory, `${name}keyring-file`), JSON.stringify([KEYS[0]]));
      await cluster.start("q", name, { program: release.command, join, flags: flagsOf(name) });
    }
    await cluster.allAlive();
    await cluster.serf("a", "keys", `-install=${KEYS[1]}`);
    await cluster.serf("a", "keys", `-use=${KEYS[1]}`);
    await cluster.serf("b", "tags", "-set", "city=Zürich");
    const fire = async (from: string, event: string, to: string) => {
      await cluster.serf(from, "event", "-coalesce=false", event);
      await until(`${to} gets ${event}`, () => cluster.received(to).some((line) => line.includes(event)));
    };
    await fire("a", "before", "b");
    const snapshot = () => fs.readFileSync(path.join(cluster.directory, "bsnapshot"), "utf8");
    await until("b has recorded the event", () => /^event-clock: [1-9]/m.test(snapshot()));
    process.kill(cluster.pid("b"), "SIGTERM");
    await cluster.ended("b");

    await cluster.start("q", "b", { flags: flagsOf("b") });
    await cluster.allAlive();
    assert.deepEqual((await cluster.members("b")).find(({ name }) => name === "b")?.tags, { city: "Zürich" });
    await fire("b", "answer", "a");
    await fire("a", "after", "b");
    assert.equal(cluster.received("b").filter((line) => line.includes("before")).length, 1);
  }),
);
