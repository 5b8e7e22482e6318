/**
 * Runs the examples of the task pages from the packed package, each against an empty key space. The blocks that name
 * their file are whole programs, which `whole-programs.long.test.ts` runs.
 *
 * A block that does not create its own client, cluster or mesh continues its page's first example, so it is given the
 * `q` or `mesh` of that example. If a `text` block follows, the program must print that text, and it is then killed,
 * because many examples run forever. A closing "…" in that text stands for output that varies. Any other program must
 * end with status 0.
 */

import assert from "node:assert/strict";
import { after, before, test } from "node:test";

import { until } from "@quorate/testkit/wait";
import { Cluster } from "quorate/testing";

import { blocksOf } from "./documented-code.ts";
import { COMMAND_MS, InstalledPackage } from "./installed-package.ts";

const MESH_PAGES = ["docs/guides/presence.md", "docs/guides/publish-subscribe.md", "docs/guides/rate-limiting.md"];
const CLIENT_PAGES = [
  "libraries/client/README.md",
  "docs/guides/cron-job.md",
  "docs/guides/distributed-lock.md",
  "docs/guides/divide-work.md",
  "docs/guides/feature-flags.md",
  "docs/guides/key-value-store.md",
  "docs/guides/leader-election.md",
  "docs/guides/semaphore.md",
  "docs/guides/service-discovery.md",
  "docs/guides/testing-failover.md",
];
/**
 * The examples below these headings of the client's page connect to servers that the reader has, so they are only
 * compiled.
 */
const NEED_OTHER_SERVERS = new Set([
  "Connect",
  "Logging",
  "ZooKeeper",
  "Turn on authentication without downtime",
  "When the server is restored or emptied",
]);

const installed = new InstalledPackage();
before(() => installed.install());
after(() => installed.remove());

/** How a page's examples get the object that they use, and how a program lets go of it. */
const CLIENT = { open: 'import { connect } from "quorate"; const q = connect();', close: "await q.close();" };
const MESH = {
  open: 'import { Mesh } from "quorate/mesh"; const mesh = await Mesh.join({ name: "web", listen: "127.0.0.1:0" });',
  close: "await mesh.close();",
};

function programOf(page: string, code: string, hasOutput: boolean): string {
  // Without its seeds, an example cannot join a mesh that happens to run on this machine.
  if (/connect\(\)|Cluster\.start\(|Mesh\.join\b/.test(code)) return code.replace(/\["127\.0\.0\.1[^\]]*\]/, "[]");
  const { open, close } = MESH_PAGES.includes(page) ? MESH : CLIENT;
  // An example with output may print it in the background, so it keeps running until it is killed.
  return `${open}\n${code}${hasOutput ? "setInterval(() => {}, 1000);" : close}`;
}

for (const page of [...CLIENT_PAGES, ...MESH_PAGES]) {
  const examples = blocksOf(page).filter(({ language, file, heading }) => {
    return language === "ts" && file === undefined && !NEED_OTHER_SERVERS.has(heading);
  });
  assert.ok(examples.length > 0, `${page} has examples`);
  for (const [index, { code, output }] of examples.entries()) {
    test(`example ${index + 1} of ${page} runs`, async (t) => {
      const cluster = await Cluster.start({ nodes: 1 });
      t.after(() => cluster.close());
      installed.write("example.ts", programOf(page, code, output !== undefined));
      const endpoints = cluster.endpoints.join(",");
      const program = installed.start(`env MESH_PORT=0 QUORATE_ENDPOINTS=${endpoints} node example.ts`);
      t.after(() => program.killed());
      if (output === undefined) {
        assert.equal(await program.ended(COMMAND_MS), 0, program.stdout + program.stderr);
        return;
      }
      const expected = output.replace(/…$/, "");
      const hasAnswered = (): boolean => program.stdout.includes(expected) || program.stderr !== "";
      await until(`it prints "${output}"`, hasAnswered, COMMAND_MS);
      assert.equal(program.stderr, "");
    });
  }
}

test("the packed client runs a cron job in the simulator", async (t) => {
  installed.write(
    "cron.mjs",
    `import { simulate } from "quorate/testing";
    let ranAt;
    await simulate({ seeds: 1, faults: [] }, async ({ cluster }) => {
      const q = cluster.connect();
      await q.every("report", { cron: "1 1 * * *", timeZone: "Europe/Berlin" }, ({ due }) => {
        ranAt = due;
        void q.close();
      });
    });
    console.log(new Date(ranAt).toISOString());`,
  );
  const program = installed.start("node cron.mjs");
  t.after(() => program.killed());
  assert.equal(await program.ended(COMMAND_MS), 0, program.stderr);
  assert.match(program.stdout, /2030-01-01T00:01:00/);
});
