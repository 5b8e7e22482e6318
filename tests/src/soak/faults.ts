/** Faults of processes, links and clocks, and requests that are heavy enough to act as faults. */

import assert from "node:assert/strict";
import { randomInt } from "node:crypto";
import { setTimeout as pause } from "node:timers/promises";

import * as Y from "yjs";

import { NAMES } from "@quorate/testkit/cluster";
import { COMMAND } from "@quorate/testkit/node-process";
import { Program } from "@quorate/testkit/programs";
import { connect } from "quorate";
import { operate } from "./documents.ts";
import { type Fault, operatorVariables, PATIENCE_MS, patiently, TXN_OPS } from "./workload.ts";

const HOUR_MS = 3_600_000;

export const PROCESS_FAULTS: Readonly<Record<string, Fault>> = {
  async kill({ cluster, victim, scale }) {
    await cluster.kill(victim);
    await pause(8000 * scale);
    cluster.launch(victim);
  },

  async "kill-all"({ cluster }) {
    await cluster.killAll();
    for (const name of NAMES) cluster.launch(name);
  },

  async "planned-stop"({ cluster, victim }) {
    cluster.process(victim).signal("SIGTERM");
    assert.equal(await cluster.process(victim).ended(PATIENCE_MS), 0, `exit status of ${victim}`);
    cluster.launch(victim);
  },

  async partition({ cluster, victim, scale }) {
    const network = cluster.hosts ?? cluster.network;
    network.isolate(victim);
    await pause(8000 * scale);
    network.repair(randomInt(2) === 0 ? "late" : "lost");
  },

  async "slow-links"({ cluster, name, victim, scale, note }) {
    const network = cluster.hosts ?? cluster.network;
    network.throttle({ bitsPerSecond: 10e6, delayMs: 150 });
    await using q = connect(cluster.etcd(victim));
    for (let put = 0; put < 4; put++) {
      const value = new Uint8Array(1e6 * scale);
      await q.put(`${name}/large`, value).catch(() => note("large put failed"));
    }
    await pause(8000 * scale);
    network.throttle({});
  },

  async "wrong-clock"({ cluster, victim, scale }) {
    cluster.setClock(victim, randomInt(3) === 0 ? -HOUR_MS : HOUR_MS);
    await pause(12_000 * scale);
    cluster.setClock(victim, 0);
  },

  async "frozen-disk"({ disk, scale, note }) {
    if (disk === undefined) return note("frozen-disk skipped: this user may not mount a disk");
    disk.freeze();
    await pause(20_000 * scale);
    disk.thaw();
  },

  async "large-document"({ cluster, name: round, scale, note }) {
    const name = `${round}-large`;
    const command = [COMMAND, "documents", "import", name, ...cluster.endpointsFor("documents")];
    const program = new Program(process.execPath, command, operatorVariables());
    program.child.stdin!.end(await rowsOfNumbers(45_000 * scale));
    if ((await program.ended(PATIENCE_MS)) !== 0) note(`import failed: ${program.stderr.trim()}`);
    await operate(cluster, "/documents/delete", { name }).catch(() => note("deletion failed"));
  },

  async "large-deletion"({ cluster, victim, scale }) {
    const call = async (method: string, body: object): Promise<void> => {
      const request = { method: "POST", body: JSON.stringify(body) };
      const response = await fetch(`http://${cluster.etcd(victim)}/v3/kv/${method}`, request);
      const text = await response.text();
      if (!response.ok) throw new Error(text);
    };
    for (let first = 0; first < 200_000 * scale; first += TXN_OPS) {
      const success = Array.from({ length: TXN_OPS }, (_, at) => {
        return { requestPut: { key: btoa(`many/${first + at}`) } };
      });
      await patiently("etcd takes many keys", () => call("txn", { success }));
    }
    const range = { key: btoa("many/"), range_end: btoa("many0") };
    await patiently("etcd deletes them", () => call("deleterange", range));
  },
};

/**
 * Builds a Yjs update with `count` maps of ten numbers. It works in steps, so that it does not block the clients in the
 * same process.
 */
async function rowsOfNumbers(count: number): Promise<Uint8Array> {
  const doc = new Y.Doc();
  const fields = Array.from({ length: 10 }, (_, at) => [`field${at}`, at] as const);
  for (let row = 0; row < count; row += 500) {
    doc.getArray("rows").push(Array.from({ length: 500 }, () => new Y.Map(fields)));
    await pause(0);
  }
  return Y.encodeStateAsUpdate(doc);
}
