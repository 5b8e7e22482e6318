import assert from "node:assert/strict";
import { test } from "node:test";

import { withCluster } from "@quorate/testkit/cluster";
import { withRealEtcd } from "@quorate/testkit/peers/etcd";
import { Etcdctl } from "@quorate/testkit/peers/etcdctl";
import { type Ran } from "@quorate/testkit/programs";

import { SCRIPT, type Step } from "./etcdctl-script.ts";

/** Runs the script. Returns the output of each command without values that differ between clusters. */
async function play(endpoint: string): Promise<readonly string[]> {
  const etcdctl = new Etcdctl(endpoint);
  let lease = "";
  const transcript: string[] = [];
  for (const { args, stdin } of SCRIPT) {
    const ran = await etcdctl.try(
      args.map((each) => each.replaceAll("$L", lease)),
      stdin,
    );
    if (args[1] === "grant") lease = /lease (\w+) granted/.exec(ran.stdout)?.[1] ?? lease;
    transcript.push(`${describe({ args, ...(stdin === undefined ? {} : { stdin }) })}\n${neutral(ran, lease)}`);
  }
  return transcript;
}

function describe({ args, stdin }: Step): string {
  return `$ etcdctl ${args.join(" ")}${stdin === undefined ? "" : ` <<< ${JSON.stringify(stdin)}`}`;
}

/** Removes ids, ports, times of day and terms. */
function neutral({ status, stdout, stderr }: Ran, lease: string): string {
  const id = lease === "" ? "no lease" : BigInt(`0x${lease}`).toString();
  return `${stdout}${stderr}=> ${status}`
    .replaceAll(/127(?:\.\d+){3}:\d+/g, "ENDPOINT")
    .replaceAll(/"(cluster_id|member_id|raft_term)":\d+/g, '"$1":0')
    .replaceAll(/"(ClusterID|MemberID|RaftTerm)" : \d+/g, '"$1" : 0')
    .replaceAll(/took (?:= )?[\d.]+[mµ]?s/g, "took TIME")
    .replaceAll(/remaining\(\d+s\)/g, "remaining(N)")
    .replaceAll(/"ts":"[^"]*"/g, '"ts":""')
    .replaceAll(/"(target|caller)":"[^"]*"/g, '"$1":""')
    .replaceAll(/endpoint:\/\/client-[\w-]+\//g, "endpoint://CLIENT/")
    .replaceAll(lease === "" ? "no lease" : lease, "LEASE")
    .replaceAll(id, "LEASE");
}

test("etcdctl prints the same for Quorate as for etcd", async (t) => {
  let expected: readonly string[] = [];
  await withRealEtcd(async (endpoint) => {
    expected = await play(endpoint);
  });
  await withCluster({}, async (cluster) => {
    const actual = await play(cluster.etcd("n2"));
    if (process.env["SHOW"]) console.log(actual.join("\n"));
    const different = actual.flatMap((text, index) =>
      text === expected[index] ? [] : [`--- etcd\n${expected[index]}\n--- quorate\n${text}`],
    );
    assert.equal(different.length, 0, `\n${different.join("\n")}`);
    t.diagnostic(`${actual.length} commands`);
  });
});
