/**
 * Runs the tests of Kubernetes' storage layer (`k8s.io/apiserver/pkg/storage/etcd3`) with `quorate etcd` as their etcd.
 * `tools/peers.sh kubernetes-tests` compiles them from Debian's package. Each test starts a member of its own.
 *
 *     npm run test:kubernetes [-- PATTERN]
 */

import { spawnSync } from "node:child_process";

import { COMMAND } from "@quorate/testkit/node-process";
import { peerFile } from "@quorate/testkit/peers/installed";

const program = peerFile("kubernetes-tests", "storage-tests");
const pattern = process.argv[2] ?? ".";
const env = { ...process.env, ETCD_COMMAND: JSON.stringify([process.execPath, COMMAND, "etcd"]) };

// Go's test runner succeeds if no test matches, so check the pattern first.
const listed = spawnSync(program, [`-test.list=${pattern.split("/")[0]}`], { encoding: "utf8" });
if (!/^Test/m.test(listed.stdout)) throw new Error(`no test matches ${pattern}`);

const flags = ["-test.v", `-test.run=${pattern}`, "-test.timeout=30m"];
process.exitCode = spawnSync(program, flags, { env, stdio: "inherit" }).status ?? 1;
