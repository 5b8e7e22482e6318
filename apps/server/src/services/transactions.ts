/** The transaction manager on a node, and the key spaces that it brings, each a group of its own. */

import { formatAddress, parseAddress } from "@quorate/net";
import { Ledger, TransactionServer } from "@quorate/transactions";
import { Registry } from "prom-client";

import type { PreparedService, ServiceHost } from "../service.ts";
import { KEYSPACE_PREFIX, type TransactionsSettings } from "./catalogue.ts";
import { type EtcdService, prepareEtcd } from "./etcd.ts";
import { transactionOperations } from "./transaction-operations.ts";

/** Ids of the groups of key spaces, in the order of the setting. */
export const FIRST_KEYSPACE = 21;
const QUOTA_BYTES = 2 ** 31;

export function prepareTransactions(
  host: ServiceHost,
  { keyspaces: names }: TransactionsSettings,
): PreparedService {
  const { node } = host;
  const ledger = new Ledger();
  const group = node.replicate({ ...host.group, machine: ledger });
  const spaces = new Map(names.map((name, index) => [name, prepareKeyspace(host, name, index)]));
  const own = Array.from(spaces, ([name, { keyspace }]) => [name, keyspace] as const);
  const keyspaces = new Map([...host.keyspaces, ...own]);
  const { denialOf } = host;
  const server = new TransactionServer({ node, group, ledger, keyspaces, denialOf });
  return {
    listen: async () => {
      const addresses = Array.from(spaces, async ([name, space]) => {
        return [`keyspace-${name}`, (await space.listen())["etcd"]!] as const;
      });
      const ports = await Promise.all(addresses);
      const first = ports[0]?.[1];
      // Other members derive the ports of all key spaces from the first.
      return { ...(first && { keyspaces: first }), ...Object.fromEntries(ports) };
    },
    close: async (graceMs) => {
      await server.close();
      await Promise.all(Array.from(spaces.values(), (space) => space.close(graceMs)));
    },
    figures: () => server.figures(),
    routes: server.routes,
    operations: transactionOperations(server),
  };
}

/** A store that etcd clients use at a port of its own. */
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
    group: { ...host.group, id: FIRST_KEYSPACE + index, name: KEYSPACE_PREFIX + name },
  };
  return prepareEtcd(own, { quotaBytes: QUOTA_BYTES }, new Registry());
}
