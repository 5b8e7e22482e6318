/**
 * An npm registry that offers the packed package, its dependencies as this clone has them, lmdb's binaries and a test's
 * stubs. With it, a test installs `quorate` as a user does, without the network.
 */

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { once } from "node:events";
import fs from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { execFile } from "node:child_process";
import { createRequire } from "node:module";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));

interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
  readonly os?: readonly string[];
  readonly cpu?: readonly string[];
}

/** Some package managers refuse versions that were published in the last days. */
const PUBLISHED = "2020-01-01T00:00:00.000Z";

export class LocalRegistry {
  url = "";
  /** The body of the response for each path. */
  private readonly responses = new Map<string, string | Buffer>();
  private readonly server = createServer((request, response) => {
    const body = this.responses.get(decodeURIComponent(request.url ?? ""));
    response.writeHead(body === undefined ? 404 : 200).end(body ?? "{}");
  });

  /**
   * Offers a tarball of the package, and all that it depends on.
   *
   * @param host - The address on which the registry listens.
   */
  async start(tarball: string, host: string = "127.0.0.1"): Promise<void> {
    await once(this.server.listen(0, host), "listening");
    this.url = `http://${host}:${(this.server.address() as AddressInfo).port}`;
    await this.publishDependencies(await this.publish(tarball), ROOT);
  }

  /** Offers the packages with lmdb's binaries, which the package's `optionalDependencies` name. */
  async publishBinaries(): Promise<void> {
    for (const [name, version] of Object.entries(manifestIn(`${ROOT}/node_modules/lmdb`).optionalDependencies ?? {})) {
      const installed = path.join(ROOT, "node_modules", name);
      // A package manager reads the manifests of other systems' binaries, but must not download them.
      const [, os = "", cpu = ""] = name.split("-");
      if (fs.existsSync(installed)) await this.publishFolder(installed);
      else this.offer({ name, version, os: [os], cpu: [cpu] }, Buffer.alloc(0));
    }
  }

  /** Offers an empty package. The version that is offered last is the latest. */
  async publishStub(name: string, version: string, directory: string): Promise<void> {
    const folder = fs.mkdtempSync(path.join(directory, "stub-"));
    fs.mkdirSync(`${folder}/package`);
    fs.writeFileSync(`${folder}/package/package.json`, JSON.stringify({ name, version }));
    fs.writeFileSync(`${folder}/package/index.js`, "");
    await tar("-C", folder, "-czf", `${folder}/stub.tgz`, "package");
    await this.publish(`${folder}/stub.tgz`);
  }

  close(): void {
    this.server.close();
    this.server.closeAllConnections();
  }

  private async publish(tarball: string): Promise<Manifest> {
    const manifest: Manifest = JSON.parse(String(await tar("-xOf", tarball, "package/package.json")));
    this.offer(manifest, fs.readFileSync(tarball));
    return manifest;
  }

  /** Offers the dependencies of a package, as Node finds them from the folder `from`. */
  private async publishDependencies({ dependencies = {} }: Manifest, from: string): Promise<void> {
    for (const name of Object.keys(dependencies)) {
      const folders = createRequire(`${from}/package.json`).resolve.paths(`${name}/`)!;
      const found = folders.map((folder) => path.join(folder, name)).find((folder) => fs.existsSync(folder));
      await this.publishFolder(found ?? assert.fail(`${name} is not installed`));
    }
  }

  private async publishFolder(folder: string): Promise<void> {
    const manifest = manifestIn(folder);
    const flags = ["-C", folder, "--exclude=node_modules", "--transform=s/^./package/", "-I", "gzip -1", "-c", "."];
    this.offer(manifest, await tar(...flags));
    await this.publishDependencies(manifest, folder);
  }

  private offer(manifest: Manifest, tarball: Buffer): void {
    const { name, version } = manifest;
    const file = `/${name}/-/${path.basename(name)}-${version}.tgz`;
    const integrity = `sha512-${createHash("sha512").update(tarball).digest("base64")}`;
    const release = { ...manifest, dist: { tarball: this.url + file, integrity } };
    const earlier = JSON.parse(String(this.responses.get(`/${name}`) ?? "{}"));
    const packument = {
      name,
      "dist-tags": { latest: version },
      versions: { ...earlier.versions, [version]: release },
      time: { ...earlier.time, [version]: PUBLISHED },
    };
    this.responses.set(file, tarball).set(`/${name}`, JSON.stringify(packument));
  }
}

function manifestIn(folder: string): Manifest {
  return JSON.parse(fs.readFileSync(path.join(folder, "package.json"), "utf8"));
}

async function tar(...args: readonly string[]): Promise<Buffer> {
  return (await promisify(execFile)("tar", args, { encoding: "buffer", maxBuffer: Infinity })).stdout;
}
