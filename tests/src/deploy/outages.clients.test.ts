/**
 * Breaks a cluster on purpose while a real Prometheus watches it. After each fault exactly the expected alerts must
 * fire, and after each repair none. The tests share one cluster, and build on each other.
 */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { type Cluster, withCluster } from "@quorate/testkit/cluster";
import { quorate } from "@quorate/testkit/node-process";
import { GRPC_JS_OPTIONS } from "@quorate/testkit/security";
import { until } from "@quorate/testkit/wait";
import { Etcd3 } from "etcd3";

import { readDeployment } from "../node/deployment.ts";
import { mountFreezable, moveToDisk } from "../node/disk.ts";
import { Prometheus } from "./prometheus.ts";

interface Scene {
  readonly cluster: Cluster;
  readonly prometheus: Prometheus;
  /** Whether the regular backups are being made. */
  readonly backups: { areOn: boolean };
}

/** Runs `step` again and again in the background. Returns a function that ends this and waits for the last step. */
function repeat(pauseMs: number, step: () => Promise<unknown>): () => Promise<void> {
  const stop = new AbortController();
  const running = (async () => {
    // A step may fail, because the cluster is broken at times.
    while (!stop.signal.aborted) await Promise.all([step().catch(() => {}), pause(pauseMs)]);
  })();
  return () => {
    stop.abort();
    return running;
  };
}

function operate(cluster: Cluster, ...args: readonly string[]): ReturnType<typeof quorate> {
  return quorate(...args, ...cluster.endpointsFor("status"), ...cluster.security!.flags);
}

test("Prometheus notices outages", (t) =>
  withCluster({ services: "etcd", tls: true, proxied: true }, async (cluster) => {
    const prometheus = new Prometheus(cluster);
    const backups = { areOn: true };
    const { credentials } = cluster.security!;
    const hosts = cluster.endpoints().map((at) => `https://${at}`);
    const client = new Etcd3({ hosts, credentials, grpcOptions: GRPC_JS_OPTIONS });
    const file = path.join(cluster.directory, "backup");
    const stops = [
      repeat(200, () => client.put("key").value("value").exec()),
      repeat(3000, async () => backups.areOn && operate(cluster, "backup", file)),
    ];
    try {
      for (const [name, body] of Object.entries(TESTS)) {
        await t.test(name, async (inner) => {
          await body({ cluster, prometheus, backups }, inner);
        });
      }
    } finally {
      client.close();
      await Promise.all([prometheus.stop(), ...stops.map((stop) => stop())]);
    }
  }));

const TESTS: Readonly<Record<string, (scene: Scene, t: TestContext) => Promise<void>>> = {
  async "no alert fires on a healthy cluster"({ prometheus }) {
    // Wait for more history than the rules' windows need, so that the rules have something to judge.
    await prometheus.finds("count(quorate_backups_total offset 12s) == 3");
    await prometheus.fires();
  },

  async "each query of the dashboard returns data"({ prometheus }) {
    const { panels, templating } = JSON.parse(readDeployment("dashboard.json")) as {
      readonly panels: readonly { readonly targets?: readonly { readonly expr: string }[] }[];
      readonly templating: { readonly list: readonly { readonly query: string }[] };
    };
    const [, metric = "", label = ""] = /^label_values\((\w+), (\w+)\)$/.exec(templating.list[1]!.query)!;
    const job = (await prometheus.query(metric))[0]!.metric[label]!;
    const queries = panels.flatMap(({ targets = [] }) => targets.map(({ expr }) => expr));
    assert.ok(queries.length > 20);
    for (const query of queries) {
      const filled = query.replaceAll("$job", job).replaceAll("$__rate_interval", "1m");
      const values = (await prometheus.query(filled)).map(({ value }) => Number(value[1]));
      assert.ok(values.length > 0 && values.every(Number.isFinite), `${query}: ${values.join()}`);
    }
  },

  async "backups stop"({ prometheus, backups }) {
    backups.areOn = false;
    await prometheus.fires("BackupOld");
    backups.areOn = true;
    await prometheus.fires();
  },

  async "a member is cut off, but still runs"({ cluster, prometheus }) {
    cluster.network.isolate("n3");
    await prometheus.fires("MemberDown n3", "MemberNotServing n3");
    cluster.network.repair("lost");
    await prometheus.fires();
  },

  async "one, two and three members die"({ cluster, prometheus }) {
    await cluster.process("n1").killed();
    await prometheus.fires("MemberDown n1");
    await cluster.process("n2").killed();
    await prometheus.fires("MemberDown n1", "MemberDown n2", "NoQuorum", "NoLeader", "BackupOld");
    await cluster.process("n3").killed();
    await prometheus.fires("ClusterDown");
    await cluster.start(...cluster.names);
    await prometheus.fires();
  },

  async "a certificate nears its end"({ cluster, prometheus }) {
    const issue = { names: ["n2"], until: new Date(Date.now() + 3_600_000) };
    await cluster.process("n2").killed();
    cluster.launch("n2", cluster.security!.shown("--peer-cert-file", "--peer-key-file", issue));
    await prometheus.fires("CertificateExpires n2");
    await cluster.process("n2").killed();
    await cluster.start("n2");
    await prometheus.fires();
  },

  async "the leader keeps changing"({ cluster, prometheus }) {
    const stop = repeat(1000, async () => operate(cluster, "members", "step-down", await cluster.leader()));
    try {
      await prometheus.fires("FrequentElections");
    } finally {
      await stop();
    }
    await prometheus.fires();
  },

  "a disk fills up, becomes slow, and hangs": breaksDisk,

  async "a removed member is not missed"({ cluster, prometheus }) {
    await until("n3 is removed", async () => (await operate(cluster, "members", "remove", "n3")).status === 0);
    await prometheus.finds('up{instance="n3"} offset 4s == 0 and on () max(quorate_group_voters) == 2');
    await prometheus.fires();
  },
};

/** Moves `n3` to a disk of its own and breaks that disk. Afterwards `n3` stays down, and the last test removes it. */
async function breaksDisk({ cluster, prometheus }: Scene, t: TestContext): Promise<void> {
  const dataDir = cluster.dataDir("n3");
  await cluster.process("n3").killed();
  const image = path.join(cluster.directory, "image");
  const disk = moveToDisk(dataDir, () => mountFreezable(image, dataDir, 2 ** 30));
  try {
    if (disk === undefined) return t.skip("this user may not mount a disk");
    await cluster.start("n3");
    await prometheus.fires();

    const filler = path.join(dataDir, "filler");
    execFileSync("fallocate", ["--length=500M", filler]);
    await prometheus.fires("DiskNearlyFull n3");
    fs.rmSync(filler);

    const stop = repeat(0, async () => {
      disk.freeze();
      await pause(900);
      disk.thaw();
      await pause(50);
    });
    try {
      await prometheus.fires("DiskSlow n3");
    } finally {
      await stop();
    }

    // A disk that hangs completes no sync at all, so the sync times cannot show it. It must not look like a
    // state that differs, either, although the member refuses clients in both cases.
    disk.freeze();
    await prometheus.fires("MemberNotServing n3");
    disk.thaw();
    await prometheus.fires();
  } finally {
    disk?.thaw();
    await cluster.process("n3").killed();
    disk?.unmount();
  }
}
