/** Members that get a twentieth of a core each are slow, but keep a leader (log-L12). */

import fs from "node:fs";
import path from "node:path";

import { testOnEngines, withCluster } from "@quorate/testkit/cluster";
import { until } from "@quorate/testkit/wait";

import { post } from "./requests.ts";

/**
 * A member runs for 50 ms and then stands still for the rest of the second, which is longer than an election timeout.
 */
const [QUOTA_US, PERIOD_US] = [50_000, 1_000_000];
const WRITES = 30;
const DEADLINE_MS = 240_000;

/** Creates a control group with the quota, and returns its directory. Returns undefined if that is not allowed. */
function createLimit(name: string): string | undefined {
  const isV2 = fs.existsSync("/sys/fs/cgroup/cgroup.controllers");
  const directory = path.join("/sys/fs/cgroup", isV2 ? "" : "cpu", `quorate-${process.pid}-${name}`);
  const files = isV2
    ? { "cpu.max": `${QUOTA_US} ${PERIOD_US}` }
    : { "cpu.cfs_period_us": `${PERIOD_US}`, "cpu.cfs_quota_us": `${QUOTA_US}` };
  try {
    fs.mkdirSync(directory);
    for (const [file, text] of Object.entries(files)) fs.writeFileSync(path.join(directory, file), text);
    return directory;
  } catch {
    if (fs.existsSync(directory)) fs.rmdirSync(directory);
    return undefined;
  }
}

testOnEngines("four starved members replace their leader, and go on writing", (engine, t) =>
  withCluster({ engine, names: ["n1", "n2", "n3", "n4"], services: "etcd" }, async (cluster) => {
    const leader = await cluster.leader();
    for (const name of cluster.names) {
      const limit = createLimit(name);
      if (limit === undefined) return t.skip("this user may not create control groups");
      t.after(() => fs.rmdirSync(limit));
      fs.writeFileSync(path.join(limit, "cgroup.procs"), `${cluster.process(name).pid}`);
    }
    // Each of the other three is needed for a quorum now.
    await cluster.kill(leader);
    const write = (name: (typeof cluster.names)[number]): Promise<unknown> => {
      let inARow = 0;
      const attempt = async (): Promise<boolean> => {
        const before = inARow;
        inARow = 0;
        await post(`${cluster.etcd(name)}/v3/kv/put`, { key: btoa(name) });
        return (inARow = before + 1) === WRITES;
      };
      return until(`${WRITES} writes in a row succeed at ${name}`, attempt, DEADLINE_MS);
    };
    await Promise.all(cluster.others(leader).map(write));
  }),
);
