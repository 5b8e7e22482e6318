/**
 * Runs the compiled tests of all workspaces.
 *
 *     node tools/test.mjs [--clients] [--long] [--core | --no-core] [FILTER ...] [-- NODE_TEST_FLAG ...]
 *
 * A filter is a part of a path: `node tools/test.mjs consensus wal`. With
 * `--clients`, the suites named `*.clients.test.ts`, which drive a real cluster
 * with programs that must be installed (see CONTRIBUTING.md); without, all others.
 *
 * Each simulation and property runs with a few seeds (`QUORATE_SEEDS`), and suites named
 * `*.long.test.ts` only run if a filter selects them. With `--long` everything runs, with as
 * many seeds as its file names, which is what must pass before a change lands.
 *
 * `--core` selects the packages that use no clock and no socket. Their results do not depend
 * on the load of the machine. `--no-core` selects all others.
 */
import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import path from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";

import { walk, workspaces } from "./workspaces.mjs";

const FEW_SEEDS = "2";
const CORE = /^(kernel|lab|protocols|specs)\//;
/**
 * Packages of which several test files run in one process, which then loads and optimises their modules only once.
 * Hooks of all these files run first, so those that start clusters are in smaller groups.
 */
const GROUPS = [
  { packages: /^(apps\/(cli\/dist\/(?!lab)|server)|client|package|tests|bench)/, files: 4 },
  {
    packages: /^(kernel|lab|protocols|specs|apps\/(web|cli\/dist\/lab))\//,
    files: 20,
    isCold: true,
  },
  { packages: /^(runtime|services)\//, files: 16, isCold: true },
];
/**
 * For groups with `isCold`, where V8 takes a fifth of the time to optimise code that runs only briefly. The others start
 * nodes in threads, and V8 would reject the code cache of these under another flag.
 */
const LESS_INLINING = `import { setFlagsFromString } from "node:v8";
setFlagsFromString("--max-inlined-bytecode-size-cumulative=200");
`;

process.chdir(fileURLToPath(new URL("..", import.meta.url)));

const [own, passed] = divide(process.argv.slice(2));
const clients = own.includes("--clients");
const long = own.includes("--long");
const filters = own.filter((argument) => !argument.startsWith("--"));
const files = workspaces()
  .flatMap((directory) => walk(path.join(directory, "dist")))
  .filter((file) => file.endsWith(".test.js") && file.endsWith(".clients.test.js") === clients)
  .filter((file) => !own.includes(isIn(CORE, file) ? "--no-core" : "--core"))
  // `dist` still contains the output of sources that were moved or deleted.
  .filter((file) => existsSync(file.replace(/([\\/])dist\1/, "$1src$1").replace(/\.js$/, ".ts")))
  .filter((file) =>
    filters.length === 0
      ? long || !file.endsWith(".long.test.js")
      : filters.some((filter) => file.includes(filter)),
  );
if (files.length === 0) {
  console.error("no test matches");
  process.exit(1);
}
const inGroups = !long && !clients;
// A program with several files has twice the time of one file.
const timeoutMs = inGroups ? 600_000 : 300_000;
const flags = ["--enable-source-maps", "--test", `--test-timeout=${timeoutMs}`];
// Much of the time is spent waiting.
const atOnce = availableParallelism() + (inGroups ? 2 : 1);
flags.push(`--test-concurrency=${clients ? 1 : atOnce}`);
const env = { ...(!long && { QUORATE_SEEDS: FEW_SEEDS }), ...process.env };
// Each start of Node parses these certificates. Only tests with real clients use the network.
if (!clients) delete env.NODE_EXTRA_CA_CERTS;
const folder = mkdtempSync(path.join(tmpdir(), "quorate-tests-"));
const { status } = spawnSync(
  process.execPath,
  [...flags, ...passed, ...(inGroups ? grouped(files, folder) : files)],
  { stdio: "inherit", env },
);
rmSync(folder, { recursive: true });
process.exit(status ?? 1);

/** The same files, some of them behind programs in `folder` that import several each. */
function grouped(all, folder) {
  const programs = GROUPS.flatMap(({ packages, files, isCold }, group) => {
    const shared = all.filter((file) => isIn(packages, file));
    return Array.from({ length: Math.ceil(shared.length / files) }, (_, i) => {
      const imports = shared
        .slice(i * files, (i + 1) * files)
        .map((file) => `import ${JSON.stringify(pathToFileURL(path.resolve(file)).href)};\n`);
      const program = path.join(folder, `${group}-${i}.mjs`);
      writeFileSync(program, imports.join("") + (isCold ? LESS_INLINING : ""));
      return program;
    });
  });
  const isGrouped = (file) => GROUPS.some(({ packages }) => isIn(packages, file));
  return [...programs, ...all.filter((file) => !isGrouped(file))];
}

function isIn(packages, file) {
  return packages.test(file.replaceAll(path.sep, "/"));
}

function divide(args) {
  const at = args.indexOf("--");
  return at < 0 ? [args, []] : [args.slice(0, at), args.slice(at + 1)];
}
