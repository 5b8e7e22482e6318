/**
 * Checks the alerting rules with their real delays, by letting Prometheus' `promtool` evaluate them on made-up series.
 * `outages.clients.test.ts` shows that real faults produce such series.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { test } from "node:test";

import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { peerFile } from "@quorate/testkit/peers/installed";
import { run } from "@quorate/testkit/programs";

import { readDeployment } from "../node/deployment.ts";
import { blockWith } from "../package/documented-code.ts";
import { RULES } from "./rules.ts";

interface Scenario {
  readonly name: string;
  /**
   * The metrics that the alert rules get as input. A key names a time series as `METRIC INSTANCE LABELS`, and its value
   * lists that series' samples in promtool's notation.
   */
  readonly series: Readonly<Record<string, string>>;
  /** The alerts that fire at each of these times. No other alert may fire then. */
  readonly firing: Readonly<Record<string, readonly string[]>>;
  /** The time between two values of a series, and between two evaluations. Default: one minute. */
  readonly interval?: string;
}

const ETCD = 'group="etcd"';
const SYNCS = "log_sync_duration_seconds_bucket n1";

const SCENARIOS: readonly Scenario[] = [
  {
    name: "a member restarts, and later stays down",
    series: { 'peer_up n1 peer="n3"': "1 0 0 1 0x9", 'peer_up n2 peer="n3"': "1 0 0 1 0x9" },
    firing: { "2m": [], "6m": [], "7m": ["MemberDown"] },
  },
  {
    name: "one member is cut off",
    series: {
      'peer_up n1 peer="n2"': "0x9",
      'peer_up n3 peer="n2"': "1x9",
      [`group_voters n1 ${ETCD}`]: "3x9",
      [`group_voters n2 ${ETCD}`]: "3x9",
      [`group_reachable_voters n1 ${ETCD}`]: "1x9",
      [`group_reachable_voters n2 ${ETCD}`]: "2x9",
      [`group_has_leader n1 ${ETCD}`]: "0x9",
      [`group_has_leader n2 ${ETCD}`]: "1x9",
      [`group_serving n1 ${ETCD}`]: "0x9",
    },
    firing: { "9m": ["MemberNotServing"] },
  },
  {
    name: "half of the voters are lost",
    series: {
      [`group_voters n1 ${ETCD}`]: "4x9",
      [`group_reachable_voters n1 ${ETCD}`]: "3 3 2x7",
      [`group_has_leader n1 ${ETCD}`]: "1 1 0x7",
      [`group_serving n1 ${ETCD}`]: "1 1 0x7",
    },
    firing: { "1m": [], "3m": ["NoQuorum", "NoLeader"], "9m": ["NoQuorum", "NoLeader"] },
  },
  {
    name: "the members disappear one after the other",
    series: { "service_up n1": "1 stale", "service_up n2": "1x4 stale" },
    firing: { "4m": [], "6m": ["ClusterDown"] },
  },
  {
    name: "a rolling restart, and later many elections",
    series: { [`group_leader_changes_total n1 ${ETCD}`]: "0x15 1+1x4 5x19 6+1x9" },
    firing: { "21m": [], "49m": ["FrequentElections"] },
  },
  {
    name: "one slow sync, and later a slow disk",
    series: {
      [`${SYNCS} le="0.1"`]: "0+1x19 19x25",
      [`${SYNCS} le="0.5"`]: "0+1x45",
      [`${SYNCS} le="1"`]: "0 2+1x44",
      [`${SYNCS} le="+Inf"`]: "0 2+1x44",
    },
    firing: { "5m": [], "15m": [], "40m": ["DiskSlow"] },
  },
  {
    name: "a new cluster is backed up once, and that member restarts",
    interval: "1h",
    series: { "backups_total n1": "0x30 1 0x30", "backups_total n2": "0x62" },
    firing: { "25h": [], "27h": ["BackupOld"], "32h": [], "55h": [], "58h": ["BackupOld"] },
  },
];

function testFileOf({ name, series, firing, interval = "1m" }: Scenario): object {
  const input = Object.entries(series).map(([key, values]) => {
    const [metric, instance, labels = ""] = key.split(" ");
    return { series: `quorate_${metric}{job="a",instance="${instance}",${labels}}`, values };
  });
  const checks = Object.entries(firing).map(([time, alerts]) => ({
    expr: 'group by (alertname) (ALERTS{alertstate="firing"})',
    eval_time: time,
    exp_samples: alerts.map((alert) => ({ labels: `{alertname="Quorate${alert}"}`, value: 1 })),
  }));
  const tests = [{ name, interval, input_series: input, promql_expr_test: checks }];
  return { rule_files: ["alerts.yaml"], evaluation_interval: interval, tests };
}

for (const scenario of SCENARIOS) {
  test(`the right alerts fire when ${scenario.name}`, async (t) => {
    const directory = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-rules-"));
    t.after(() => fs.rmSync(directory, { recursive: true }));
    const file = path.join(directory, "test.json");
    fs.writeFileSync(path.join(directory, "alerts.yaml"), readDeployment("alerts.yaml"));
    fs.writeFileSync(file, JSON.stringify(testFileOf(scenario)));
    const ran = await run(peerFile("prometheus", "usr/bin/promtool"), ["test", "rules", file]);
    assert.equal(ran.status, 0, ran.stdout + ran.stderr);
  });
}

test("promtool accepts the guide's job, with its lines for TLS", async (t) => {
  const [job, tls] = ["scrape_configs", "tls_config"].map((text) => blockWith(text, "docs/operating/monitoring.md"));
  const file = path.join(temporaryDirectory(t), "prometheus.yaml");
  fs.writeFileSync(file, job + tls!.replaceAll(/^/gm, "    "));
  const ran = await run(peerFile("prometheus", "usr/bin/promtool"), ["check", "config", "--syntax-only", file]);
  assert.equal(ran.status, 0, ran.stdout + ran.stderr);
});

test("the runbook has an entry for each alert, and no others", () => {
  const runbook = readDeployment("../docs/operating/monitoring.md");
  const entries = Array.from(runbook.matchAll(/^### (Quorate\w+)$/gm), ([, name = ""]) => name);
  assert.deepEqual(entries.toSorted(), RULES.map(({ alert }) => alert).toSorted());
});
