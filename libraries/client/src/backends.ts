/** Creates the backend that matches the protocol of the given addresses. */

import type { ClientTls } from "@quorate/calls";
import { type Server, withLogin } from "@quorate/postgres";

import type { Addresses } from "./addresses.ts";
import { deferredBackend } from "./deferred-backend.ts";
import type { Link } from "./etcd/endpoints.ts";
import type { Backend } from "./backend.ts";
import type { Store } from "./store/store.ts";
import { ZooKeeper } from "./zookeeper/zookeeper.ts";

export interface BackendOptions {
  readonly tls?: ClientTls | undefined;
  readonly user?: string | undefined;
  readonly password?: string | undefined;
  readonly timeoutMs: number;
  readonly useTimeline?: boolean | undefined;
  readonly link?: Link | undefined;
}

export function backendAt(
  { protocol, endpoints, isSecure, chroot, servers = [], isDefault }: Addresses,
  { user, password, timeoutMs, link, ...options }: BackendOptions,
): Backend {
  const tls = options.tls ?? (isSecure ? {} : undefined);
  const common = { endpoints, tls, user, password, timeoutMs };
  switch (protocol) {
    case "etcd": {
      // Reading the schemas of etcd's messages takes longer than loading all the rest of the client.
      const loading = import("./etcd/etcd.ts").then(({ Etcd }) => new Etcd({ ...common, link, isDefault }));
      return deferredBackend(loading, true);
    }
    case "zookeeper":
      return new ZooKeeper({ ...common, chroot });
    case "postgres": {
      const logins = servers.map((server) => withLogin(server, common));
      const useTimeline = options.useTimeline ?? servers.every(usesTimeline);
      return backendOn(
        import("./store/postgres.ts").then(({ PostgresStore }) => new PostgresStore(logins, timeoutMs, useTimeline)),
        timeoutMs,
      );
    }
    case "memory":
      return backendOn(
        import("./store/memory.ts").then(({ MemoryStore }) => new MemoryStore(endpoints[0]!)),
        timeoutMs,
      );
  }
}

function backendOn(loading: Promise<Store>, timeoutMs: number): Backend {
  const both = Promise.all([import("./store/store-backend.ts"), loading]);
  return deferredBackend(
    both.then(([{ StoreBackend }, store]) => new StoreBackend(store, timeoutMs)),
    true,
  );
}

/** Reads the `useTimeline` option from an address, where the `quorate` command can be given it too. */
function usesTimeline(server: Server): boolean {
  const [, value = "true"] = /[?&]use_timeline=([^&]*)/.exec(server.settings().connectionString ?? "") ?? [];
  if (value !== "true" && value !== "false") throw new TypeError("use_timeline in the address must be true or false");
  return value === "true";
}
