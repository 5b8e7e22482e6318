/**
 * Rules of this repository that no off-the-shelf tool checks:
 *
 * - layers: packages depend downwards only, and manifests, tsconfig references and imports agree;
 * - the folders of the host import each other in one direction only;
 * - pure packages (the protocols, the simulator and its subjects) never import `node:*`;
 * - the product recognises errors with `isError`;
 * - no chain of more than three classes (class-depth.mjs);
 * - every workspace has a README with an example; the root has the standard files;
 * - the project names no registry host and no path of one machine;
 * - each rule and each scenario that is cited is defined once (identifiers.mjs);
 * - each guarantee names tests that exist (guarantees.mjs);
 * - no comment is wider than the code may be, because the formatter does not wrap comments;
 * - each relative link in a Markdown file leads to a file and a heading that exist (markdown-links.mjs).
 */
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";

import { classProblems } from "./class-depth.mjs";
import { guaranteeProblems } from "./guarantees.mjs";
import { identifierProblems } from "./identifiers.mjs";
import { linkFaults } from "./markdown-links.mjs";
import { walk, workspaces } from "./workspaces.mjs";

process.chdir(fileURLToPath(new URL("..", import.meta.url)));

/** Allowed dependencies of each package: the layers of the architecture. */
const LAYERS = {
  "protocols/kernel": [],
  "protocols/consensus": ["protocols/kernel"],
  "protocols/commit": ["protocols/kernel", "protocols/consensus"],
  "protocols/blockchain": ["protocols/kernel", "protocols/gossip"],
  "protocols/clocks": ["protocols/kernel"],
  "protocols/crdt": ["protocols/kernel", "protocols/clocks"],
  "protocols/gossip": ["protocols/kernel"],
  "protocols/mesh": ["protocols/kernel", "protocols/clocks", "protocols/gossip"],
  "protocols/chubby": ["protocols/kernel", "protocols/consensus"],
  "lab/simulator": ["protocols/kernel"],
  "lab/subjects": ["protocols/*", "lab/simulator"],
  "runtime/storage": ["protocols/kernel", "runtime/net"],
  "runtime/net": ["protocols/kernel"],
  "runtime/calls": ["protocols/kernel", "runtime/net"],
  "runtime/postgres": ["protocols/kernel", "runtime/net", "runtime/calls"],
  "runtime/grpc": ["protocols/kernel", "runtime/net"],
  "runtime/host": ["protocols/kernel", "protocols/consensus", "runtime/calls", "runtime/net", "runtime/storage"],
  "libraries/mesh": [
    "protocols/kernel",
    "protocols/clocks",
    "protocols/mesh",
    "runtime/calls",
    "runtime/net",
    "runtime/storage",
    "runtime/host",
  ],
  "runtime/service": ["protocols/kernel", "protocols/consensus", "runtime/net", "runtime/http", "runtime/host"],
  "lab/services": [
    "protocols/kernel",
    "protocols/consensus",
    "lab/simulator",
    "runtime/net",
    "runtime/host",
    "runtime/service",
  ],
  "services/*": ["protocols/*", "runtime/*", "lab/simulator", "lab/services"],
  "runtime/http": ["protocols/kernel", "runtime/net"],
  "apps/server": ["protocols/kernel", "protocols/consensus", "runtime/*", "services/*", "apps/web"],
  "apps/web": [
    "protocols/kernel",
    "protocols/blockchain",
    "protocols/commit",
    "protocols/consensus",
    "protocols/gossip",
    "lab/simulator",
    "lab/subjects",
    // The status page imports the types of its views from here.
    "runtime/service",
    // The status page describes scheduled jobs with the client's code.
    "libraries/client",
    // The lab page runs a simulation of this service (see without-node.mjs).
    "services/zookeeper",
  ],
  "apps/cli": [
    "protocols/kernel",
    "protocols/consensus",
    "protocols/crdt",
    "protocols/gossip",
    "lab/simulator",
    "lab/subjects",
    "runtime/storage",
    "runtime/net",
    "runtime/grpc",
    "runtime/http",
    "runtime/host",
    "services/chubby",
    "services/documents",
    "services/etcd",
    "services/ethereum",
    "libraries/serf",
    "libraries/transactions",
    "services/zookeeper",
    "apps/server",
    "runtime/calls",
    "runtime/postgres",
    "libraries/client",
  ],
  "libraries/client": [
    "protocols/kernel",
    "runtime/net",
    "runtime/grpc",
    "services/etcd",
    "services/zookeeper",
    "runtime/calls",
    "runtime/postgres",
  ],
  "libraries/serf": ["protocols/*", "runtime/*"],
  "libraries/transactions": ["protocols/*", "lab/simulator", "runtime/net", "runtime/calls", "runtime/postgres"],
  "libraries/stored-crdt": ["protocols/*", "runtime/net", "runtime/calls", "runtime/host"],
  // These three start a whole node inside the application.
  "libraries/replica": ["protocols/*", "runtime/*", "apps/server", "libraries/client"],
  "libraries/documents": ["protocols/*", "runtime/*", "apps/server", "services/documents", "libraries/replica"],
  "libraries/testing": ["protocols/*", "runtime/*", "lab/*", "apps/server", "services/etcd", "libraries/client"],
  package: ["protocols/*", "runtime/*", "lab/simulator", "services/chubby", "services/documents", "libraries/*"],
  bench: [
    "package",
    "tests/testkit",
    "protocols/kernel",
    "protocols/consensus",
    "protocols/crdt",
    "lab/simulator",
    "lab/subjects",
    "runtime/grpc",
    "runtime/host",
    "services/etcd",
    "libraries/transactions",
    "services/zookeeper",
  ],
  "tests/testkit": [
    "protocols/kernel",
    "runtime/host",
    "runtime/http",
    "runtime/net",
    "runtime/service",
    "services/ethereum",
  ],
  tests: [
    "protocols/kernel",
    "services/zookeeper",
    "tests/testkit",
    "runtime/http",
    "lab/simulator",
    "lab/subjects",
    "services/chubby",
    "libraries/transactions",
  ],
};

