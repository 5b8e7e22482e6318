/**
 * Who may call which route of the transaction manager. The manager has no users of its own, so it must not give access
 * to keys that etcd's authentication protects.
 */

import assert from "node:assert/strict";

import { type AccessTable, byStatus, headersOf, post, SECRET } from "@quorate/testkit/access";
import { until } from "@quorate/testkit/wait";

const paths = (names: string): string => names.replaceAll(/\S+/g, "/transactions/$&");

export const access: AccessTable = () => ({
  // etcd's access table enables authentication in every key space.
  flags: { keyspaces: "space" },
  open: async ({ http = "" }) => {
    const ledger = await until(async () => {
      const view = (await (await fetch(`http://${http}/transactions`)).json()) as { ledger: string };
      return view.ledger !== "" && view.ledger;
    });
    let count = 0;
    const txOf = (name: string): string => `q.${name}.${(Date.now() + 60_000).toString(36)}.${count++}`;
    const work = { reads: [], writes: [{ key: SECRET, value: "" }] };
    const commit = (): object => ({ tx: txOf(ledger), participants: [], keyspaces: { etcd: work } });
    const onKeys: Readonly<Record<string, () => object>> = {
      "/transactions/read": () => ({ keyspace: "etcd", key: SECRET, isPrefix: true }),
      "/transactions/commit": commit,
      "/transactions/commit-all": () => ({ transactions: [commit()] }),
      "/transactions/branch/prepare": () => ({ keyspace: "space", tx: txOf("other"), work }),
    };
    return [
      {
        port: "http",
        rules: {
          anonymous: `/transactions ${paths("latest abort committed branch/settle branch/in-doubt")}`,
          operator: paths("list show resolve abandon acknowledge register participants unregister"),
        },
        admits: byStatus(http),
      },
      {
        port: "http",
        rules: { none: Object.keys(onKeys).join(" ") },
        admits: async (path, role) => {
          const response = await post(http + path, onKeys[path]!(), headersOf(role));
          const text = await response.text();
          assert.ok(response.ok, text);
          return !/restricted|transactions have no user/.test(text);
        },
      },
    ];
  },
});
