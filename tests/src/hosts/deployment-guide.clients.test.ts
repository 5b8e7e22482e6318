/** Runs `follow-guide.ts` in namespaces of its own, which the kernel removes together with all of its processes. */

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";
import { fileURLToPath } from "node:url";

import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { inOwnNamespaces } from "@quorate/testkit/hosts";
import { installPeer } from "@quorate/testkit/peers/installed";
import { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";

const FOLLOW_MS = 900_000;
const FOLLOWER = fileURLToPath(new URL("follow-guide.js", import.meta.url));
const command = inOwnNamespaces(["--pid", "--kill-child", "--mount-proc", process.execPath]);

test(
  "a user gets a secure cluster by following docs/operating/deployment.md",
  { skip: command === undefined && "only root on Linux can make the network namespaces" },
  async (t) => {
    installPeer("debian-host");
    const [program = "", ...args] = command ?? [];
    const follower = new Program(program, [...args, FOLLOWER, temporaryDirectory(t), temporaryCgroup(t)]);
    atEnd(t, () => follower.killed());
    const ran = await follower.complete("", FOLLOW_MS);
    assert.equal(ran.status, 0, ran.stdout + ran.stderr);
  },
);

/**
 * Creates a cgroup (version 2) below this process's own, and returns its directory. It is removed when the test ends.
 */
function temporaryCgroup(t: TestContext): string {
  const mount = execFileSync("findmnt", ["-nf", "-t", "cgroup2", "-o", "TARGET"], { encoding: "utf8" }).trim();
  const [, own = ""] = /^0::(.*)$/m.exec(fs.readFileSync("/proc/self/cgroup", "utf8")) ?? [];
  const cgroup = fs.mkdtempSync(path.join(mount, own, "quorate-"));
  // The kernel refuses to remove a cgroup until its last process has exited, so the removal is retried.
  const remove = (): boolean => spawnSync("find", [cgroup, "-type", "d", "-delete"]).status === 0;
  atEnd(t, () => until(`${cgroup} is removed`, remove));
  return cgroup;
}
