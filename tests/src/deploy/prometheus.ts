/**
 * A real Prometheus that scrapes a cluster with TLS, and evaluates our alerting rules in seconds instead of minutes.
 */

import assert from "node:assert/strict";
import path from "node:path";

import type { Cluster } from "@quorate/testkit/cluster";
import { peerFile } from "@quorate/testkit/peers/installed";
import { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";

import { RULES } from "./rules.ts";

interface Sample {
  readonly metric: Readonly<Record<string, string>>;
  readonly value: readonly [time: number, value: string];
}

/** The shorter time that replaces each window in the rules' expressions. */
const WINDOWS: Readonly<Record<string, string>> = { "5m": "6s", "15m": "30s", "26h": "10s" };
const ALERT_MS = 120_000;

export class Prometheus {
  private readonly program: Program;
  private readonly address: string;

  constructor(cluster: Cluster) {
    const { directory, host, names, security } = cluster;
    const rules = RULES.map((rule) => ({
      alert: rule.alert,
      labels: rule.labels,
      annotations: rule.annotations,
      expr: rule.expr.replaceAll(/\b\d+[mh]\b/g, (time) => WINDOWS[time] ?? assert.fail(time)),
      for: rule.for && "2s",
    }));
    const write = (content: object): string => security!.write(JSON.stringify(content));
    const client = security!.shown("cert_file", "key_file", { names: ["prometheus"] });
    const job = {
      job_name: "any-name",
      scheme: "https",
      tls_config: { ...client, ca_file: security!.write(security!.authority.pem) },
      static_configs: names.map((instance) => ({ targets: [cluster.http(instance)], labels: { instance } })),
    };
    const config = {
      global: { scrape_interval: "1s", evaluation_interval: "1s" },
      rule_files: [write({ groups: [{ name: "quorate", rules }] })],
      scrape_configs: [job],
    };
    this.address = `${host}:9090`;
    this.program = new Program(peerFile("prometheus", "usr/bin/prometheus"), [
      `--config.file=${write(config)}`,
      `--storage.tsdb.path=${path.join(directory, "prometheus")}`,
      `--web.listen-address=${this.address}`,
    ]);
  }

  /** Evaluates a PromQL expression at the present time. */
  async query(query: string): Promise<readonly Sample[]> {
    const url = `http://${this.address}/api/v1/query?${new URLSearchParams({ query }).toString()}`;
    const response = await fetch(url);
    const text = await response.text();
    assert.ok(response.ok, text);
    return (JSON.parse(text) as { readonly data: { readonly result: Sample[] } }).data.result;
  }

  /** Waits until an expression has a result. */
  async finds(query: string): Promise<void> {
    await this.program.until(query, async () => (await this.query(query)).length > 0, ALERT_MS);
  }

  /**
   * Waits until exactly these alerts fire, and no other is pending. Each is given as its name without `Quorate`,
   * followed by the member that it is about, if there is one.
   */
  async fires(...expected: readonly string[]): Promise<void> {
    const matches = async (): Promise<boolean> => {
      const alerts = (await this.query("ALERTS")).map(({ metric }) => {
        const { alertname = "", alertstate, peer, member, instance } = metric;
        const words = [alertname.replace("Quorate", ""), peer ?? member ?? instance];
        return [...words, alertstate === "pending" && alertstate].filter(Boolean).join(" ");
      });
      assert.deepEqual([...new Set(alerts)].toSorted(), expected.toSorted());
      return true;
    };
    await until("the expected alerts fire", matches, ALERT_MS);
  }

  stop(): Promise<void> {
    return this.program.killed();
  }
}
