/**
 * Runs every `js` block of the client's task pages from the packed package, each against an empty key space.
 *
 * A block that calls neither `connect()` nor `Cluster.start()` continues its page's first example, so it is given a
 * client `q`. If a `text` block follows, the program must print those lines, and it is then killed, because many examples
 * run forever. Any other program must end with status 0.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";

import { until } from "@quorate/testkit/wait";
import { Cluster } from "quorate/testing";

import { COMMAND_MS, InstalledPackage, ROOT } from "./installed-package.ts";

const PAGES = [
  "client/README.md",
  "docs/guides/cron-job.md",
  "docs/guides/distributed-lock.md",
  "docs/guides/feature-flags.md",
  "docs/guides/key-value-store.md",
  "docs/guides/leader-election.md",
  "docs/guides/semaphore.md",
  "docs/guides/service-discovery.md",
  "docs/guides/testing-failover.md",
];
/** Captures a block of code, and the output that the page shows directly below it, if any. */
const EXAMPLE = /^```js\n(.*?)^```\n(?:\n```text\n(.*?)\n```)?/gms;

const installed = new InstalledPackage();
before(() => installed.install());
after(() => installed.remove());

function programOf(code: string, hasOutput: boolean): string {
  if (/connect\(\)|Cluster\.start\(/.test(code)) return code;
  // An example with output may print it in the background, so its client stays open until the program is killed.
  const end = hasOutput ? "setInterval(() => {}, 1000);" : "await q.close();";
  return `import { connect } from "quorate";\nconst q = connect();\n${code}${end}`;
}

for (const page of PAGES) {
  const examples = [...fs.readFileSync(path.join(ROOT, page), "utf8").matchAll(EXAMPLE)];
  assert.ok(examples.length > 0, `${page} has examples`);
  for (const [index, [, code = "", output]] of examples.entries()) {
    test(`example ${index + 1} of ${page} runs`, async (t) => {
      const cluster = await Cluster.start({ nodes: 1 });
      t.after(() => cluster.stop());
      installed.write("example.mjs", programOf(code, output !== undefined));
      const endpoints = cluster.endpoints.join(",");
      // Without `NODE_TEST_CONTEXT`, an example that is itself a test reports its failure in its status.
      const program = installed.start(
        `env -u NODE_TEST_CONTEXT QUORATE_ENDPOINTS=${endpoints} node example.mjs`,
      );
      t.after(() => program.killed());
      if (output === undefined) {
        assert.equal(await program.ended(COMMAND_MS), 0, program.stdout + program.stderr);
        return;
      }
      const hasAnswered = (): boolean => program.stdout.includes(output) || program.stderr !== "";
      await until(`it prints "${output}"`, hasAnswered, COMMAND_MS);
      assert.equal(program.stderr, "");
    });
  }
}
