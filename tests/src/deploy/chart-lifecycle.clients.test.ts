/**
 * Follows one release of the Helm chart, with TLS, from its installation to a restore. Helm, the API server and the
 * controllers are real, and the pods that they create run as processes. The tests build on each other.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { after, before, describe, test } from "node:test";

import { until } from "@quorate/testkit/wait";

import { LONG_MS } from "../etcd/kubernetes/control-plane.ts";
import { CHART, helm, upgrade } from "./helm.ts";
import { Kubelet } from "./kubelet.ts";
import { Kubernetes } from "./kubernetes.ts";
import { find, type KubernetesObject, type PodSpec } from "./objects.ts";

const VALUES = "services={zookeeper},backup.enabled=true,backup.keep=2,admissionPolicy=true";
const TLS = ["ca.crt", "tls.crt", "tls.key"].map((file, at) => {
  return `--${["cacert", "cert", "key"][at]}=/etc/quorate/tls/${file}`;
});
const FOUNDERS = ["quorate-0", "quorate-1", "quorate-2"];
const ADDED = ["quorate-3", "quorate-4"];

const directory = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-release-"));
const plane = new Kubernetes(directory);
const kubelet = new Kubelet(directory);

async function list(kinds: string): Promise<readonly KubernetesObject[]> {
  const text = await plane.kubectl(["get", kinds, "-o", "json"]);
  return (JSON.parse(text) as { readonly items: readonly KubernetesObject[] }).items;
}

/** Waits until the API server has admitted a pod whose name starts with `prefix`, and returns its specification. */
function admitted(prefix: string): Promise<PodSpec> {
  const look = async (): Promise<PodSpec | undefined> => {
    kubelet.objects = await list("pods,configmaps,secrets");
    const pod = kubelet.objects.find(({ kind, metadata }) => {
      return kind === "Pod" && metadata.name.startsWith(prefix);
    });
    return pod?.spec as PodSpec | undefined;
  };
  return until(`there is a pod ${prefix}`, look, LONG_MS);
}

/** Starts pods at new addresses, with the ConfigMaps and Secrets as they are now. */
async function start(...pods: readonly string[]): Promise<void> {
  for (const pod of pods) kubelet.create(pod, await admitted(pod));
  for (const pod of pods) kubelet.start(pod);
}

/** Runs a `quorate` command in a pod against that pod's own member, and repeats it until it succeeds. */
function command(pod: string, ...args: readonly string[]): Promise<string> {
  const endpoint = `--endpoints=localhost:${args[0] === "kv" ? 7502 : 7500}`;
  return until(args.join(" "), async () => {
    const ran = await kubelet.exec(pod, ["quorate", ...args, endpoint, ...TLS]);
    assert.equal(ran.status, 0, ran.stderr);
    return ran.stdout;
  });
}

/** Waits until each of these pods knows exactly these pods as the voters of both services. */
async function areVoters(pods: readonly string[]): Promise<void> {
  await kubelet.ready(...pods);
  const expected = pods.map((name) => [name, { etcd: "voter", zookeeper: "voter" }]);
  await until("all members vote", async () => {
    const { members } = JSON.parse(await command(pods[0]!, "members", "--json")) as {
      readonly members: readonly { readonly name: string; readonly groups: object }[];
    };
    assert.deepEqual(
      members.map(({ name, groups }) => [name, groups]),
      expected,
    );
    return true;
  });
}

async function hasData(pod: string): Promise<void> {
  assert.match(await command(pod, "kv", "get", "greeting"), /hello/);
}

function backups(): readonly string[] {
  const claim = kubelet.claim("quorate-backups");
  const names = fs.readdirSync(claim).filter((name) => name !== "lost+found");
  return names.toSorted().map((name) => path.join(claim, name));
}

