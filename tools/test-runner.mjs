/** Finds compiled test files and runs them with `node --test`. The working directory must be the root. */
import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import path from "node:path";
import { pathToFileURL } from "node:url";

import { walk, workspaces } from "./workspaces.mjs";

/**
 * Several test files share a process, so that modules are loaded and optimised only once. Each entry says how many
 * `files` of the matching packages share one. The number is lower for packages whose tests start clusters, because a
 * process runs the hooks of all its files before any test.
 */
const GROUPS = [
  { packages: /^(apps\/(cli\/dist\/(?!lab)|server)|client|package|tests|bench)/, files: 4 },
  { packages: /^(kernel|lab|protocols|specs|apps\/(web|cli\/dist\/lab))\//, files: 20, isCold: true },
  { packages: /^(runtime|services)\//, files: 16, isCold: true },
];
/**
 * Code that makes V8 inline less. It is used for the groups of test files marked `isCold`, whose code runs so briefly
 * that optimising it would waste a fifth of the time. The other groups must keep the default, because they start nodes
 * in threads, and V8 rejects a node's code cache if its flags have changed.
 */
const LESS_INLINING = `import { setFlagsFromString } from "node:v8";
setFlagsFromString("--max-inlined-bytecode-size-cumulative=200");
`;

/** The summary truncates a failed test's name and error to this many characters. */
const FAULT_CHARACTERS = 500;
const REPORTER = new URL("test-reporter.mjs", import.meta.url).href;

/**
 * Lists the compiled test files of the given kinds. A file's path must contain one of the strings in `only` (unless
 * that is empty), and none of those in `except`.
 */
export function testFiles(kinds, only = [], except = []) {
  // List the sources instead of `dist`, which also contains the output of sources that were moved or deleted.
  return workspaces()
    .flatMap((directory) => walk(path.join(directory, "src")))
    .filter((file) => file.endsWith(".test.ts") && kinds.includes(kindOf(file)))
    .map((file) => file.replaceAll(path.sep, "/").replace("/src/", "/dist/").replace(/ts$/, "js"))
    .filter((file) => only.length === 0 || only.some((part) => file.includes(part)))
    .filter((file) => !except.some((part) => file.includes(part)));
}

/**
 * Runs test files with `node --test`, and returns its exit status. With `inGroups`, several files share a process.
 * `node` is the function that starts Node.
 */
export function runFiles({ files, flags, env: defaults, inGroups = false, atOnce, node = ownNode }) {
  const missing = files.find((file) => !existsSync(file));
  if (missing !== undefined) {
    console.error(`${missing} is not built: run "npm run build"`);
    return 1;
  }
  const hasClients = kindOf(files[0]) === "clients";
  // Run more files at once than there are cores, because tests spend much of their time waiting.
  atOnce ??= hasClients ? 1 : availableParallelism() + (inGroups ? 2 : 1);
  // A process that runs a group of files gets twice the timeout of a single file.
  const limits = [`--test-timeout=${inGroups ? 600_000 : 300_000}`, `--test-concurrency=${atOnce}`];
  const env = { ...defaults, ...process.env, ...(defaults.PATH && { PATH: defaults.PATH }) };
  // Node parses these extra certificates at every start. Drop them, except for tests with real clients, which use the
  // network.
  if (!hasClients) delete env.NODE_EXTRA_CA_CERTS;
  return withFolder((folder) => {
    const programs = inGroups ? grouped(files, folder) : files;
    const args = ["--enable-source-maps", "--test", ...limits, ...flags, ...programs];
    return node(args, env);
  });
}

function ownNode(args, env) {
  return spawnSync(process.execPath, args, { stdio: "inherit", env }).status ?? 1;
}

/** Runs every suite, whatever fails, and prints a summary. Resolves to the exit status. */
export async function runSuites(suites, flags) {
  const results = [];
  for (const suite of suites) {
    console.log(`\n== ${suite.name}: ${suite.files.length} files`);
    const began = performance.now();
    const result = await runSuite(suite, flags).catch(({ message }) => {
      return { failed: [message], records: [] };
    });
    results.push({ ...result, name: suite.name, ms: performance.now() - began });
  }
  printSummary(results);
  return results.some(({ failed }) => failed.length > 0) ? 1 : 0;
}

async function runSuite({ files, env = {}, atOnce, prepareNode, skipped = [] }, given) {
  const flags = [...skipped.map((name) => `--test-skip-pattern=${name}`), ...given];
  const node = await prepareNode?.();
  const variables = typeof env === "function" ? await env() : env;
  return withFolder((folder) => {
    const report = path.join(folder, "report");
    writeFileSync(report, "");
    const reporters = Object.entries({ spec: "stdout", [REPORTER]: report }).flatMap(([name, to]) => {
      return [`--test-reporter=${name}`, `--test-reporter-destination=${to}`];
    });
    const status = runFiles({ files, flags: [...reporters, ...flags], env: variables, atOnce, node });
    const lines = readFileSync(report, "utf8").split("\n").slice(0, -1);
    const records = lines.map((line) => JSON.parse(line));
    const failed = records.filter(({ passed }) => passed === false).map(({ file }) => path.relative(".", file));
    if (status !== 0 && failed.length === 0) failed.push(`exit status ${status}`);
    return { failed, records };
  });
}

function printSummary(results) {
  const seconds = (ms) => `${Math.round(ms / 1000)} s`;
  console.log("\n== summary");
  for (const { name, records } of results) {
    for (const { skipped } of records) if (skipped) console.log(`skipped in ${name}: ${skipped}`);
  }
  for (const { name, ms, failed, records } of results) {
    console.log(`${name.padEnd(16)}${seconds(ms).padStart(7)}  ${failed.length > 0 ? "FAILED" : "passed"}`);
    const slow = records.filter((each) => each.ms > 30_000).toSorted((a, b) => b.ms - a.ms);
    for (const each of slow) console.log(`${seconds(each.ms).padStart(23)}  ${path.relative(".", each.file)}`);
  }
  for (const { name, failed, records } of results) {
    for (const file of failed) console.log(`failed in ${name}: ${file}`);
    for (const { fault } of records) {
      if (fault) console.log(`  ${fault.replaceAll(/\s+/g, " ").slice(0, FAULT_CHARACTERS)}`);
    }
  }
}

/**
 * Groups the test files. For each group it writes a program into `folder` that imports the group's files. Returns those
 * programs and the ungrouped files.
 */
function grouped(all, folder) {
  // A file whose `before` hook starts a cluster runs alone, because that cluster would lose its leader while other
  // files' tests block the process.
  const sharing = all.filter((file) => !/^before\(.*Cluster\.start/ms.test(readFileSync(file, "utf8")));
  const programs = GROUPS.flatMap(({ packages, files, isCold }, group) => {
    const shared = sharing.filter((file) => packages.test(file));
    return Array.from({ length: Math.ceil(shared.length / files) }, (_, i) => {
      const imports = shared
        .slice(i * files, (i + 1) * files)
        .map((file) => `import ${JSON.stringify(pathToFileURL(path.resolve(file)).href)};\n`);
      const program = path.join(folder, `${group}-${i}.mjs`);
      writeFileSync(program, imports.join("") + (isCold ? LESS_INLINING : ""));
      return program;
    });
  });
  const isGrouped = (file) => sharing.includes(file) && GROUPS.some(({ packages }) => packages.test(file));
  return [...programs, ...all.filter((file) => !isGrouped(file))];
}

function kindOf(file) {
  return /\.(long|clients|external)\.test\./.exec(file)?.[1] ?? "unit";
}

function withFolder(use) {
  const folder = mkdtempSync(path.join(tmpdir(), "quorate-tests-"));
  try {
    return use(folder);
  } finally {
    rmSync(folder, { recursive: true });
  }
}
