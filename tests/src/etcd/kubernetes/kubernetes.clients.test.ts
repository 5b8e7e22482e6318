/**
 * Kubernetes with Quorate as its etcd, set up by kubeadm's certificates and manifests. The tests build on each other.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { after, describe, test } from "node:test";

import { quorate } from "@quorate/testkit/node-process";
import { until } from "@quorate/testkit/wait";

import { upgrade } from "../../deploy/helm.ts";
import { ControlPlane, LONG_MS } from "./control-plane.ts";
import { MEGABYTES, restartsWithSecrets } from "./large-secrets.ts";
import { StackedMember } from "./stacked-member.ts";

void describe("Kubernetes", () => {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-kubernetes-"));
  const members = ["cp1", "cp2", "cp3"].map((name) => new StackedMember(directory, name));
  const first = members[0]!;
  const plane = new ControlPlane(directory);

  after(async () => {
    await Promise.all([plane.stop(), ...members.map((member) => member.kill())]);
    fs.rmSync(directory, { recursive: true });
  });

  test("a member starts with kubeadm's flags and passes its probes", async () => {
    await first.prepare(first);
    first.start();
    await first.passes("livenessProbe");
    await first.passes("readinessProbe");
    assert.doesNotMatch(first.log, /have no effect/);
  });

  test("further members join as learners and are promoted, as by kubeadm join", async () => {
    for (const [count, member] of [...members.entries()].slice(1)) {
      await join(member, members.slice(0, count));
    }
    const list = await first.etcdctl.do(["member", "list"]);
    for (const { name, peerUrl, clientUrl } of members) {
      assert.ok(list.includes(`started, ${name}, ${peerUrl}, ${clientUrl}, false`), list);
    }
  });

  test("kubeadm's certificates give no rights of an operator at the peer port", async () => {
    const remove = ["members", "remove", "cp3", `--endpoints=${first.host}:2380`];
    const { stderr } = await quorate(...remove, ...first.clientFlags);
    assert.match(stderr, /it does not serve \/members\/remove/);
  });

  test("the chart's pods pass the restricted policy, and the chart refuses to shrink", async () => {
    await plane.start(members);
    await plane.kubectl(["label", "namespace/default", "pod-security.kubernetes.io/enforce=restricted"]);
    const install = (count: number): Promise<string> => {
      return upgrade(plane, `members=${count},tls.enabled=true,backup.enabled=true`);
    };
    await install(5);
    const hasAll = async (): Promise<boolean> => {
      const names = await plane.kubectl(["get", "pods,persistentvolumeclaims", "-o", "name"]);
      return names.match(/quorate-[0-4]$/gm)?.length === 10;
    };
    await until("there are five pods and five claims", hasAll, LONG_MS);
    await assert.rejects(install(3), /quorate cannot shrink to 3 members/);
  });

  test("a watch receives each change once and in order while each member is killed", () =>
    watchesThroughKills(plane, members));

  test("the API server compacts, and answers consistent lists from its cache", async () => {
    const isCompacted = async (): Promise<boolean> => {
      const { stderr } = await first.etcdctl.try(["get", "a", "--rev=2"]);
      return stderr.includes("required revision has been compacted");
    };
    await until("history is compacted", isCompacted, LONG_MS);
    // Kubernetes serves consistent reads from its watch cache only if it trusts the server's version and progress
    // notifications.
    const metrics = await plane.kubectl(["get", "--raw", "/metrics"]);
    assert.match(metrics, /watch_cache_consistent_read_total\{fallback="false",.*success="true"/);
  });

  test("a backup is saved with kubeadm's certificates", async () => {
    const file = path.join(directory, "backup.db");
    await first.etcdctl.do(["snapshot", "save", file]);
    assert.ok(fs.readFileSync(file).includes("/registry/statefulsets/default/quorate"));
  });

  test(`it restarts with ${MEGABYTES} MB of Secrets (QUORATE_SECRETS_MB), and serves watches while leaders are killed`, () =>
    restartsWithSecrets(plane, members));

  test("a member is removed with kubeadm's certificates", async () => {
    const [, id = ""] = /^(\w+), started, cp3/m.exec(await first.etcdctl.do(["member", "list"])) ?? [];
    await first.etcdctl.do(["member", "remove", id]);
    await until("a write succeeds", () => plane.kubectl(["apply", "-f", "-"], configMap("last")));
  });
});

async function join(member: StackedMember, others: readonly StackedMember[]): Promise<void> {
  const first = others[0]!;
  await member.prepare(first);
  const add = ["member", "add", member.name, "--learner", `--peer-urls=${member.peerUrl}`];
  const [, id = ""] = /Member +(\w+) added/.exec(await first.etcdctl.do(add)) ?? [];
  const cluster = [...others, member].map(({ name, peerUrl }) => `${name}=${peerUrl}`);
  member.start([`--initial-cluster=${cluster.join()}`, "--initial-cluster-state=existing"]);
  await member.passes("livenessProbe");
  await until(`${member.name} is promoted`, () => first.etcdctl.do(["member", "promote", id]));
  await member.passes("readinessProbe");
}

async function watchesThroughKills(plane: ControlPlane, members: readonly StackedMember[]): Promise<void> {
  const watch = plane.talk(["get", "configmaps", "--watch", "-l", "test=watch", "-o", "name"]);
  const written: string[] = [];
  const write = async (count: number): Promise<void> => {
    const names = Array.from({ length: count }, (_, i) => `map-${written.length + i}`);
    for (const name of names) {
      // Retrying is safe even after an unknown outcome, because a server-side apply is idempotent.
      const apply = () => plane.kubectl(["apply", "--server-side", "-f", "-"], configMap(name));
      await until(`${name} is written`, apply, LONG_MS);
    }
    written.push(...names);
  };
  await write(1);
  await watch.prints(/map-0\n/);
  for (const member of members) {
    await Promise.all([write(10), member.kill()]);
    member.start();
    await Promise.all([write(10), member.passes("readinessProbe")]);
  }
  await watch.prints(new RegExp(`${written.at(-1)}\n`), LONG_MS);
  assert.deepEqual(watch.stdout.match(/map-\d+/g), written);
}

function configMap(name: string): string {
  const metadata = { name, labels: { test: "watch" } };
  return JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata });
}
