import assert from "node:assert/strict";
import { hostname } from "node:os";
import { test } from "node:test";

import { connect } from "@quorate/client";
import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { withCluster } from "@quorate/testkit/cluster";

import { ask, run } from "../harness.fixture.ts";

test("every command takes any port of a node, and says what it finds there", (t) =>
  withCluster({ names: ["n1"], services: "etcd,zookeeper" }, async (cluster) => {
    const { host } = cluster;
    const at = (offset: number): string => `${host}:${cluster.base("n1") + offset}`;
    for (const offset of [0, 1, 2, 3]) {
      for (const command of ["status", "members", "kv put a b", "lock ls"]) {
        const { status, stderr } = await ask(...command.split(" "), "--endpoints", at(offset));
        assert.deepEqual([command, offset, status, stderr], [command, offset, 0, ""]);
      }
    }

    const status = await run(["status"], { env: { QUORATE_ENDPOINTS: at(2) } });
    assert.match(status.stdout, /etcd works/);

    const pattern = await ask("kv", "get", "a*", "--endpoints", at(2));
    assert.match(pattern.stderr, /no key is named a\*.* --prefix/);

    for (const url of [at(2), `zookeeper://${at(3)}`]) {
      await using q = connect(url);
      const { stdout } = await q.lock("job", () => ask("lock", "ls", "--endpoints", url));
      assert.ok(stdout.includes(`"${hostname()} pid ${process.pid}"`), stdout);
    }

    const flags = ["--data-dir", temporaryDirectory(t), "--host", host];
    const second = await run(["serve", "--name", "n1", ...flags]);
    assert.match(second.stderr, /the port is in use: .* --port-base\n$/);
  }));
