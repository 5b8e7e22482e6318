/** etcdctl's member commands: the responses are compared with those of a real etcd, and an added node joins. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { withCluster } from "@quorate/testkit/cluster";
import { withRealEtcd } from "@quorate/testkit/peers/etcd";
import { Etcdctl } from "@quorate/testkit/peers/etcdctl";
import { until } from "@quorate/testkit/wait";

/** `id, status, name, peer URLs, client URLs, learner` of each member. */
async function list(etcdctl: Etcdctl): Promise<readonly (readonly string[])[]> {
  const text = await etcdctl.do(["member", "list"]);
  return text
    .trim()
    .split("\n")
    .map((line) => line.split(", "));
}

/** The last line of the error message of a command that must fail. */
async function refusal(etcdctl: Etcdctl, ...args: readonly string[]): Promise<string> {
  const { status, stderr } = await etcdctl.try(["member", ...args]);
  assert.notEqual(status, 0, `member ${args.join(" ")} is refused`);
  return stderr.trim().split("\n").at(-1) ?? "";
}

/**
 * Replaces member ids with `ID`. The pattern allows extra spaces, because etcdctl pads ids with spaces instead of
 * leading zeros.
 */
function withoutIds(text: string): string {
  return text.replaceAll(/ +[\da-f]{10,16}\b/g, " ID");
}

/** Commands for both servers: a learner is added and removed, and invalid changes are rejected. */
async function script(endpoint: string): Promise<readonly string[]> {
  const etcdctl = new Etcdctl(endpoint);
  const [[founder = "", , , url = ""] = []] = await list(etcdctl);
  const place = "http://127.0.0.1:9001";
  const output = [];
  const added = await etcdctl.do(["member", "add", "x", `--peer-urls=${place}`, "--learner"]);
  const [, id = ""] = /Member +(\w+) added (?:as learner )?to cluster/.exec(added) ?? [];
  output.push(withoutIds(added));
  const shown = (await list(etcdctl)).find(([each]) => each === id);
  output.push((shown ?? []).slice(1).join(", "));
  for (const args of [
    ["add", "y", `--peer-urls=${place}`],
    ["promote", id],
    ["promote", founder],
    ["promote", "1234"],
    ["remove", "1234"],
    ["update", "1234", `--peer-urls=${place}`],
    ["update", id, `--peer-urls=${url}`],
  ]) {
    output.push(await refusal(etcdctl, ...args));
  }
  const moved = await etcdctl.do(["member", "update", id, "--peer-urls=http://127.0.0.1:9021"]);
  output.push(withoutIds(moved));
  // Leave out the learner column. etcd 3.4 stops treating a member as a learner after its URL is updated, and Quorate
  // does not reproduce that bug.
  output.push(((await list(etcdctl)).find(([each]) => each === id) ?? []).slice(1, 5).join(", "));
  output.push(withoutIds(await etcdctl.do(["member", "remove", id])));
  output.push(await refusal(etcdctl, "remove", id));
  return output;
}

test("member commands of etcdctl get the same responses as from a real etcd", () =>
  withCluster({ flags: ["--etcd-clients-are-operators"] }, async (cluster) => {
    const ours = await script(cluster.etcd("n1"));
    await withRealEtcd(async (endpoint) => {
      const theirs = await script(endpoint);
      // etcd runs with one member and Quorate with three, so the lines of the member list differ.
      const lines = (output: readonly string[]): readonly string[] =>
        output.map((text) =>
          text
            .replace(/ETCD_INITIAL_CLUSTER=.*\n/, "")
            // etcd uses this other message if the same URL is added twice within one second.
            .replace("member ID already exist", "Peer URLs already exists"),
        );
      assert.deepEqual(lines(ours), lines(theirs));
    });
  }));

test("a member that etcdctl adds joins, is promoted, and replaces a removed one", () =>
  withCluster({ flags: ["--etcd-clients-are-operators"] }, async (cluster) => {
    const leader = await cluster.leader();
    const [other] = cluster.others(leader);
    const etcdctl = new Etcdctl(cluster.etcd(other!));
    await etcdctl.do(["put", "before", "1"]);
    const place = `http://${cluster.peer("n4")}`;
    await etcdctl.do(["member", "add", "n4", `--peer-urls=${place}`, "--learner"]);
    const [id = ""] = (await list(etcdctl)).find((member) => member[3] === place) ?? [];
    cluster.launchAdded("n4", cluster.peer(other!));
    await cluster.takesPart("n4", "learners");
    const client = `http://${cluster.etcd("n4")}`;
    const started = (await list(etcdctl)).find(([each]) => each === id);
    assert.deepEqual(started, [id, "started", "n4", place, client, "true"]);
    // Quorate's learners serve this read, whereas etcd refuses it with "rpc not supported for learner".
    assert.equal(await new Etcdctl(cluster.etcd("n4")).do(["get", "before"]), "before\n1\n");
    await until("n4 is promoted", async () => {
      const { status, stderr } = await etcdctl.try(["member", "promote", id]);
      if (status !== 0) throw new Error(stderr);
      return true;
    });
    await cluster.takesPart("n4", "voters");

    const [gone = ""] = (await list(etcdctl)).find((member) => member[2] === leader) ?? [];
    await etcdctl.do(["member", "remove", gone]);
    assert.equal(await cluster.process(leader).ended(), 1);
    const there = new Etcdctl(cluster.etcd("n4"));
    await there.do(["put", "after", "2"]);
    assert.equal(await there.do(["get", "before"]), "before\n1\n");
    const names = (await list(there)).map(([, , name]) => name);
    assert.deepEqual(new Set(names), new Set([...cluster.others(leader), "n4"]));
  }));
