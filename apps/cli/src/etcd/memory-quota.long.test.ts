/** Checks that etcd's quota for its file does not become the quota for a member's memory. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import { addressIn, Running } from "../harness.fixture.ts";

const MIB = 2 ** 20;
const HUGE = String(2 ** 33);

/** Starts a member that believes that its container has 512 MiB. */
async function start(t: TestContext, dataDir: string, flags: readonly string[], variables = {}) {
  const urls = ["--listen-client-urls=http://127.0.0.1:0", "--listen-peer-urls=http://127.0.0.1:0"];
  const NODE_OPTIONS = `--import=data:text/javascript,process.constrainedMemory=()=>${512 * MIB}`;
  const args = ["etcd", `--data-dir=${dataDir}`, `--quota-backend-bytes=${HUGE}`, ...urls, ...flags];
  const member = new Running(t, args, { NODE_OPTIONS, ...variables });
  const address = addressIn(await member.logs(" serves "), "etcd");
  const post = async (path: string, body: object): Promise<string> => {
    return (await fetch(`http://${address}/v3/kv/${path}`, { method: "POST", body: JSON.stringify(body) })).text();
  };
  const getsQuota = (bytes: number) =>
    until(`the memory quota is ${bytes}`, async () => {
      const metrics = await (await fetch(`http://${address}/metrics`)).text();
      return new RegExp(`^quorate_state_memory_quota_bytes\\S* ${bytes}$`, "m").test(metrics);
    });
  return { member, post, getsQuota };
}

test("a member with a high --quota-backend-bytes keeps to its memory, and is cleaned up if it is too large", async (t) => {
  const dataDir = temporaryDirectory(t);
  // Earlier releases stored such a memory quota for the cluster when they were given --quota-backend-bytes.
  const first = await start(t, dataDir, [`--quota-memory-bytes=${HUGE}`]);
  await first.getsQuota(2 ** 33);
  const value = Buffer.alloc(250).toBase64();
  for (let batch = 0; batch < 40; batch++) {
    const success = Array.from({ length: 128 }, (_, at) => ({ request_put: { key: btoa(`k${batch}/${at}`), value } }));
    assert.match(await first.post("txn", { success }), /"succeeded":true/);
  }
  await first.member.terminate();

  const second = await start(t, dataDir, []);
  await second.getsQuota(64 * MIB);
  await second.member.terminate();

  const { post, getsQuota } = await start(t, dataDir, [], { QUORATE_QUOTA_MEMORY_BYTES: String(MIB) });
  await getsQuota(MIB);
  const put = () => post("put", { key: btoa("a"), value });
  assert.match(await put(), /database space exceeded/);
  const deletion = await post("deleterange", { key: btoa("k"), range_end: btoa("l") });
  assert.match(deletion, /"deleted":"5120"/);
  await post("compaction", { revision: /"revision":"(\d+)"/.exec(deletion)![1], physical: true });
  await until("there is room again", async () => !(await put()).includes("error"));
});
