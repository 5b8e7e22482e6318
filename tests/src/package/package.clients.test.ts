/** The package with the tools of others: their test runners, and etcdctl. Needs npm's registry. */

import assert from "node:assert/strict";
import { after, before, test } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { COMMAND_MS, exampleOf, InstalledPackage } from "./installed-package.ts";

const installed = new InstalledPackage();
before(() => installed.install());
after(() => installed.remove());

for (const { runner, packages, file, header, command } of [
  {
    runner: "vitest",
    packages: "vitest@4",
    file: "cluster.test.mjs",
    header: `import { expect, test } from "vitest";
      import { connect } from "quorate";
      import { Cluster } from "quorate/testing";`,
    command: "npx vitest run --testTimeout=50000",
  },
  {
    runner: "jest",
    packages: "jest@30",
    file: "cluster.test.js",
    header: `const { connect } = require("quorate");
      const { Cluster } = require("quorate/testing");
      jest.setTimeout(50_000);`,
    command: "npx jest",
  },
  {
    runner: "jest in TypeScript, with the compiler's defaults",
    packages: "jest@30 ts-jest@29 typescript@5",
    file: "cluster.test.ts",
    header: `import { expect, jest, test } from "@jest/globals";
      import { connect } from "quorate";
      import { Cluster } from "quorate/testing";
      jest.setTimeout(50_000);`,
    command: "npx jest --preset ts-jest",
  },
]) {
  test(`a cluster runs in a test of ${runner}`, async () => {
    await installed.npm("install", packages);
    installed.write(
      file,
      `${header}
      test("a key survives the leader", async () => {
        const cluster = await Cluster.start();
        const q = connect(cluster.endpoints);
        await q.put("a", "1");
        await cluster.crash(await cluster.leader());
        expect(await q.get("a")).toBe("1");
        await expect(q.lock("l", (lock) => lock.put("a", "2"))).resolves.toBeGreaterThan(0);
        await q.close();
        await cluster.stop();
      });`,
    );
    const { status, stdout, stderr } = await installed.shell(`${command} ${file}`);
    assert.equal(status, 0, stdout + stderr);
  });
}

test("a node replaces an etcd", async (t) => {
  const host = ownAddress();
  const [serve = "", ...etcdctl] = exampleOf("Replace an etcd", "docs/start/package.md")
    .trim()
    .split("\n");
  const node = installed.start(`env QUORATE_HOST=${host} ${serve.replace("npx ", "")}`);
  t.after(() => node.kill());
  await node.prints(/n1 serves/, COMMAND_MS);
  const commands = etcdctl.join("\n");
  const { stdout, stderr } = await installed.shell(
    `export ETCDCTL_API=3 ETCDCTL_ENDPOINTS=${host}:2379\n${commands}`,
  );
  assert.equal(stdout, "OK\ngreeting\nhello\n", stderr);
  // Passwords are hashed in a thread, which needs a file of its own.
  const added = await installed.shell(
    `ETCDCTL_API=3 etcdctl --endpoints ${host}:2379 user add ada:secret`,
  );
  assert.equal(added.stdout, "User ada created\n", added.stderr);
  await node.interrupt();
});
