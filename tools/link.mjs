/**
 * Part of `npm run generate`: writes the configuration entries that can be derived from other files.
 *
 * - The root's manifest lists the optional packages that the code checks for, and the binaries of the bundled lmdb.
 * - The server's package depends on the services in its list.
 * - Each TypeScript project references its package's dependencies.
 * - The root project references all projects.
 * - A new workspace gets its two projects, for sources and for tests.
 *
 * With `--check`, it only reports the files that are out of date.
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { posix as path } from "node:path";
import { fileURLToPath } from "node:url";
import { isDeepStrictEqual } from "node:util";

import { OPTIONAL_PACKAGES } from "../runtime/net/src/optional-packages.ts";
import { workspaces } from "./workspaces.mjs";

process.chdir(fileURLToPath(new URL("..", import.meta.url)));

const TESTS = ["src/**/*.test.ts", "src/**/*.fixture.ts"];
const directories = workspaces();
const byName = new Map(directories.map((each) => [read(`${each}/package.json`).name, each]));
// A project that imports the built package is compiled again when its entry points have changed.
byName.set("quorate", "package");

linkOptionalPackages();
linkServices();
for (const directory of directories) linkProjects(directory);
refer(
  "tsconfig.json",
  directories.map((directory) => `${directory}/tsconfig.test.json`),
);

function linkOptionalPackages() {
  const manifest = read("package.json");
  const forEachPeer = (value) => Object.fromEntries(Object.keys(OPTIONAL_PACKAGES).map((name) => [name, value]));
  const wanted = {
    ...manifest,
    // Any version is accepted here, for the reason given in optional-packages.ts.
    peerDependencies: forEachPeer("*"),
    peerDependenciesMeta: forEachPeer({ optional: true }),
    // The oldest versions that work. deploy/Dockerfile installs the peers by this list.
    peerVersions: OPTIONAL_PACKAGES,
    // A binary works only with the JavaScript of exactly its own version.
    optionalDependencies: read("node_modules/lmdb/package.json").optionalDependencies,
  };
  if (!isDeepStrictEqual(manifest, wanted)) write("package.json", wanted);
}

function linkServices() {
  const file = "apps/server/package.json";
  const manifest = read(file);
  const list = readFileSync("apps/server/src/services.ts", "utf8");
  const listed = Array.from(list.matchAll(/"(@quorate\/[\w-]+)\/service"/g), ([, name]) => name);
  const present = Object.keys(manifest.dependencies);
  const others = present.filter((name) => {
    return !name.startsWith("@quorate/") || byName.get(name)?.startsWith("services/") === false;
  });
  const wanted = [...others, ...listed].toSorted((a, b) => a.localeCompare(b));
  if (areSame(present, wanted)) return;
  const entries = wanted.map((name) => [name, manifest.dependencies[name] ?? manifest.version]);
  write(file, { ...manifest, dependencies: Object.fromEntries(entries) });
}

function linkProjects(directory) {
  const { dependencies, devDependencies } = read(`${directory}/package.json`);
  const pathsOf = (packages = {}) =>
    Object.keys(packages).flatMap((name) => (byName.has(name) ? path.relative(directory, byName.get(name)) : []));
  // The entry points' tests import the built package, but a project cannot refer to itself.
  if (directory === "package") delete devDependencies.quorate;
  const project = (name, options) => ({
    extends: path.relative(directory, "tsconfig.host.json"),
    compilerOptions: { rootDir: "src", outDir: "dist", tsBuildInfoFile: `dist/${name}.tsbuildinfo`, ...options },
  });
  // The tests of whole clusters import modules and fixtures of any part by their paths, so all parts are built first.
  const parts = directories.filter((each) => each !== "tests" && each !== "bench");
  const needed = directory === "tests" ? parts.map((each) => `../${each}/tsconfig.test.json`) : pathsOf(dependencies);
  refer(`${directory}/tsconfig.json`, needed, { ...project("src"), include: ["src"], exclude: TESTS });
  refer(
    `${directory}/tsconfig.test.json`,
    ["./tsconfig.json", ...pathsOf({ ...dependencies, ...devDependencies })],
    // The empty `files` list keeps tsc from rejecting a project that has no tests yet.
    { ...project("test", { isolatedDeclarations: false }), files: [], include: TESTS },
  );
}

/**
 * Updates a tsconfig file so that it references exactly the `wanted` projects.
 *
 * @param initial - The content to start from if the file does not exist.
 */
function refer(file, wanted, initial) {
  const project = existsSync(file) ? read(file) : initial;
  const present = (project.references ?? []).map((reference) => reference.path);
  if (project !== initial && areSame(present, wanted)) return;
  const paths = new Set([...present.filter((each) => wanted.includes(each)), ...wanted]);
  write(file, { ...project, references: Array.from(paths, (each) => ({ path: each })) });
}

function areSame(some, others) {
  return some.length === others.length && others.every((each) => some.includes(each));
}

function read(file) {
  return JSON.parse(readFileSync(file, "utf8"));
}

function write(file, content) {
  if (process.argv.includes("--check")) {
    console.error(`${file}: is out of date; npm run generate writes it`);
    process.exitCode = 1;
  } else {
    writeFileSync(file, `${JSON.stringify(content, undefined, 2)}\n`);
  }
}
