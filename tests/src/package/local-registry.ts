/**
 * An npm registry on the loopback interface that offers the packed package, lmdb's binaries and a test's stubs. With
 * it, a test installs `quorate` by name as a user does, without the network.
 */

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { once } from "node:events";
import fs from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import path from "node:path";

import { run } from "@quorate/testkit/programs";

import { COMMAND_MS, packInto, ROOT } from "./installed-package.ts";

interface Manifest {
  readonly name: string;
  readonly version: string;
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

  /** @param directory - An empty directory for the tarballs. */
  async start(directory: string): Promise<void> {
    await once(this.server.listen(0, "127.0.0.1"), "listening");
    this.url = `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
    const { optionalDependencies = {} } = await this.publish(await packInto(directory));
    for (const [name, version] of Object.entries(optionalDependencies)) {
      const installed = path.join(ROOT, "node_modules", name);
      if (fs.existsSync(installed)) {
        fs.cpSync(installed, path.join(directory, "package"), { recursive: true });
        await tar("-C", directory, "-I", "gzip -1", "-cf", `${directory}/binary.tgz`, "package");
        await this.publish(`${directory}/binary.tgz`);
      } else {
        // A package manager reads the manifests of other systems' binaries, but must not download them.
        const [, os = "", cpu = ""] = name.split("-");
        this.offer({ name, version, os: [os], cpu: [cpu] }, Buffer.alloc(0));
      }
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
    const manifest: Manifest = JSON.parse(await tar("-xOf", tarball, "package/package.json"));
    this.offer(manifest, fs.readFileSync(tarball));
    return manifest;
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

async function tar(...args: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await run("tar", args, "", COMMAND_MS);
  assert.equal(status, 0, stderr);
  return stdout;
}
