/** Each command that runs a server finds its data where each release has put it, without any further setting. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";

import { ownAddress } from "@quorate/testkit/addresses";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { Program } from "@quorate/testkit/programs";
import { CURRENT, testOnReleases } from "@quorate/testkit/releases";
import { connect } from "quorate";

/**
 * Returns a command's arguments, and the address for its clients unless it prints that. The command runs in `folder`.
 */
type Setup = (host: string, folder: string) => readonly [args: string, address?: string];

const COMMANDS: Readonly<Record<string, Setup>> = {
  up: () => ["--port-base 0"],
  serve: (host) => [`--name n1 --data-dir data --host ${host}`, `${host}:7502`],
  etcd: (host) => {
    const [clients, peers] = [`http://${host}:2379`, `http://${host}:2380`];
    const urls = `--listen-client-urls ${clients} --advertise-client-urls ${clients} --listen-peer-urls ${peers}`;
    return [`${urls} --initial-advertise-peer-urls ${peers} --initial-cluster default=${peers}`, `${host}:2379`];
  },
  zookeeper: (host, folder) => {
    const lines = ["dataDir=data", "clientPort=2181", `clientPortAddress=${host}`, "admin.enableServer=false"];
    fs.writeFileSync(path.join(folder, "zoo.cfg"), lines.join("\n"));
    return ["zoo.cfg", `zookeeper://${host}:2181`];
  },
};

for (const [command, setup] of Object.entries(COMMANDS)) {
  testOnReleases(`quorate ${command} goes on with its data`, async (release, t) => {
    const cwd = temporaryDirectory(t);
    const [args, address] = setup(ownAddress(), cwd);
    for (const [each, expected] of [
      [release, undefined],
      [CURRENT, release.name],
    ] as const) {
      const server = new Program(process.execPath, [each.command, command, ...args.split(" ")], {}, { cwd });
      atEnd(t, () => server.killed());
      const q = connect(address ?? (await server.prints(/etcdctl --endpoints (\S+)/))[1]);
      const { value } = await server.until("the server answers", async () => ({ value: await q.get("writer") }));
      assert.equal(value, expected);
      await q.put("writer", each.name);
      await q.close();
      await server.interrupt();
    }
  });
}
