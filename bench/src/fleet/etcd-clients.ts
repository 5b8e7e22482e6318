/**
 * The benchmark's etcd clients. Each keeps a lease alive and has two watchers, which resume where they left off after a
 * reconnect.
 */

import { type EtcdMethod, METHODS, watchCreateRequest } from "@quorate/etcd/wire";
import { GrpcConnection } from "@quorate/grpc/client";

import { Link, pause } from "./link.ts";
import {
  CALL_MS,
  type Client,
  type ClientOptions,
  ownKey,
  type Protocol,
  REGISTRY,
  RENEWALS_PER_TTL,
  SHARED_KEY,
  VALUE,
} from "./protocol.ts";

const value = Buffer.from(VALUE);

export const etcd: Protocol = {
  reportsEachVersion: true,
  client: (options) => new EtcdClient(options),
  operator(endpoints) {
    const link = linkTo(endpoints, 0);
    return {
      prepare: async () => {},
      change: async (key) => {
        const put = { key: Buffer.from(key), value, prevKv: true };
        const { prevKv } = await call(link, METHODS.put, put);
        return (prevKv?.version ?? 0) + 1;
      },
      registered: async () => {
        const [key, rangeEnd] = [Buffer.from(`${REGISTRY}/`), Buffer.from(`${REGISTRY}0`)];
        return (await call(link, METHODS.range, { key, rangeEnd, countOnly: true })).count;
      },
      close: () => link.close(),
    };
  },
};

class EtcdClient implements Client {
  private readonly options: ClientOptions;
  private readonly link: Link<GrpcConnection>;
  /**
   * For each key, the revision at which its watcher resumes after a reconnect. Empty until the first watchers are
   * created.
   */
  private readonly next = new Map<string, number>();

  constructor(options: ClientOptions) {
    this.options = options;
    this.link = linkTo(options.endpoints, options.number);
  }

  async join(): Promise<void> {
    const { link, options } = this;
    const { id: lease } = await call(link, METHODS.leaseGrant, { ttl: options.ttlMs / 1000 });
    void link.use((connection) => this.renew(connection, lease));
    const key = Buffer.from(`${REGISTRY}/${options.number}`);
    await call(link, METHODS.put, { key, value, lease });
    await new Promise<void>((resolve) => {
      void link.use((connection) => this.watch(connection, resolve));
    });
  }

  close(): void {
    this.link.close();
  }

  private async renew(connection: GrpcConnection, id: string): Promise<void> {
    const { send, responses } = connection.stream(METHODS.leaseKeepAlive);
    send({ id });
    for await (const { ttl } of responses) {
      if (ttl <= 0) return this.options.onLoss("its lease has expired");
      await pause(this.options.ttlMs / RENEWALS_PER_TTL);
      send({ id });
    }
    throw new Error("the renewals have ended");
  }

  private async watch(connection: GrpcConnection, onCreated: () => void): Promise<void> {
    const { next, options } = this;
    const keys = [ownKey(options.number), SHARED_KEY];
    const { send, responses } = connection.stream(METHODS.watch);
    for (const key of keys) {
      const watcher = { key: Buffer.from(key), startRevision: next.get(key) ?? 0 };
      send({ requestUnion: { type: "createRequest", value: watchCreateRequest.create(watcher) } });
    }
    for await (const { header, created, canceled, watchId, events } of responses) {
      if (canceled) return options.onLoss("its watcher was cancelled");
      const key = keys[watchId]!;
      if (created && !next.has(key)) next.set(key, header!.revision + 1);
      if (next.size === keys.length) onCreated();
      for (const { kv } of events) {
        next.set(key, kv!.modRevision + 1);
        options.onVersion(key, kv!.version);
      }
    }
    throw new Error("the watch has ended");
  }
}

function linkTo(endpoints: readonly string[], first: number): Link<GrpcConnection> {
  return new Link(endpoints, first, (at) => GrpcConnection.open(at, { timeoutMs: CALL_MS }));
}

function call<Request, Response>(
  link: Link<GrpcConnection>,
  method: EtcdMethod<Request, Response>,
  fields: Partial<Request>,
): Promise<Response> {
  return link.use(async (connection) => {
    const request = method.request.create(fields);
    const { response, message } = await connection.unary(method, request, { timeoutMs: CALL_MS });
    if (response === undefined) throw new Error(message);
    return response;
  });
}
