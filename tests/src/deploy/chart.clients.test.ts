/** The Helm chart, rendered without an API server. `chart-lifecycle` follows a release through its whole life. */

import assert from "node:assert/strict";
import fs from "node:fs";
import http from "node:http";
import os from "node:os";
import path from "node:path";
import { test } from "node:test";

import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { quorate } from "@quorate/testkit/node-process";
import { parse } from "yaml";

import { readDeployment } from "../node/deployment.ts";
import { blocksOf } from "../package/documented-code.ts";
import { CHART, helm, render } from "./helm.ts";
import { dnsName, Kubelet } from "./kubelet.ts";
import { find, type KubernetesObject, type PodSpec } from "./objects.ts";

function templateIn(objects: readonly KubernetesObject[]): { readonly spec: PodSpec } {
  const { spec } = find(objects, "StatefulSet", "quorate");
  return (spec as { readonly template: { readonly spec: PodSpec } }).template;
}

/** Requests a page from the HTTP port at `address` under the host name `host`, and resolves to the status. */
function statusOf(address: string, host: string, page: string): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    const options = { headers: { host: `${host}:7500` }, agent: false };
    http
      .get(`http://${address}:7500${page}`, options, (answer) => resolve(answer.resume().statusCode))
      .on("error", reject);
  });
}

test("the chart passes helm lint, and carries the version of the package", async () => {
  await helm("lint", "--strict", CHART);
  const chart = parse(readDeployment("chart/Chart.yaml")) as Readonly<Record<string, string>>;
  const { stdout } = await quorate("--version");
  assert.ok(stdout.includes(chart["appVersion"]!), `appVersion must be ${stdout}`);
});

test("Helm accepts each block of values in the guide, and each changes the release", async (t) => {
  const file = path.join(temporaryDirectory(t), "values.yaml");
  // The secrets are left out, because Helm generates new ones each time.
  const release = async (...flags: string[]) => (await render("", ...flags)).filter(({ kind }) => kind !== "Secret");
  const usual = await release();
  assert.deepEqual(await release(), usual);
  for (const { language, code } of blocksOf("docs/operating/kubernetes.md")) {
    if (language !== "yaml") continue;
    fs.writeFileSync(file, code);
    assert.notDeepEqual(await release(`--values=${file}`), usual, code);
  }
});

test("by default, the members use TLS and demand certificates of their clients", async () => {
  const { data } = find(await render(""), "ConfigMap", "quorate-files");
  const { insecure, clientCertAuth, peerCertFile } = JSON.parse(data!["node.json"]!) as Record<string, unknown>;
  assert.deepEqual([insecure, clientCertAuth, peerCertFile], [undefined, true, "/etc/quorate/tls/tls.crt"]);
});

test("values that would do harm or have no effect are refused", async () => {
  await assert.rejects(render("members=4"), /members/);
  await assert.rejects(render("replicas=5"), /replicas/);
  await assert.rejects(render("settings.cluster=a"), /settings.cluster is set by the chart/);
  await assert.rejects(render("tls.enabled=true,tls.memberSecret=a"), /give both/);
  await assert.rejects(render("tls.enabled=false,tls.clientSecret=b,tls.memberSecret=a"), /set tls.enabled=true/);
  await assert.rejects(render("operatorTokenSecret=a"), /also set tls.enabled/);
});

test("an upgrade that cannot see the installed release must say whether that has TLS", async () => {
  await assert.rejects(render("members=3", "--is-upgrade"), /set tls.enabled/);
  for (const value of [true, false]) await render(`tls.enabled=${value}`, "--is-upgrade");
});

test("documents are refused with settings on which the members would not start", async () => {
  const documents = (settings: readonly string[]) =>
    render(["services={documents}", ...settings.map((each) => `settings.documents${each}`)].join());
  for (const settings of [[], ["Anonymous=false"], ["Anonymous=no"], ["KeyFile="]])
    await assert.rejects(documents(settings), /settings.documentsKeyFile.*settings.documentsAnonymous/);
  await assert.rejects(documents(["JwksUrl=https://id.example"]), /needs settings.documentsTokenAudience/);
  await assert.rejects(documents(["AuthenticateUrl=https://app.example"]), /needs settings.documentsHookKeyFile/);
  for (const settings of [
    ["Anonymous=true"],
    ["KeyFile=/key"],
    ["JwksUrl=https://id.example", "TokenAudience=app"],
    ["AuthenticateUrl=https://app.example", "HookKeyFile=/key"],
  ])
    await documents(settings);
});

