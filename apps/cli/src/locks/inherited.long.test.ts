/**
 * Tests that a command under a lock gets the same signals, terminal and open files as it would under `flock`. Needs
 * Linux.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { pause } from "@quorate/calls";
import { connect } from "@quorate/client";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { COMMAND } from "@quorate/testkit/node-process";
import { Program } from "@quorate/testkit/programs";

import { startNode } from "./locks.fixture.ts";

/** A script that prints the lock holder's process id, and exits once the file `end` exists. */
const WORK = `echo holder $PPID; while [ ! -e end ]; do sleep 0.05; done; echo finished`;
const STEP_MS = 60_000;

test("a command under a lock", { skip: process.platform !== "linux" && "needs Linux" }, async (t) => {
  const { node, urls } = await startNode(t);
  const shell = (t: TestContext, script: string) => {
    const directory = temporaryDirectory(t);
    const RUN = `${process.execPath} ${COMMAND} lock run job`;
    const env = { QUORATE_ENDPOINTS: urls.etcd, RUN, WORK, SHELL: "/bin/sh" };
    const program = new Program("sh", ["-c", `cd "$0"; ${script}`, directory], env);
    atEnd(t, () => program.kill());
    const end = (): void => fs.writeFileSync(path.join(directory, "end"), "");
    const holder = async () => Number((await program.prints(/holder (\d+)/, STEP_MS))[1]);
    return { program, end, holder };
  };

  await t.test("goes on under nohup after SIGHUP to its holder or its group", async (t) => {
    const { program, end, holder } = shell(t, `setsid -w nohup $RUN -- sh -c "$WORK"`);
    const pid = await holder();
    process.kill(pid, "SIGHUP");
    process.kill(-pid, "SIGHUP");
    await using q = connect(urls.etcd);
    assert.equal((await q.tryLock("job", () => {})).isAcquired, false);
    end();
    assert.deepEqual([await program.exited, program.lines.at(-1)], [0, "finished"]);
  });

  await t.test("ends after SIGHUP on a terminal", async (t) => {
    const { program, holder } = shell(t, `script -qec 'exec $RUN -- sh -c "$WORK"' /dev/null`);
    process.kill(await holder(), "SIGHUP");
    assert.equal(await program.exited, 143);
  });

  await t.test("reads from the terminal while its input is a pipe", async (t) => {
    const ask = `echo holder $PPID; read password < /dev/tty; read line; echo got $password $line`;
    const { program, holder } = shell(t, `WORK='${ask}' script -qec 'echo data | $RUN -- sh -c "$WORK"' /dev/null`);
    await holder();
    program.child.stdin!.write("secret\n");
    await program.prints(/got secret data/, STEP_MS);
    assert.equal(await program.exited, 0);
  });

  await t.test("keeps the lock after SIGTERM on a terminal until its children have ended", async (t) => {
    const child = `trap "echo stopping" TERM; echo holder $0; while [ ! -e end ]; do sleep 0.05; done`;
    const work = `sh -c "$CHILD" $PPID; true`;
    const { program, end, holder } = shell(
      t,
      `CHILD='${child}' WORK='${work}' script -qec 'exec $RUN -- sh -c "$WORK"' /dev/null`,
    );
    process.kill(await holder(), "SIGTERM");
    await program.prints(/stopping/, STEP_MS);
    await using q = connect(urls.etcd);
    assert.equal((await q.tryLock("job", () => {})).isAcquired, false);
    end();
    assert.equal(await program.exited, 143);
  });

  await t.test("has the files and pipes that the shell has opened for it", async (t) => {
    const copy = `'cat <&4 >&3; echo direct >&5'`;
    const { program } = shell(t, `echo piped | $RUN -- sh -c ${copy} 3>log 4<&0 5>&1 </dev/null; cat log`);
    assert.deepEqual([await program.exited, program.lines], [0, ["direct", "piped"]], program.stderr);
  });

  await t.test("outlasts an outage that is shorter than --ttl", async (t) => {
    const { program, end, holder } = shell(t, `$RUN --ttl 60 -- sh -c "$WORK"`);
    await holder();
    node.child.kill("SIGSTOP");
    // Pause the node for 10 s. With the default TTL, the holder would lose the lock after 9 s.
    await pause(10_000);
    node.child.kill("SIGCONT");
    end();
    assert.deepEqual([await program.exited, program.lines.at(-1)], [0, "finished"]);
  });
});
