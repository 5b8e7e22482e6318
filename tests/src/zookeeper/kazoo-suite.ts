/** The test suite of kazoo, ZooKeeper's client for Python, which starts and kills servers itself. */

import assert from "node:assert/strict";
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import type { TestContext } from "node:test";
import { fileURLToPath } from "node:url";

import { Authority } from "@quorate/testkit/authority";
import { COMMAND } from "@quorate/testkit/node-process";
import { run } from "@quorate/testkit/programs";

export const PYTHON = "/usr/bin/python3";
export const KAZOO_TESTS = "/usr/lib/python3/dist-packages/kazoo/tests";
/**
 * kazoo's test files for eventlet and gevent. They run separately from the rest, so that each part finishes within a
 * test's time limit.
 */
export const KAZOO_HANDLERS: readonly string[] = ["eventlet", "gevent"].map(
  (handler) => `${KAZOO_TESTS}/test_${handler}_handler.py`,
);
const PLUGINS = fileURLToPath(new URL("../../python", import.meta.url));
const DEADLINE_MS = 290_000;

/** @param selection - Arguments of pytest that name the tests. */
export async function runKazooTests(t: TestContext, ...selection: readonly string[]): Promise<void> {
  const directory = mkdtempSync(path.join(tmpdir(), "quorate-kazoo-"));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  // The suite starts servers with `java -cp PATH -Dkey=value ... CLASS zoo.cfg`.
  const java = path.join(directory, "java");
  const script = `#!/bin/bash
args=()
for each in "\${@:3}"; do [[ $each == org.apache.* ]] || args+=("$each"); done
exec "${process.execPath}" "${COMMAND}" zookeeper "\${args[@]}"
`;
  writeFileSync(java, script);
  chmodSync(java, 0o755);
  writeCertificates(directory);
  const environment = {
    PYTHONPATH: PLUGINS,
    PYTHONDONTWRITEBYTECODE: "1",
    PATH: `${directory}:${process.env["PATH"]}`,
    ZOOKEEPER_VERSION: "3.8.0",
    ZOOKEEPER_CLASSPATH: "none",
    ZOOKEEPER_LOCAL_SESSION_RO: "false",
    ZOOKEEPER_PORT_OFFSET: "21000",
  };
  const settings = Object.entries(environment).map((pair) => pair.join("="));
  const plugins = ["no:cacheprovider", "kazoo_certificates", "kazoo_login", "kazoo_start"].flatMap((name) => [
    "-p",
    name,
  ]);
  // Warnings and captured logs would push a failure's cause out of the end of the output, which is all that we show.
  const output = ["-q", "--disable-warnings", "--show-capture=no", "--tb=short"];
  const pytest = [PYTHON, "-m", "pytest", ...output, ...plugins, ...selection];
  const { status, stdout } = await run("env", ["-C", directory, ...settings, ...pytest], "", DEADLINE_MS);
  t.diagnostic(stdout.trimEnd().split("\n").at(-1)!);
  assert.equal(status, 0, stdout.slice(-4000));
}

/** The files that `kazoo_certificates.py` reads. */
function writeCertificates(directory: string): void {
  const authority = new Authority("authority");
  writeFileSync(path.join(directory, "authority.pem"), authority.pem);
  for (const name of ["server", "client"]) {
    const { key, cert } = authority.issue({ names: ["localhost", "127.0.0.1"] });
    writeFileSync(path.join(directory, `${name}.pem`), `${key}\n${cert}\n`);
  }
}