void describe("a release of the chart", () => {
  before(() => plane.startIn(directory));
  after(async () => {
    await Promise.all([kubelet.stop(), plane.stop()]);
    fs.rmSync(directory, { recursive: true });
  });

  test("a release without TLS keeps its settings in an upgrade that does not mention TLS", keepsPlain);
  test("its three pods pass the restricted policy, and serve with TLS", installs);
  test("added pods wait while the others are down, and then become voters", grows);
  test("five members survive two kills, and an added member the loss of its volume", survives);
  test("two founders without volumes do not found a second cluster", neverFoundsAgain);
  test("neither helm nor kubectl can shrink it, and TLS cannot be turned off", refusesChanges);
  test("a deleted certificate is issued again by the same authority, and survives a rollback", renews);
  test("the StatefulSet takes a larger volume size while its pods keep running", enlarges);
  test("the backup job saves to its own volume, and keeps the newest backups", backsUp);
  test("a new installation starts from a backup", restores);
});

async function keepsPlain(): Promise<void> {
  const flags = ["plain", CHART, `--kubeconfig=${plane.kubeconfig}`, "--namespace=plain"];
  const manifest = () => helm("get", "manifest", "plain", ...flags.slice(2));
  await helm("install", ...flags, "--create-namespace", "--set=tls.enabled=false");
  const earlier = await manifest();
  assert.match(earlier, /"insecure": true/);
  await helm("upgrade", ...flags, "--reset-values");
  assert.equal(await manifest(), earlier);
  await helm("uninstall", "plain", ...flags.slice(2));
}

async function installs(): Promise<void> {
  await upgrade(plane, VALUES);
  await start(...FOUNDERS);
  await areVoters(FOUNDERS);
  await command("quorate-0", "kv", "put", "greeting", "hello");
  const anonymous = ["quorate", "status", "--endpoints=localhost:7500", TLS[0]!];
  assert.equal((await kubelet.exec("quorate-0", anonymous)).status, 1);
  // The chart reads the readiness at the next upgrade.
  for (const pod of FOUNDERS) await plane.setReady(pod, true);
  await plane.kubectl(["wait", "statefulset/quorate", "--for=jsonpath={.status.readyReplicas}=3"]);
}

async function grows(): Promise<void> {
  const stable = async (): Promise<unknown> => {
    const secrets = (await list("secrets")).filter((each) => each.metadata.name.startsWith("quorate"));
    const revision = ["get", "statefulset/quorate", "-o", "jsonpath={.status.updateRevision}"];
    return [secrets.map(({ data }) => data), await plane.kubectl(revision)];
  };
  const earlier = await stable();
  await upgrade(plane, `${VALUES},members=5`);
  await kubelet.kill(...FOUNDERS);
  await start(...ADDED);
  assert.deepEqual(await stable(), earlier, "the secrets and the pods' template are unchanged");
  for (const pod of ADDED) {
    await kubelet.process(pod).prints(/is waiting for a valid response from a member/);
    assert.deepEqual(fs.readdirSync(kubelet.claim(`data-${pod}`)), ["compile-cache", "lost+found"]);
  }
  await start(...FOUNDERS);
  await areVoters([...FOUNDERS, ...ADDED]);
  await hasData("quorate-4");
}

async function survives(): Promise<void> {
  await kubelet.kill("quorate-0", "quorate-3");
  await command("quorate-4", "kv", "put", "written", "by three of five");
  fs.rmSync(kubelet.claim("data-quorate-3"), { recursive: true });
  await start("quorate-0", "quorate-3");
  await areVoters([...FOUNDERS, ...ADDED]);
  await hasData("quorate-3");
}

async function neverFoundsAgain(): Promise<void> {
  // These two are a majority of the founders, but a minority of the members.
  const lost = ["quorate-0", "quorate-1"];
  await kubelet.kill(...FOUNDERS, ...ADDED);
  for (const pod of lost) fs.rmSync(kubelet.claim(`data-${pod}`), { recursive: true });
  await start(...lost);
  for (const pod of lost)
    await until(`${pod} waits`, () => kubelet.process(pod).stderr.includes("belongs to no cluster yet"));
  await start("quorate-2", ...ADDED);
  await areVoters([...FOUNDERS, ...ADDED]);
  for (const pod of lost) await hasData(pod);
}

