/** A real etcd with one member, for comparisons. */

import fs from "node:fs";
import os from "node:os";
import path from "node:path";

import { ownAddress } from "../addresses.ts";
import { Conversation, run } from "../programs.ts";
import { until } from "../wait.ts";

/**
 * Runs `body` with the endpoint of a new etcd.
 * @param more - Further flags with their values.
 * @param snapshot - A file with the data with which it begins.
 */
export async function withRealEtcd(
  body: (endpoint: string) => Promise<void>,
  more: readonly string[] = [],
  snapshot?: string,
): Promise<void> {
  const host = ownAddress();
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-etcd-"));
  const endpoint = `${host}:2379`;
  const [client, peer] = [`http://${endpoint}`, `http://${host}:2380`];
  const flags = {
    "--name": "n1",
    "--data-dir": directory,
    "--listen-client-urls": client,
    "--advertise-client-urls": client,
    "--listen-peer-urls": peer,
    "--initial-advertise-peer-urls": peer,
    "--initial-cluster": `n1=${peer}`,
  };
  if (snapshot !== undefined) {
    fs.rmdirSync(directory);
    const own = [
      "--name",
      "--data-dir",
      "--initial-advertise-peer-urls",
      "--initial-cluster",
    ] as const;
    const settings = own.flatMap((flag) => [flag, flags[flag]]);
    const { status, stderr } = await run("etcdctl", ["snapshot", "restore", snapshot, ...settings]);
    if (status !== 0) throw new Error(`etcdctl snapshot restore: ${stderr}`);
  }
  const etcd = new Conversation("etcd", [...Object.entries(flags).flat(), ...more]);
  try {
    await until("etcd serves", async () => {
      // Unlike that of etcdctl, this check needs no user.
      return (await fetch(`http://${endpoint}/health`)).ok;
    });
    await body(endpoint);
  } finally {
    etcd.kill();
    await etcd.ended();
    fs.rmSync(directory, { recursive: true, force: true });
  }
}