/** The folders of `runtime/host/src` that each of them may import. */
const HOST_FOLDERS = { core: ["core"], server: ["core", "server"], portable: ["core", "portable"] };
/** The one file that joins the two hosts: it gives the portable host the server's TCP and write-ahead log. */
const HOST_BRIDGE = "runtime/host/src/portable/node-defaults.ts";

const PURE = ["protocols/", "lab/simulator", "lab/subjects"];
const ROOT_FILES = ["README.md", "LICENSE", "CONTRIBUTING.md", "CHANGELOG.md", "SECURITY.md", ".ci/run"];

const problems = [];
const directories = workspaces();
const names = new Map(directories.map((directory) => [manifestOf(directory).name, directory]));
names.set("quorate", "package");

for (const directory of directories) checkWorkspace(directory);
for (const file of ROOT_FILES) if (!existsSync(file)) problem(file, "is missing");
checkHostFolders();
checkTracked();
for (const [file, text] of guaranteeProblems()) problem(file, text);
const links = spawnSync(process.execPath, ["tools/link.mjs", "--check"], { encoding: "utf8" });
if (links.status !== 0) problems.push(links.stderr.trim());

for (const line of problems) console.error(line);
if (problems.length === 0) console.log(`tidy: ${directories.length} workspaces in order`);
process.exit(problems.length === 0 ? 0 : 1);

