import assert from "node:assert/strict";
import { test } from "node:test";

import { connect } from "@quorate/client";
import { atEnd } from "@quorate/testkit/cleanup";
import { NEEDS_SIGNALS } from "@quorate/testkit/platform";

import { ask, Running } from "../harness.fixture.ts";
import { startNode } from "./locks.fixture.ts";

/** Prints its process id and its sequencer, and ignores SIGTERM. */
const STUBBORN = `trap "echo stopping" TERM; echo $$ $QUORATE_SEQUENCER; while :; do sleep 0.1; done`;

test("commands under a lock", NEEDS_SIGNALS, async (t) => {
  const { urls } = await startNode(t);
  for (const [service, url] of Object.entries(urls)) {
    await t.test(`${service}: the command and the client exclude each other, also after a break`, async (t) => {
      const at = ["--endpoints", url];
      const tryLock = () => ask("lock", "run", "job", "--try", ...at, "true");
      await using q = service === "chubby" ? undefined : connect(url);
      if (q !== undefined) assert.equal((await q.lock("job", tryLock)).status, 75);

      const holder = new Running(t, ["lock", "run", "job", "--", "sh", "-c", STUBBORN], { QUORATE_ENDPOINTS: url });
      const [pid, sequencer = ""] = (await holder.line(() => true)).split(" ");
      try {
        const isBusy = async () =>
          assert.ok(q ? !(await q.tryLock("job", () => {})).isAcquired : (await tryLock()).status === 75);
        await isBusy();
        const { stdout } = await ask("lock", "ls", ...at);
        assert.match(stdout, /job +exclusive/);
        assert.equal(stdout.includes(` ${holder.child.pid}"`), service !== "chubby", stdout);
        assert.equal((await ask("lock", "check", sequencer, ...at)).status, 0);
        assert.equal((await ask("lock", "break", "job", ...at)).status, 0);
        await holder.line((line) => line === "stopping");
        // Pause the holder, so that it cannot kill its command.
        holder.child.kill("SIGSTOP");
        await isBusy();
      } finally {
        process.kill(Number(pid), "SIGKILL");
        holder.child.kill("SIGCONT");
      }
      assert.equal(await holder.exited, 76);
      assert.equal((await ask("lock", "check", sequencer, ...at)).status, 1);
    });
  }

  const run = ["lock", "run", "other", "--endpoints", urls.etcd];
  await t.test("the exit status shows whether the command has run", async () => {
    assert.equal((await ask(...run, "--", "sh", "-c", "kill -9 $$")).status, 137);
    assert.equal((await ask(...run, "/no/such/program")).status, 69);
    await using q = connect(urls.etcd);
    assert.equal((await q.lock("other", () => ask(...run, "--wait", "1", "true"))).status, 75);
  });

  await t.test("SIGUSR1 reaches the command", async (t) => {
    const holder = new Running(t, [...run, "--", "sh", "-c", `trap "exit 3" USR1; ${STUBBORN}`]);
    await holder.line(() => true);
    holder.child.kill("SIGUSR1");
    assert.deepEqual([await holder.exited, holder.stderr], [3, ""]);
  });

  await t.test("a candidate that is stopped between Chubby's grant and its command does not start it", async (t) => {
    const file = ["/primary", "--endpoints", urls.chubby];
    await ask("file", "set", ...file, "nobody");
    // After it gets the lock, a candidate writes its name into the file, and only then starts its command. Chubby
    // delays a write until all clients have dropped the file from their caches. So pausing a client that has cached the
    // file keeps the candidate between those two steps.
    const watch = new Running(t, ["file", "watch", ...file]);
    await watch.line((line) => line === "nobody");
    watch.pause();
    atEnd(t, () => watch.resume());
    const candidate = new Running(t, ["elect", ...file, "--", "echo", "leads"]);
    await candidate.until("it has the lock", async () => (await ask("elect", ...file)).status === 0);
    assert.deepEqual([await candidate.terminate(), candidate.stdout], [75, ""]);
  });
});
