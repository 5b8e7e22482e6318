/** Checks that a node can start again once the fault that stopped it has passed, and that `quorate up` restarts it. */

import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { test } from "node:test";

import { COMMAND } from "@quorate/testkit/node-process";
import { Program } from "@quorate/testkit/programs";

import { connect, outcomeOf } from "../etcd/client.ts";
import { mountSmall } from "./disk.ts";

interface ReadyNode {
  readonly name: string;
  readonly etcd: string;
}

test("a node that stopped because of a full disk serves again when there is free space", async (t) => {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-restart-"));
  const disk = mountSmall(path.join(directory, "n2"), 12 << 20);
  if (disk === undefined) return t.skip("this user may not mount a small disk");
  const flags = ["--data-dir", directory, "--port-base", "0", "--services", "etcd"];
  const up = new Program(process.execPath, [COMMAND, "up", "--json", ...flags]);
  try {
    const [ready] = await up.prints(/^.*"ready".*$/m);
    const { nodes } = JSON.parse(ready) as { readonly nodes: readonly ReadyNode[] };
    const client = connect(nodes.find(({ name }) => name === "n3")!.etcd);
    const value = "x".repeat(40_000);
    let written = 0;
    while (!up.stdout.includes('"exited"')) {
      // The write may fail with an unknown outcome, because the stopped node may have been the leader.
      await client
        .put(`key/${written++}`)
        .value(value)
        .catch((error: unknown) => assert.equal(outcomeOf(error), "unknown", String(error)));
    }
    client.close();
    const [exited] = await up.prints(/^.*"exited".*$/m);
    const event = JSON.parse(exited) as Readonly<Record<string, unknown>>;
    assert.deepEqual([event["name"], event["status"]], ["n2", 75]);
    assert.match(String(event["reason"]), /no space left/);
    assert.ok(Number(event["restartInMs"]) > 0);
    disk.grow(512 << 20);
    await up.prints(/"restarted","name":"n2"/);
  } finally {
    await up.interrupt();
    disk.unmount();
    fs.rmSync(directory, { recursive: true, force: true });
  }
});

test("a recovery that does not fit on the disk frees the space that it has used", async (t) => {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-restart-"));
  // The disk has room for the log's first segment, which takes 4 MiB, but little else.
  const disk = mountSmall(directory, 6 << 20);
  if (disk === undefined) return t.skip("this user may not mount a small disk");
  const start = (...args: readonly string[]): Program => {
    return new Program(process.execPath, [COMMAND, ...args, "--data-dir", directory]);
  };
  const node = start("serve", "--name=n1", "--port-base=0", "--services=etcd");
  try {
    await node.prints(/ serves /);
    await node.interrupt();
    const recovery = start("recover", "--as=n1");
    assert.equal(await recovery.ended(), 1);
    assert.match(recovery.stderr, /no space left/);
    assert.ok(!fs.existsSync(path.join(directory, "recovering")));
  } finally {
    node.kill();
    disk.unmount();
    fs.rmSync(directory, { recursive: true, force: true });
  }
});