function checkWorkspace(directory) {
  const allowed = LAYERS[directory] ?? LAYERS[layerOf(directory)];
  if (allowed === undefined) {
    return problem(directory, "has no place in the layers; add it to tools/tidy.mjs");
  }
  const manifest = manifestOf(directory);
  const declared = ours(manifest.dependencies);
  for (const dependency of declared) {
    if (!allowed.includes(dependency) && !allowed.includes(layerOf(dependency))) {
      problem(`${directory}/package.json`, `must not depend on ${dependency}`);
    }
  }
  checkImports(directory, declared, ours(manifest.devDependencies));
  const readme = path.join(directory, "README.md");
  if (!existsSync(readme)) problem(directory, "has no README.md");
  else if (!readFileSync(readme, "utf8").includes("```")) problem(readme, "shows no example");
}

/** Returns the wildcard pattern for a workspace's layer, which is its parent folder followed by a star. */
function layerOf(directory) {
  return `${path.dirname(directory)}/*`;
}

function checkImports(directory, declared, forTests) {
  const pure = PURE.some((prefix) => directory.startsWith(prefix));
  for (const file of walk(path.join(directory, "src")).filter((name) => name.endsWith(".ts"))) {
    const isTest = /\.(test|fixture)\.ts$/.test(file);
    const granted = new Set(isTest ? [...declared, ...forTests, directory] : declared);
    const text = readFileSync(file, "utf8");
    for (const [, name] of text.matchAll(/from "(@quorate\/[\w-]+)/g)) {
      const dependency = names.get(name);
      if (dependency === undefined || !granted.has(dependency)) {
        problem(file, `imports ${name} without depending on it`);
      }
    }
    if (pure && !isTest && /from "node:/.test(text)) problem(file, "is pure and imports node:*");
    if (!isTest && !/^(bench|tests)\b/.test(directory) && !file.endsWith("thrown.ts")) {
      if (/instanceof Error\b/.test(text)) problem(file, "must use isError, because instanceof Error fails in Jest");
    }
  }
}

function checkHostFolders() {
  const root = "runtime/host/src";
  for (const [folder, allowed] of Object.entries(HOST_FOLDERS)) {
    for (const file of walk(path.join(root, folder))) {
      if (/\.(test|fixture)\.ts$/.test(file) || file === path.normalize(HOST_BRIDGE)) continue;
      for (const [, specifier] of readFileSync(file, "utf8").matchAll(/(?:from |import\()"(\.[^"]+)"/g)) {
        const [target] = path.relative(root, path.join(path.dirname(file), specifier)).split(path.sep);
        if (!allowed.includes(target)) problem(file, `must not import ${specifier}`);
      }
    }
  }
}

/** Text that must not be in the repository: hosts of registries, paths of one machine. */
function checkTracked() {
  const forbidden = [
    /registry\.npmjs\.org|registry\.yarnpkg/,
    /\/work\/(main|shared)\//,
    // Conflict markers, also as the formatter rewrites them.
    /^(<{7}|>{7}|> > > > > > >) /m,
  ];
  const files = execFileSync("git", ["ls-files"], { encoding: "utf8" }).split("\n");
  for (const [file, text] of identifierProblems(files)) problem(file, text);
  for (const [file, text] of classProblems(files.filter(existsSync))) problem(file, text);
  for (const file of files) {
    if (file === "" || file === "tools/tidy.mjs" || !existsSync(file)) continue;
    const text = readFileSync(file, "utf8");
    for (const pattern of forbidden) {
      if (pattern.test(text)) problem(file, `must not contain ${pattern}`);
    }
    if (/\.(tsx?|mjs)$/.test(file) && !file.includes("/generated/") && /^(?= *(\/\/|\/?\*)).{121}/mu.test(text)) {
      problem(file, "has a comment that is wider than 120 columns");
    }
    if (file.endsWith(".md")) for (const fault of linkFaults(file, text)) problem(file, fault);
    if (/(^|\/)dist\//.test(file)) problem(file, "is generated and must not be in git");
  }
}

function manifestOf(directory) {
  return JSON.parse(readFileSync(path.join(directory, "package.json"), "utf8"));
}

function ours(dependencies = {}) {
  return Object.keys(dependencies).flatMap((name) => names.get(name) ?? []);
}

function problem(file, text) {
  problems.push(`${file}: ${text}`);
}
