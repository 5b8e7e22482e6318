/** Runs `follow-guide.ts` in namespaces of its own, which the kernel removes together with all of its processes. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { inOwnNamespaces } from "@quorate/testkit/hosts";
import { run } from "@quorate/testkit/programs";

const FOLLOW_MS = 600_000;
const FOLLOWER = fileURLToPath(new URL("follow-guide.js", import.meta.url));
const command = inOwnNamespaces(["--pid", "--kill-child", "--mount-proc", process.execPath]);

test(
  "a user without root gets a secure cluster by following docs/operating/deployment.md",
  { skip: command === undefined && "only root on Linux can make the network namespaces" },
  async (t) => {
    const [program = "", ...args] = command ?? [];
    const ran = await run(program, [...args, FOLLOWER, temporaryDirectory(t)], "", FOLLOW_MS);
    assert.equal(ran.status, 0, ran.stdout + ran.stderr);
  },
);
