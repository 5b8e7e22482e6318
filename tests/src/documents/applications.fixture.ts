/**
 * Runs an application's processes in their own folder. The application gets the packed `quorate` package, its
 * third-party dependencies, and a database.
 */

import fs from "node:fs";
import path from "node:path";
import type { TestContext } from "node:test";

import { atEnd } from "@quorate/testkit/cleanup";
import { peerFile } from "@quorate/testkit/peers/installed";
import type { Variables } from "@quorate/testkit/programs";
import { Servers } from "@quorate/testkit/servers";

import { type InstalledPackage, ROOT } from "../package/installed-package.ts";

export class Application extends Servers<string> {
  private readonly variables: Variables;

  /** @param peer - The name, in `tools/peers.sh`, of the third-party packages that the application needs. */
  constructor(t: TestContext, installed: InstalledPackage, peer: string, databaseUrl: string) {
    super();
    atEnd(t, () => this.stop());
    this.variables = { HOST: this.host, DATABASE_URL: databaseUrl };
    const modules = path.join(this.directory, "node_modules");
    fs.cpSync(path.join(installed.directory, "node_modules"), modules, { recursive: true, verbatimSymlinks: true });
    // The commands come from the peer's packages, and lmdb's binary from the clone.
    for (const name of [".bin", "@lmdb"]) fs.rmSync(`${modules}/${name}`, { recursive: true, force: true });
    fs.symlinkSync(path.join(ROOT, "node_modules/@lmdb"), `${modules}/@lmdb`);
    const others = peerFile(peer, "node_modules");
    for (const name of fs.readdirSync(others).filter((each) => !fs.existsSync(`${modules}/${each}`))) {
      fs.symlinkSync(`${others}/${name}`, `${modules}/${name}`);
    }
  }

  /** Resolves when the program answers at the port in `PORT`. */
  async start(name: string, command: readonly string[], variables: Variables): Promise<void> {
    this.add(name, this.spawn(name, command, { ...this.variables, ...variables }));
    const url = `http://${this.host}:${variables["PORT"]}`;
    await this.started(name, () =>
      fetch(url)
        .then(({ body }) => body?.cancel())
        .then(
          () => true,
          () => false,
        ),
    );
  }
}
