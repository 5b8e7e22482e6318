/** An API server that starts on many megabytes of Secrets. It reads them in one response, whatever their size. */

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";

import { until } from "@quorate/testkit/wait";

import { type ControlPlane, LONG_MS } from "./control-plane.ts";
import type { StackedMember } from "./stacked-member.ts";

export const MEGABYTES: number = Number(process.env["QUORATE_SECRETS_MB"] ?? 140);
const WAIT_MS = Math.max(LONG_MS, 1000 * MEGABYTES);
const SECRETS = "/api/v1/namespaces/large/secrets";

export async function restartsWithSecrets(plane: ControlPlane, members: readonly StackedMember[]): Promise<void> {
  for (const name of ["large", "empty"]) await plane.kubectl(["create", "namespace", name]);
  const data = { data: randomBytes(1_000_000).toString("base64") };
  for (let i = 0; i < MEGABYTES; i++) {
    // Accept 409 (conflict) too: it means that an earlier attempt with an unknown outcome has created the Secret.
    const create = async () =>
      [201, 409].includes(await plane.request("POST", SECRETS, { metadata: { name: `s${i}` }, data }));
    await until(`Secret ${i} is created`, create, WAIT_MS);
  }

  await plane.stop();
  const reading = async (): Promise<number> => {
    const sent = await Promise.all(members.map((member) => member.metric("etcd_network_client_grpc_sent_bytes_total")));
    return sent.reduce((sum, bytes) => sum + bytes);
  };
  const before = await reading();
  const killDuringList = async (): Promise<void> => {
    await until("the list has begun", async () => (await reading()) > before + 5e6, WAIT_MS);
    await restartLeader(members);
  };
  await Promise.all([plane.start(members, WAIT_MS), killDuringList()]);

  // Send the same requests as Helm and a kubelet. Both get status 429 until the API server has filled its cache.
  const byLabel = "/api/v1/namespaces/empty/secrets?labelSelector=owner%3Dhelm";
  await until("a list is served", async () => (await plane.request("GET", byLabel)) === 200, WAIT_MS);
  const last = `s${MEGABYTES - 1}`;
  const step = '-o=jsonpath={.metadata.labels.step}{"."}';
  const watch = plane.talk(["get", "secret", last, "--namespace=large", "--watch", step]);
  await watch.prints(/^\./, WAIT_MS);
  const label = (value: string): Promise<string> => {
    const args = ["label", "secret", last, "--namespace=large", "--overwrite", `step=${value}`];
    return until(`the label is ${value}`, () => plane.kubectl(args), WAIT_MS);
  };
  await label("before");
  await Promise.all([restartLeader(members), label("during")]);
  await label("after");
  await watch.prints(/after\./, WAIT_MS);
  assert.equal(watch.stdout, ".before.during.after.");
  const metrics = await plane.kubectl(["get", "--raw", "/metrics"]);
  assert.match(metrics, /watch_cache_initializations_total\{.*resource="secrets"\} [1-9]/);
  await plane.kubectl(["delete", "namespace", "empty", "--wait=false"]);
  const isGone = async () => (await plane.request("GET", "/api/v1/namespaces/empty")) === 404;
  await until("the empty namespace is gone", isGone, WAIT_MS);
}

async function restartLeader(members: readonly StackedMember[]): Promise<void> {
  const leader = await until("a member leads", async () => {
    const leads = await Promise.all(members.map((member) => member.metric("etcd_server_is_leader")));
    return members[leads.indexOf(1)];
  });
  await leader.kill();
  leader.start();
  await leader.passes("readinessProbe");
}
