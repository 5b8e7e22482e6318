/** Debian's python3-etcd3gw, OpenStack's client for the JSON gateway, unmodified. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

import { withCluster } from "@quorate/testkit/cluster";
import { Program } from "@quorate/testkit/programs";

import { works } from "./checks.ts";

const PYTHON = "/usr/bin/python3";
const SESSION = fileURLToPath(new URL("../../python/etcd3gw_session.py", import.meta.url));

test("leases, locks and watches of etcd3gw survive a killed leader", () =>
  withCluster({}, async (cluster) => {
    const leader = await cluster.leader();
    const [other] = cluster.others(leader);
    const session = new Program(PYTHON, [SESSION, ...cluster.etcd(other!).split(":")]);
    try {
      await session.prints(/^ready$/m);
      await cluster.process(leader).killed();
      await works(cluster, other!);
      session.write("\n");
      assert.equal(await session.ended(), 0, session.stderr);
      assert.match(session.stdout, /^done$/m);
    } finally {
      session.kill();
    }
  }));
