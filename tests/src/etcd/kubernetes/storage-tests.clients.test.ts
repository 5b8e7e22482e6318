/**
 * Runs the tests of Kubernetes' storage layer (`k8s.io/apiserver/pkg/storage/etcd3`) with `quorate etcd` as their etcd.
 * `tools/peers.sh kubernetes-tests` compiles them from Debian's package. Each test starts a member of its own.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { COMMAND } from "@quorate/testkit/node-process";
import { installPeer, peerFile } from "@quorate/testkit/peers/installed";
import { Program, run } from "@quorate/testkit/programs";

const TIMEOUT_MS = 600_000;

installPeer("kubernetes-tests");
const program = peerFile("kubernetes-tests", "storage-tests");
const env = { ETCD_COMMAND: JSON.stringify([process.execPath, COMMAND, "etcd"]) };

const listed = await run(program, ["-test.list=."]);
for (const name of listed.stdout.split("\n").filter((line) => line.startsWith("Test"))) {
  test(name, async () => {
    const running = new Program(program, ["-test.v", `-test.run=^${name}$`], env);
    const { status, stdout, stderr } = await running.complete("", TIMEOUT_MS);
    assert.equal(status, 0, stdout + stderr);
  });
}
