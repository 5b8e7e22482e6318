/** Tests, in real processes, that nothing of a closed client is left. */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { promisify } from "node:util";

import { startNode, startZooKeeperNode } from "./suites/servers.fixture.ts";

test(
  "a process whose leader hangs exits after close has timed out, and its lock expires",
  { concurrency: true },
  async (t) => {
    const servers = Object.entries({ etcd: startNode, ZooKeeper: startZooKeeperNode });
    const cases = servers.map(([server, start]) =>
      t.test(server, async (t) => {
        const { address, client } = await start(t);
        const program = `
        import { connect } from ${JSON.stringify(new URL("index.js", import.meta.url))};
        const q = connect(${JSON.stringify(address)});
        await Promise.all([q.live("limits/"), q.register("web", "a:80")]);
        await new Promise((elected) => q.lead("job", () => new Promise(() => elected())));
        await q.close({ timeoutMs: 50 });`;
        const { stderr } = await promisify(execFile)(process.execPath, ["--input-type=module", "-e", program]);
        assert.match(stderr, /close has stopped waiting for running work/);
        const q = client();
        assert.deepEqual(await q.tryLock("job", () => {}), { isAcquired: false });
        assert.deepEqual((await q.discover("web")).addresses, []);
        await q.lock("job", () => {});
      }),
    );
    await Promise.all(cases);
  },
);
