/** The package that `npm run pack` makes, installed in an empty folder. */

import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";

import { Program, type Ran, run } from "@quorate/testkit/programs";

import { LocalRegistry } from "./local-registry.ts";

export const ROOT: string = fileURLToPath(new URL("../../..", import.meta.url));
/** Timeout of a command. It is long because a command may start several programs on a busy machine. */
export const COMMAND_MS = 120_000;

/** Writes a tarball of the current build into a directory, and returns its path. */
export async function packInto(directory: string): Promise<string> {
  // `--ignore-scripts` skips the build, because other tests are using its output.
  const flags = ["--ignore-scripts", "--loglevel=error", "--pack-destination", directory];
  const packed = await new Program("npm", ["pack", ...flags], {}, { cwd: ROOT }).complete("", COMMAND_MS);
  assert.equal(packed.status, 0, packed.stderr);
  return path.join(directory, packed.stdout.trim());
}

/** Copies the tracked files into a directory. Unlike a clone, the copy also has the uncommitted changes. */
export async function copyRepository(directory: string): Promise<void> {
  const tracked = await run("git", ["-C", ROOT, "ls-files"]);
  for (const file of tracked.stdout.trim().split("\n")) fs.cpSync(path.join(ROOT, file), path.join(directory, file));
}

export class InstalledPackage {
  readonly directory: string = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-package-"));

  /** Packs the current build and installs it with its dependencies, but without lmdb's binary. It needs no network. */
  async install(): Promise<void> {
    const tarball = await packInto(this.directory);
    this.write("package.json", '{ "type": "module" }');
    const registry = new LocalRegistry();
    try {
      await registry.start(tarball);
      const source = `--registry ${registry.url} --noproxy 127.0.0.1 --cache .npm`;
      await this.succeeds(`npm install --no-audit --no-fund --omit=optional ${source} ./${path.basename(tarball)}`);
    } finally {
      registry.close();
    }
  }

  /** Runs a shell command in the folder, and returns its output. Fails unless its status is 0. */
  async succeeds(command: string): Promise<string> {
    const { status, stdout, stderr } = await this.shell(command);
    assert.equal(status, 0, stdout + stderr);
    return stdout;
  }

  write(file: string, text: string): string {
    const target = path.join(this.directory, file);
    fs.mkdirSync(path.dirname(target), { recursive: true });
    fs.writeFileSync(target, text);
    return target;
  }

  /** Runs a shell command in the folder. */
  shell(command: string): Promise<Ran> {
    return run("sh", ["-c", `cd "$0" && ${command}`, this.directory], "", COMMAND_MS);
  }

  /** Starts a long-running command from the README. It drops `npx`, which does not forward signals. */
  start(command: string): Program {
    const program = `cd "$0" && PATH="$PWD/node_modules/.bin:$PATH" && exec ${command.replace(/^npx /, "")}`;
    return new Program("sh", ["-c", program, this.directory]);
  }

  remove(): void {
    fs.rmSync(this.directory, { recursive: true });
  }
}