async function refusesChanges(): Promise<void> {
  await assert.rejects(upgrade(plane, VALUES), /quorate cannot shrink to 3 members/);
  await assert.rejects(upgrade(plane, "members=5,tls.enabled=false"), /tls.enabled cannot change/);
  for (const replicas of [3, 0]) {
    const scale = ["scale", "statefulset/quorate", `--replicas=${replicas}`];
    await assert.rejects(plane.kubectl(scale), /quorate cannot shrink/);
  }
}

async function renews(): Promise<void> {
  const earlier = find(await list("secrets"), "Secret", "quorate-member-tls").data!;
  await plane.kubectl(["delete", "secret/quorate-member-tls"]);
  await upgrade(plane, `${VALUES},members=5`);
  kubelet.objects = await list("configmaps,secrets");
  const renewed = find(kubelet.objects, "Secret", "quorate-member-tls").data!;
  assert.notEqual(renewed["tls.crt"], earlier["tls.crt"]);
  assert.equal(renewed["ca.crt"], earlier["ca.crt"]);
  await hasData("quorate-2");
  await helm("rollback", "quorate", `--kubeconfig=${plane.kubeconfig}`);
  assert.deepEqual(find(await list("secrets"), "Secret", "quorate-member-tls").data, renewed);
}

async function enlarges(): Promise<void> {
  const pods = async (): Promise<unknown> => plane.kubectl(["get", "pods", "-o", "jsonpath={.items[*].metadata.uid}"]);
  const earlier = await pods();
  // The claims are left as they are, because nothing here provisions volumes.
  for (const size of ["20Gi", "10Gi"]) {
    await plane.kubectl(["delete", "statefulset/quorate", "--cascade=orphan"]);
    await upgrade(plane, `${VALUES},members=5,storage.size=${size}`);
  }
  assert.deepEqual(await pods(), earlier);
}

async function backsUp(): Promise<void> {
  // A real upload container would run rclone or a similar program.
  const copy = `backup.upload.command={cp,-r,/backups,${directory}/uploaded}`;
  await upgrade(plane, `${VALUES},members=5,backup.upload.image=any,${copy}`);
  await plane.kubectl(["create", "job", "first", "--from=cronjob/quorate-backup"]);
  const claim = kubelet.claim("quorate-backups");
  fs.mkdirSync(claim, { recursive: true });
  for (const name of ["2001.backup", "2002.backup", "2003.backup.part"]) {
    fs.writeFileSync(path.join(claim, name), "");
  }
  // The job must turn to another member when the first is down.
  await kubelet.kill("quorate-0");
  await command("quorate-1", "kv", "put", "written", "before the backup");
  await kubelet.complete("job", await admitted("first-"));
  const [older = "", newest = "", ...others] = backups();
  assert.deepEqual([path.basename(older), others], ["2002.backup", []]);
  assert.ok(fs.existsSync(path.join(directory, "uploaded", path.basename(newest))));
}

async function restores(): Promise<void> {
  await kubelet.stop();
  await helm("uninstall", "quorate", `--kubeconfig=${plane.kubeconfig}`, "--cascade=foreground");
  await plane.kubectl(["wait", "--for=delete", "statefulset/quorate", "--timeout=60s"]);
  await assert.rejects(upgrade(plane, VALUES), /cannot shrink/, "the old claims still exist");
  await plane.kubectl(["delete", "pvc", "-l", "app.kubernetes.io/component=member"]);
  for (const pod of [...FOUNDERS, ...ADDED]) {
    fs.rmSync(kubelet.claim(`data-${pod}`), { recursive: true });
  }
  await upgrade(plane, `${VALUES},members=5,restore=true`);
  const backup = fs.readFileSync(backups().at(-1)!);
  for (const pod of [...FOUNDERS, ...ADDED]) {
    kubelet.create(pod, await admitted(pod));
    const waiting = kubelet.start(pod, "restore");
    if (FOUNDERS.includes(pod)) {
      await waiting.prints(/waiting for: kubectl exec/);
      const ran = await kubelet.exec(pod, ["sh", "/etc/quorate/chart/restore.sh"], "restore", backup);
      assert.equal(ran.status, 0, ran.stderr);
    }
    assert.equal(await waiting.ended(), 0);
    kubelet.start(pod);
  }
  await areVoters([...FOUNDERS, ...ADDED]);
  await hasData("quorate-4");
}
