/**
 * Bytes committed per second, and elections, when the links between three members carry 10 Mbit/s and take 150 ms each
 * way. Compares Quorate with etcd 3.5 in the same run; both have an election timeout of one second.
 *
 *     npm run bench -w bench -- slow-links
 */

import { once } from "node:events";
import net from "node:net";

import { withCluster } from "@quorate/testkit/cluster";
import { Network } from "@quorate/testkit/network";
import { EtcdCluster } from "@quorate/testkit/peers/etcd";
import { withServers } from "@quorate/testkit/servers";

import { report } from "../report.ts";

const SPEED = { bitsPerSecond: 10e6, delayMs: 150 };
const MS = Number(process.env["QUORATE_BENCH_MS"] ?? 10_000);
const LOADS = [
  { at: "leader", clients: 1, bytes: 1_000_000 },
  { at: "leader", clients: 20, bytes: 100_000 },
  { at: "follower", clients: 20, bytes: 100_000 },
] as const;

type Endpoints = Readonly<Record<"leader" | "follower", string>>;

/** Puts a value of the given size. Returns the Raft term in the response, or undefined if the put failed. */
async function put(endpoint: string, bytes: number): Promise<number | undefined> {
  const body = JSON.stringify({ key: btoa("key"), value: "AAAA".repeat(Math.ceil(bytes / 3)) });
  const response = await fetch(`http://${endpoint}/v3/kv/put`, { method: "POST", body });
  const { header } = (await response.json()) as { header?: { raft_term: string } };
  return header && Number(header.raft_term);
}

async function measure(endpoints: Endpoints) {
  const results = [];
  for (const { at, clients, bytes } of LOADS) {
    const terms = new Set([await put(endpoints[at], 1)]);
    const began = performance.now();
    let [written, failed] = [0, 0];
    const client = async (): Promise<void> => {
      while (performance.now() < began + MS) {
        const term = await put(endpoints[at], bytes);
        if (term === undefined) failed++;
        else written += bytes;
        terms.add(term);
      }
    };
    await Promise.all(Array.from({ length: clients }, client));
    terms.delete(undefined);
    results.push({ rate: written / (performance.now() - began), failed, elections: terms.size - 1 });
  }
  return results;
}

/**
 * An etcd cluster with a throttled link between each pair of members. etcd has only one address per peer, so a router
 * listens there and forwards each connection through the link for its sender.
 */
class RoutedEtcd extends EtcdCluster {
  readonly network = new Network(this.names);
  private readonly routers: net.Server[] = [];

  async open(): Promise<void> {
    await this.network.open((name) => ({ host: this.host, port: this.port(name) + 101 }));
    for (const to of this.names) {
      const router = net.createServer({ noDelay: true }, (client) => {
        client.on("error", () => {}).once("data", (head) => this.route(client, head, to));
      });
      this.routers.push(router.listen(this.port(to) + 1, this.host));
      await once(router, "listening");
      this.launch(to, this.port(to) + 101);
    }
    for (const name of this.names) await this.serving(name);
  }

  override async stop(): Promise<void> {
    await super.stop();
    for (const router of this.routers) router.close();
    await this.network.close();
  }

  /**
   * Routes a peer connection through its sender's link. Probes and version requests name no sender, so they use the
   * first other member's link.
   */
  private route(client: net.Socket, head: Buffer, to: string): void {
    const port = Number(/^x-peerurls:.*:(\d+)/im.exec(head.toString("latin1"))?.[1]);
    const others = this.names.filter((name) => name !== to);
    const from = others.find((name) => this.port(name) + 1 === port) ?? others[0]!;
    const [host, proxyPort] = this.network.address(from, to).split(":");
    const proxy = net.connect({ host, port: Number(proxyPort), noDelay: true });
    proxy.on("error", () => client.destroy()).write(head);
    client.pipe(proxy).pipe(client);
  }
}

const ours = await withCluster({ proxied: true, flags: ["--election-ms", "1000"] }, async (cluster) => {
  const leader = await cluster.leader();
  cluster.network.throttle(SPEED);
  return measure({ leader: cluster.etcd(leader), follower: cluster.etcd(cluster.others(leader)[0]!) });
});
const theirs = await withServers(new RoutedEtcd({ members: 3 }), async (etcd) => {
  await etcd.open();
  const leader = await etcd.leader();
  etcd.network.throttle(SPEED);
  const follower = etcd.names.find((name) => name !== leader);
  return measure({ leader: etcd.endpoint(leader), follower: etcd.endpoint(follower) });
});
report(
  "Puts at 10 Mbit/s (1,250 kB/s) and 150 ms each way: Quorate / etcd 3.5",
  LOADS.map(({ at, clients, bytes }, i) => {
    const [own, peer] = [ours[i]!, theirs[i]!];
    return {
      puts: `${clients} × ${bytes / 1000} kB at a ${at}`,
      "kB/s": `${Math.round(own.rate)} / ${Math.round(peer.rate)}`,
      ratio: (own.rate / peer.rate).toFixed(2),
      failed: `${own.failed} / ${peer.failed}`,
      elections: `${own.elections} / ${peer.elections}`,
    };
  }),
);
