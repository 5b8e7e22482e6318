import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { NEEDS_SHELL } from "@quorate/testkit/platform";
import { until } from "@quorate/testkit/wait";

import { Job } from "./job.ts";

/** A script that exits shortly after SIGTERM, or when its state file is removed. */
const WORK = `trap 'sleep 0.1; echo ended > "$0"; exit' TERM; : > "$0"; while [ -e "$0" ]; do sleep 0.05; done 2> /dev/null`;
const LINUX = { skip: process.platform !== "linux" && "needs setsid and timeout" };

/** Starts `script` with the `WORK` script as its arguments, and waits until `WORK` is running. */
async function start(t: TestContext, script: string, leaveBackground = false) {
  const file = path.join(temporaryDirectory(t), "state");
  const job = new Job({
    env: {},
    inherited: { descriptors: [], ignoresHangup: false },
    killMs: 5000,
    leaveBackground,
    report: () => {},
  });
  const ended = job.run(["sh", "-c", script, "sh", "sh", "-c", WORK, file]);
  await until(() => fs.existsSync(file));
  return { job, state: ended.then(() => fs.readFileSync(file, "utf8")) };
}

for (const script of ['timeout 100 "$@"; true', 'setsid "$@" &', 'env -i setsid "$@" &']) {
  test(`a job is stopped with all its processes, and ends after them: ${script}`, LINUX, async (t) => {
    const { job, state } = await start(t, script);
    job.stop("SIGTERM");
    assert.equal(await state, "ended\n");
  });
}

test(
  "ps finds the processes on a system without /proc",
  { skip: NEEDS_SHELL.skip || (!fs.existsSync("/bin/ps") && "needs ps") },
  async (t) => {
    const { existsSync } = fs;
    t.mock.method(fs, "existsSync", (file: string) => !file.startsWith("/proc") && existsSync(file));
    const { job, state } = await start(t, '"$@" &');
    job.stop("SIGTERM");
    assert.equal(await state, "ended\n");
  },
);

test("a job can leave processes in the background", NEEDS_SHELL, async (t) => {
  assert.equal(await (await start(t, '"$@" &', true)).state, "");
});
