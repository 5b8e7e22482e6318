import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import { hostname } from "node:os";
import { test } from "node:test";

import { connect } from "@quorate/client";
import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { withCluster } from "@quorate/testkit/cluster";

import { ask, run } from "../harness.fixture.ts";
import { withPort } from "./either-port.ts";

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

    // A command must not ignore the variable and turn to the default cluster, whatever protocol the variable names.
    for (const url of [at(2), `zookeeper://${at(3)}`]) {
      const status = await run(["status"], { env: { QUORATE_ENDPOINTS: url } });
      assert.match(status.stdout, /etcd works/, url);
    }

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

test("no port is guessed behind a tunnel, where the next port may lead to another cluster", (t) =>
  withCluster({ names: ["n1"], services: "etcd" }, async (cluster) => {
    const { host } = cluster;
    const port = cluster.base("n1");
    const own = JSON.stringify(await cluster.status("n1"));
    await cluster.killAll();
    let report = own;
    const tunnel = http.createServer((_request, response) => response.end(report));
    await once(tunnel.listen(port, host), "listening");
    t.after(() => tunnel.close());

    const etcd = `${host}:${port + 2}`;
    assert.equal(await withPort("http", etcd, {}), `${host}:${port}`);
    report = own.replaceAll(host, "192.0.2.1");
    assert.equal(await withPort("http", etcd, {}), etcd);
  }));
