/** Creates the backend that matches the protocol of the given addresses. */

import type { ClientTls } from "@quorate/calls";

import type { Addresses } from "./addresses.ts";
import { deferredService } from "./deferred-service.ts";
import type { Link } from "./etcd/endpoints.ts";
import type { Service } from "./service.ts";
import { ZooKeeper } from "./zookeeper/zookeeper.ts";

export interface ServiceOptions {
  readonly tls?: ClientTls | undefined;
  readonly user?: string | undefined;
  readonly password?: string | undefined;
  readonly timeoutMs: number;
  readonly link?: Link | undefined;
}

export function serviceAt(
  { protocol, endpoints, isSecure, chroot }: Addresses,
  { user, password, timeoutMs, link, ...options }: ServiceOptions,
): Service {
  const tls = options.tls ?? (isSecure ? {} : undefined);
  const common = { endpoints, tls, user, password, timeoutMs };
  switch (protocol) {
    case "etcd": {
      // Reading the schemas of etcd's messages takes longer than loading all the rest of the client.
      const loading = import("./etcd/etcd.ts").then(({ Etcd }) => new Etcd({ ...common, link }));
      return deferredService(loading, true);
    }
    case "zookeeper":
      return new ZooKeeper({ ...common, chroot });
  }
}
