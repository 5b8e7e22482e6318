/**
 * Sets up the transaction manager on a node, and its additional key spaces. Each key space is a consensus group of its
 * own.
 */

import { once } from "node:events";
import net from "node:net";

import { Ledger } from "@quorate/commit/ledger";
import { type EtcdService, EtcdStore, prepareEtcd } from "@quorate/etcd";
import { etcd } from "@quorate/etcd/service";
import { type Address, formatAddress, parseAddress } from "@quorate/net";
import type { PreparedService, ServiceHost } from "@quorate/service";
import { defaultsOf } from "@quorate/service/settings";
import { Registry } from "prom-client";

import { transactionOperations } from "./operations.ts";
import { TransactionServer } from "./server.ts";
import { KEYSPACE_PREFIX, type TransactionsSettings } from "./settings.ts";

const BLOCK_ATTEMPTS = 20;

export function prepare(host: ServiceHost, { keyspaces: names }: TransactionsSettings): PreparedService {
  const { node } = host;
  const ledger = new Ledger();
  const group = node.replicate({ ...host.group, machine: ledger });
  let first = host.listenAt("keyspaces");
  const shared: ServiceHost = { ...host, listenAt: () => first };
  const spaces = new Map(names.map((name, index) => [name, prepareKeyspace(shared, name, index)]));
  const own = Array.from(spaces, ([name, { keyspace }]) => [name, keyspace] as const);
  // The cast is safe because `uses` returns the result of etcd's `prepare`.
  const main = host.uses(etcd.name) as EtcdService | undefined;
  const keyspaces = new Map(main === undefined ? own : [[etcd.name, main.keyspace], ...own]);
  const { denialOf, clock } = host;
  const server = new TransactionServer({ node, group, ledger, keyspaces, denialOf, clock });
  return {
    listen: async () => {
      if (first.port === 0 && names.length > 1) first = await freeBlock(first.host, names.length);
      const addresses = Array.from(spaces, async ([name, space]) => {
        return [`keyspace-${name}`, (await space.listen())["etcd"]!] as const;
      });
      const ports = await Promise.all(addresses);
      const bound = ports[0]?.[1];
      // Announce the first key space's port under the name `keyspaces`. Other members derive the ports of all key
      // spaces from it.
      return { ...(bound && { keyspaces: bound }), ...Object.fromEntries(ports) };
    },
    close: async (graceMs) => {
      await server.close(graceMs);
      await Promise.all(Array.from(spaces.values(), (space) => space.close(graceMs)));
    },
    stats: () => server.stats(),
    alarms: () => [...spaces.values()].flatMap((space) => space.alarms()),
    size: (of) => [...spaces].find(([name]) => KEYSPACE_PREFIX + name === of)?.[1].size?.(),
    views: [...spaces.values()].flatMap((space) => space.views ?? []),
    routes: server.routes,
    operations: transactionOperations(server),
  };
}

export function machine(index: number): Ledger | EtcdStore {
  return index === 0 ? new Ledger() : new EtcdStore();
}

/** Sets up one additional key space: an etcd store that etcd clients reach at its own port. */
function prepareKeyspace(host: ServiceHost, name: string, index: number): EtcdService {
  const shift = (port: number): number => (port === 0 ? 0 : port + index);
  const own: ServiceHost = {
    ...host,
    listenAt: () => {
      const first = host.listenAt("keyspaces");
      return { ...first, port: shift(first.port) };
    },
    addressOf: (member, port) => {
      if (port !== "etcd") return host.addressOf(member, port);
      const first = parseAddress(host.addressOf(member, "keyspaces"))!;
      return formatAddress({ ...first, port: shift(first.port) });
    },
    group: { ...host.group, id: host.group.id + 1 + index, name: KEYSPACE_PREFIX + name },
  };
  const settings = {
    ...host.settingsOf(etcd),
    member: undefined,
    etcdAdvertiseUrls: [],
    etcdMetricsUrls: [],
    // A key space has its own users. Their tokens must not be valid for the main etcd store, and they must not change
    // the cluster's members.
    authToken: defaultsOf(etcd.settings).authToken,
    etcdClientsAreOperators: false,
  };
  return prepareEtcd(own, settings, new Registry());
}

/** Finds `count` consecutive ports that are free right now, and returns the first. Returns port 0 if it finds none. */
async function freeBlock(host: string, count: number): Promise<Address> {
  for (let attempt = 0; attempt < BLOCK_ATTEMPTS; attempt++) {
    const probes = Array.from({ length: count }, () => net.createServer((peer) => peer.destroy()));
    try {
      let port = 0;
      for (const [index, probe] of probes.entries()) {
        await once(probe.listen({ host, port: port + index }), "listening");
        // The cast is safe, because a listening TCP server never has a string as its address.
        port ||= (probe.address() as net.AddressInfo).port;
      }
      return { host, port };
    } catch {
      // One of the ports is in use, so try again. Any other error will be reported when the key spaces listen.
    } finally {
      await Promise.all(probes.map((probe) => once(probe.close(), "close")));
    }
  }
  return { host, port: 0 };
}