test("growing restarts no running member, but a changed setting does", async () => {
  const usual = templateIn(await render("members=3"));
  assert.deepEqual(templateIn(await render("members=5")), usual);
  assert.notDeepEqual(templateIn(await render("settings.electionMs=900")), usual);
});

test("the NetworkPolicy admits Prometheus only to the metrics, and only members to the peer port", async () => {
  const rulesFor = async (values: string, ...flags: readonly string[]) => {
    const { spec } = find(await render(values, ...flags), "NetworkPolicy", "quorate");
    return (spec as { readonly ingress: readonly object[] }).ingress;
  };
  const own = { "app.kubernetes.io/name": "quorate", "app.kubernetes.io/instance": "quorate" };
  const member = { ...own, "app.kubernetes.io/component": "member" };
  const members = { from: [{ podSelector: { matchLabels: member } }] };
  const backup = { from: [{ podSelector: { matchLabels: own } }], ports: [{ port: 7500 }] };
  const monitoring = { matchLabels: { "kubernetes.io/metadata.name": "monitoring" } };
  const scrapers = { from: [{ namespaceSelector: monitoring }], ports: [{ port: 2381 }] };
  const clients = { from: [{ podSelector: {} }], ports: [{ port: 7502 }, { port: 7500 }] };
  assert.deepEqual(await rulesFor("members=3"), [members, backup, clients, scrapers]);
  const nobody = "--set-json=networkPolicy.clients=[]";
  assert.deepEqual(await rulesFor("members=3", nobody), [members, backup, scrapers]);
});

test("the PrometheusRule contains the alerts unchanged", async () => {
  const file = `--set-file=monitoring.rules=${path.join(CHART, "../alerts.yaml")}`;
  const objects = await render("monitoring.podMonitor=true,monitoring.labels.release=a", file);
  const { spec, metadata } = find(objects, "PrometheusRule", "quorate");
  assert.deepEqual(spec, parse(readDeployment("alerts.yaml")));
  assert.deepEqual(metadata, find(objects, "PodMonitor", "quorate").metadata);
  assert.match(JSON.stringify(metadata), /"labels":\{[^}]*"release":"a"/);
});

test("Prometheus scrapes the metrics port, and is given no certificate", async () => {
  const objects = await render("monitoring.podMonitor=true,tls.enabled=true");
  const monitor = JSON.stringify(find(objects, "PodMonitor", "quorate").spec);
  assert.match(monitor, /"port":"metrics"/);
  assert.doesNotMatch(monitor, /secret/i);
  assert.match(JSON.stringify(templateIn(objects)), /"name":"metrics","containerPort":2381/);
});

test("a fourth pod joins the first three instead of founding a cluster, and answers under its DNS names", async (t) => {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-chart-"));
  const kubelet = new Kubelet(directory);
  t.after(() => kubelet.stop().then(() => fs.rmSync(directory, { recursive: true })));
  kubelet.objects = await render("members=5,tls.enabled=false");
  const pods = ["quorate-0", "quorate-1", "quorate-2", "quorate-3"];
  for (const pod of pods) kubelet.create(pod, templateIn(kubelet.objects).spec);
  await kubelet.start("quorate-3").prints(/is waiting for a valid response from a member/);
  assert.deepEqual(fs.readdirSync(kubelet.claim("data-quorate-3")), ["compile-cache", "lost+found"]);
  for (const pod of pods.slice(0, 3)) kubelet.start(pod);
  await kubelet.ready(...pods);
  for (const pod of ["quorate-0", "quorate-3"]) {
    for (const name of [dnsName(pod), `${pod}.quorate`, "quorate-client.default.svc"]) {
      assert.equal(await statusOf(kubelet.host(pod), name, "/metrics"), 200, name);
    }
    assert.equal(await statusOf(kubelet.host(pod), "attacker.example", "/metrics"), 403);
    const scraped = (page: string) => fetch(`http://${kubelet.host(pod)}:2381${page}`);
    assert.match(await (await scraped("/metrics")).text(), /^quorate_backups_total /m);
    for (const page of ["/", "/status"]) assert.equal((await scraped(page)).status, 404, page);
  }
});
