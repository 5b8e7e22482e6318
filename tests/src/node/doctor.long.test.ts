import assert from "node:assert/strict";
import { test } from "node:test";

import { withCluster } from "@quorate/testkit/cluster";
import { quorate } from "@quorate/testkit/node-process";
import { until } from "@quorate/testkit/wait";

const DAY_MS = 86_400_000;

test("doctor reports a certificate near its end, a wrong clock, a slow link and a setting that differs", () =>
  withCluster({ services: "etcd", tls: true, proxied: true }, async (cluster) => {
    const security = cluster.security!;
    const life = { from: new Date(Date.now() - 90 * DAY_MS), until: new Date(Date.now() + DAY_MS / 2) };
    const old = security.shown("--peer-cert-file", "--peer-key-file", { names: ["n3"], ...life });
    await cluster.kill("n3");
    cluster.setClock("n3", -600_000);
    cluster.network.throttle({ delayMs: 60 });
    cluster.launch("n3", { ...old, "--max-txn-ops": "7" });
    await cluster.serving("n3");
    await until(async () => {
      const ran = await quorate("doctor", ...cluster.endpointsFor("doctor"), ...security.flags);
      assert.match(ran.stdout, /^ok +versions/m);
      assert.match(ran.stdout, /^WARN +settings +--max-txn-ops is 128 on n1, but 7 on n3\n +remedy: /m);
      assert.match(ran.stdout, /^WARN +clocks +the clock of n3 is .* behind/m);
      assert.match(ran.stdout, /^WARN +round trips +a round trip from n3 to n\d takes/m);
      assert.match(ran.stdout, /^WARN +certificates +.*"CN=n3", which n3 uses for peers, expires in 12 h/m);
      return ran.status === 1;
    });
    assert.match(cluster.log("n3"), /a certificate for peers expires on/);
    assert.doesNotMatch(cluster.log("n1"), /a certificate for/);
  }));
