/** Three ZooKeeper servers, ours or Apache's, from the same zoo.cfg files. */

import { hasPeer } from "@quorate/testkit/peers/installed";
import { Ensemble, type EnsembleOptions } from "@quorate/testkit/zookeeper-ensemble";

import { OURS } from "../samples.ts";
import { create, ZooKeeperSession } from "./zookeeper-session.ts";

const SETTINGS = ["tickTime=2000", "initLimit=10", "syncLimit=5", "maxClientCnxns=0"];

export interface ServerKind extends EnsembleOptions {
  readonly name: string;
}

const KINDS: readonly ServerKind[] = [{ name: OURS }, { name: "ZooKeeper", apache: "3.9" }];

/** Returns the servers to measure: Quorate and Apache ZooKeeper, or only Quorate if ZooKeeper is not installed. */
export function serverKinds(): readonly ServerKind[] {
  if (hasPeer("zookeeper")) return KINDS;
  console.error('ZooKeeper is not installed: run "npm run peers" for a peer to compare with');
  return KINDS.slice(0, 1);
}

export class ZooKeeperServers extends Ensemble {
  readonly name: string;
  readonly ports: readonly number[] = this.ids.map((id) => this.port(id));
  /** Milliseconds from starting the processes until a client has created the first znode. */
  firstWriteMs = 0;

  /** Resolves when all servers accept clients. */
  static async start(kind: ServerKind): Promise<ZooKeeperServers> {
    const began = performance.now();
    const servers = new ZooKeeperServers(kind);
    await Promise.race(servers.ports.map((port) => servers.write(port)));
    servers.firstWriteMs = performance.now() - began;
    await Promise.all(servers.ports.map((port) => servers.write(port)));
    return servers;
  }

  private constructor(kind: ServerKind) {
    super(kind);
    this.name = kind.name;
    for (const id of this.ids) {
      this.configure(id, this.ids, SETTINGS);
      this.launch(id);
    }
  }

  /** Retries until the server at `port` has created a znode. */
  private async write(port: number): Promise<void> {
    const session = await ZooKeeperSession.openWith(create(`/first-${port}`, 100), this.host, port);
    session.close();
  }
}
