/** The packages of the releases in `tests/releases.txt`, which `npm run peers` packs and installs as a user would. */

import fs from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";
import { test, type TestContext } from "node:test";
import { fileURLToPath } from "node:url";

import { COMMAND } from "./node-process.ts";
import { peerFile } from "./peers/installed.ts";
import { type Ran, run } from "./programs.ts";

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));

export class Release {
  /** The first eight digits of the commit. */
  readonly name: string;

  constructor(name: string) {
    this.name = name;
  }

  /** A project in which `quorate` means this release. It also has the release's `examples`. */
  get project(): string {
    return this === CURRENT ? ROOT : peerFile(`release-${this.name}`, ".");
  }

  /** The path of this release's `quorate` command. */
  get command(): string {
    return this === CURRENT ? COMMAND : path.join(this.project, "node_modules/quorate/dist/quorate.js");
  }

  /** Loads an entry point such as `quorate/crdt`, or a package that is installed beside it, into this process. */
  // oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- Only the caller knows the module's type.
  load<Module>(specifier: string): Module {
    return createRequire(path.join(this.project, "package.json"))(specifier) as Module;
  }

  /** Runs a `quorate` command of this release to its end. */
  quorate(...args: readonly string[]): Promise<Ran> {
    return run(process.execPath, [this.command, ...args]);
  }
}

/** The build of this checkout, so that a test can use the same steps for an old release and for its successor. */
export const CURRENT: Release = new Release("current");

/** All releases, oldest first. */
export const RELEASES: readonly Release[] = fs
  .readFileSync(path.join(ROOT, "tests/releases.txt"), "utf8")
  .split("\n")
  .filter((line) => /^\w/.test(line))
  .map((commit) => new Release(commit.slice(0, 8)));

export const FIRST_RELEASE: Release = RELEASES[0]!;
export const LAST_RELEASE: Release = RELEASES.at(-1)!;

/** Registers a test once for each release. */
export function testOnReleases(title: string, body: (release: Release, context: TestContext) => Promise<void>): void {
  for (const release of RELEASES) void test(`from ${release.name}, ${title}`, (t) => body(release, t));
}
