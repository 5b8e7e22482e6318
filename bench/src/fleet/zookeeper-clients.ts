/**
 * The benchmark's ZooKeeper clients. Each keeps a session alive with pings and has two one-shot watches, which it
 * registers again after a reconnect.
 */

import * as zk from "@quorate/zookeeper/client";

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

const SET_WATCHES = 101;

export const zookeeper: Protocol = {
  reportsEachVersion: false,
  client: (options) => new ZooKeeperClient(options),
  operator(endpoints) {
    const session = { sessionMs: 40_000, timeoutMs: CALL_MS, lastZxid: 0 };
    const options = { ...session, onEvent: () => {}, onClose: () => {} };
    const open = async (at: string) => (await zk.ClientConnection.open(at, options)).connection;
    const link = new Link(endpoints, 0, open);
    const call = (operation: zk.Operation) => link.use((each) => request(each, operation));
    return {
      prepare: async () => {
        for (const path of [REGISTRY, SHARED_KEY]) await call(zk.create(path));
      },
      change: async (key) => zk.readStat((await call(zk.setData(key, VALUE))).body).version,
      registered: async () => {
        await call(zk.sync(REGISTRY));
        return zk.readStat((await call(zk.read("exists", REGISTRY))).body).numChildren;
      },
      close: () => link.close(),
    };
  },
};

class ZooKeeperClient implements Client {
  private readonly options: ClientOptions;
  private readonly link: Link<zk.ClientConnection>;
  private session: zk.SessionKey | undefined;
  private lastZxid = 0;
  /** For each path, the callback for its next watch event. */
  private readonly listeners = new Map<string, () => void>();
  /** The paths with a watch that has not fired. */
  private readonly watched = new Set<string>();

  constructor(options: ClientOptions) {
    this.options = options;
    this.link = new Link(options.endpoints, options.number, (at) => this.open(at));
  }

  async join(): Promise<void> {
    const { number } = this.options;
    await this.call(zk.create(`${REGISTRY}/${number}`, { data: VALUE, flags: zk.EPHEMERAL }));
    void this.ping();
    await this.call(zk.create(ownKey(number)));
    await Promise.all([this.watch(ownKey(number)), this.watch(SHARED_KEY)]);
  }

  close(): void {
    this.link.close();
  }

  private async open(endpoint: string): Promise<zk.ClientConnection> {
    const { connection, session } = await zk.ClientConnection.open(endpoint, {
      session: this.session,
      sessionMs: this.options.ttlMs,
      lastZxid: this.lastZxid,
      timeoutMs: CALL_MS,
      onEvent: (path) => this.listeners.get(path)?.(),
      onClose: () => void this.reconnect(),
    });
    if (session === undefined) {
      this.options.onLoss("its session has expired");
      this.close();
    } else if (this.watched.size > 0) await connection.request(this.setWatches());
    this.session = session;
    return connection;
  }

  private reconnect(): Promise<void> {
    return this.link.use((each) => (each.isOpen ? Promise.resolve() : Promise.reject(new Error())));
  }

  private setWatches(): zk.Operation {
    return zk.operation(SET_WATCHES, (out) => {
      out.long(this.lastZxid);
      for (const paths of [[...this.watched], [], []]) out.vector(paths, (_, at) => out.text(at));
    });
  }

  private async ping(): Promise<never> {
    for (;;) {
      await pause(this.options.ttlMs / RENEWALS_PER_TTL);
      await this.link.use((connection) => connection.ping());
    }
  }

  /** Watches a path: reads it, and reads it again after each event. Resolves after the first read. */
  private async watch(path: string): Promise<void> {
    const fired = new Promise<void>((resolve) => this.listeners.set(path, resolve));
    const { body } = await this.call(zk.read("getData", path, true));
    this.watched.add(path);
    this.options.onVersion(path, zk.readNode(body).stat.version);
    void fired.then(() => {
      this.watched.delete(path);
      return this.watch(path);
    });
  }

  private async call(operation: zk.Operation): Promise<zk.Reply> {
    const reply = await this.link.use((connection) => request(connection, operation));
    this.lastZxid = Math.max(this.lastZxid, reply.zxid);
    return reply;
  }
}

/** @throws Error for every error code except `nodeExists`, which a retried create can return */
async function request(connection: zk.ClientConnection, operation: zk.Operation): Promise<zk.Reply> {
  const reply = await connection.request(operation);
  if (reply.code !== zk.Code.ok && reply.code !== zk.Code.nodeExists) throw new Error(`code ${reply.code}`);
  return reply;
}
