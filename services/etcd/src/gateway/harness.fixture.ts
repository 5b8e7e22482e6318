/** A cluster of three members in this process, and an independent client. */

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";

import { Client, type ClientDuplexStream, credentials, Metadata, type ServiceError } from "@grpc/grpc-js";
import { type Group, type Node } from "@quorate/host";
import { type Address } from "@quorate/net";
import { defaultsOf } from "@quorate/service/settings";
import { ANY_PORT, startService } from "@quorate/testkit/service";
import { until } from "@quorate/testkit/wait";

import { etcd } from "../service.ts";
import { type EtcdResult } from "../state/results.ts";
import { EtcdStore } from "../state/store.ts";
import { bytesOf } from "../wire/binary.ts";
import {
  type EtcdMethod,
  METHODS,
  type PutRequestMessage,
  type RangeRequestMessage,
  type WatchCreateRequest,
  watchCreateRequest,
  type WatchRequest,
  type WatchResponse,
} from "../wire/methods.ts";
import { type EtcdSettings, settings as table } from "../settings.ts";
import { EtcdServer, type EtcdServerOptions } from "./server.ts";

export interface Member {
  readonly name: string;
  readonly node: Node;
  readonly group: Group<EtcdResult>;
  readonly store: EtcdStore;
  readonly server: EtcdServer;
  /** Address of the client port. */
  readonly address: Address;
}

type ServerOptions = Omit<EtcdServerOptions, "node" | "group" | "store" | "founding" | "urlsOf" | "settings"> &
  Partial<EtcdSettings>;

export class TestCluster {
  readonly members = new Map<string, Member>();
  private readonly directory: string;
  private readonly addresses: Map<string, Address>;
  private readonly options: ServerOptions;
  private readonly clients: EtcdClient[] = [];

  private constructor(directory: string, addresses: Map<string, Address>, options: ServerOptions) {
    this.directory = directory;
    this.addresses = addresses;
    this.options = options;
  }

  static async start(names: readonly string[], options: ServerOptions = {}): Promise<TestCluster> {
    const directory = await mkdtemp(path.join(tmpdir(), "quorate-etcd-"));
    const addresses = new Map<string, Address>();
    for (const name of names) addresses.set(name, ANY_PORT);
    const cluster = new TestCluster(directory, addresses, options);
    await Promise.all(names.map((name) => cluster.startMember(name)));
    await cluster.leader();
    return cluster;
  }

  async startMember(name: string): Promise<Member> {
    const { addresses, directory } = this;
    const members = new Map(
      [...addresses.keys()].map((each) => [
        each,
        { peerUrls: [`http://${each}:2380`], clientUrls: [`http://${each}:2379`] },
      ]),
    );
    const started = await startService(
      etcd,
      ({ node, group: own }) => {
        const store = new EtcdStore();
        const group = node.replicate({ ...own, machine: store });
        const settings = { ...defaultsOf(table), ...this.options };
        const server = new EtcdServer({
          settings,
          node,
          group,
          store,
          founding: () => ({ founders: members, salt: "" }),
          urlsOf: (each, at) => (at === "" ? members.get(each) : { peerUrls: [`http://${at}`], clientUrls: [] }),
          ...this.options,
        });
        return { group, store, server, close: () => server.close(0) };
      },
      { name, members: addresses, dataDir: path.join(directory, name) },
    );
    const member = { ...started, name, address: await started.server.listen(ANY_PORT) };
    this.members.set(name, member);
    return member;
  }

  member(name: string): Member {
    const member = this.members.get(name);
    if (member === undefined) throw new RangeError(`${name} does not run`);
    return member;
  }

  /** Waits until all running members follow the same leader, and returns that leader. */
  leader(): Promise<Member> {
    return until("all members follow one leader", () => {
      const running = [...this.members.values()];
      const leader = running.find(({ group }) => group.isLeader);
      const agreed = running.every(({ group }) => group.log.leader === leader?.name);
      return agreed && leader;
    });
  }

  async follower(): Promise<Member> {
    const leader = await this.leader();
    return [...this.members.values()].find((member) => member !== leader)!;
  }

  client(member: Member): EtcdClient {
    const client = new EtcdClient(member.address);
    this.clients.push(client);
    return client;
  }

  /** Stops a member. The default `graceMs` of 1 is almost like a crash. */
  async stop({ name, node, server }: Member, graceMs = 1): Promise<void> {
    this.members.delete(name);
    await node.stop({ graceMs });
    await server.close(0);
  }

  async close(): Promise<void> {
    for (const client of this.clients) client.close();
    await Promise.all([...this.members.values()].map((member) => this.stop(member)));
    await rm(this.directory, { recursive: true, force: true });
  }
}

/** A client's streaming call, which buffers the responses that the test has not read yet. */
class Stream<Request, Response> {
  private readonly call: ClientDuplexStream<Request, Response>;
  private readonly received: Response[] = [];
  private wake: (() => void) | undefined;
  private failure: ServiceError | undefined;
  private ended = false;

  constructor(call: ClientDuplexStream<Request, Response>) {
    this.call = call;
    const changed = (change: () => void): void => {
      change();
      this.wake?.();
    };
    call.on("data", (response: Response) => changed(() => this.received.push(response)));
    call.on("error", (error: ServiceError) => changed(() => (this.failure = error)));
    call.on("end", () => changed(() => (this.ended = true)));
  }

  write(request: Request): void {
    this.call.write(request);
  }

  /** Ends the client's half of the stream. */
  finish(): void {
    this.call.end();
  }

  cancel(): void {
    this.call.on("error", () => {});
    this.call.cancel();
  }

  pause(): void {
    this.call.pause();
  }

  resume(): void {
    this.call.resume();
  }

  /** The next response; `undefined` at the end. */
  async next(): Promise<Response | undefined> {
    for (;;) {
      if (this.received.length > 0) return this.received.shift();
      if (this.failure !== undefined) throw this.failure;
      if (this.ended) return undefined;
      await new Promise<void>((resolve) => (this.wake = resolve));
    }
  }

  /** Whether there is an unread response. */
  get hasNext(): boolean {
    return this.received.length > 0;
  }
}

export class WatchClient extends Stream<WatchRequest, WatchResponse> {
  /** Creates a watcher for a key that is given as a string. */
  create(key: string, request: Partial<WatchCreateRequest> = {}): void {
    const value = watchCreateRequest.create({ key: bytesOf(key), ...request });
    this.write({ requestUnion: { type: "createRequest", value } });
  }

  cancelWatch(watchId: number): void {
    this.write({ requestUnion: { type: "cancelRequest", value: { watchId } } });
  }

  requestProgress(): void {
    this.write({ requestUnion: { type: "progressRequest", value: {} } });
  }

  async response(): Promise<WatchResponse> {
    const response = await this.next();
    if (response === undefined) throw new Error("the stream has ended");
    return response;
  }

  /** The next `count` events of any watcher, as `id put key@revision`. */
  async events(count: number): Promise<string[]> {
    const events: string[] = [];
    while (events.length < count) {
      const { watchId, events: some } = await this.response();
      for (const { type, kv } of some) {
        const key = Buffer.from(kv!.key).toString("latin1");
        events.push(`${watchId} ${type === 0 ? "put" : "delete"} ${key}@${kv!.modRevision}`);
      }
    }
    return events;
  }
}

export class EtcdClient {
  private readonly client: Client;

  constructor({ host, port }: Address) {
    this.client = new Client(`${host}:${port}`, credentials.createInsecure(), {
      "grpc.max_receive_message_length": -1,
    });
  }

  call<Request, Response>(
    { path, request: requests, response: responses }: EtcdMethod<Request, Response>,
    request: Partial<Request>,
    metadata: Readonly<Record<string, string>> = {},
  ): Promise<Response> {
    return new Promise((resolve, reject) => {
      this.client.makeUnaryRequest(
        path,
        (value: Request) => Buffer.from(requests.toBytes(value)),
        (bytes) => responses.decode(bytes),
        requests.create(request),
        metadataOf(metadata),
        (error, response) => {
          if (error === null) resolve(response!);
          else reject(error);
        },
      );
    });
  }

  open<Request, Response>(
    { path, request: requests, response: responses }: EtcdMethod<Request, Response>,
    metadata: Readonly<Record<string, string>> = {},
  ): ClientDuplexStream<Request, Response> {
    return this.client.makeBidiStreamRequest(
      path,
      (value: Request) => Buffer.from(requests.toBytes(value)),
      (bytes) => responses.decode(bytes),
      metadataOf(metadata),
    );
  }

  put(key: string, value: string | Uint8Array, more: Partial<PutRequestMessage> = {}) {
    const request = { key: bytesOf(key), value: Buffer.from(value), ...more };
    return this.call(METHODS.put, request);
  }

  range(key: string, more: Partial<RangeRequestMessage> = {}, metadata = {}) {
    const request = { key: bytesOf(key), ...more };
    return this.call(METHODS.range, request, metadata);
  }

  delete(key: string, rangeEnd = "") {
    const request = { key: bytesOf(key), rangeEnd: bytesOf(rangeEnd) };
    return this.call(METHODS.deleteRange, request);
  }

  compact(revision: number, physical = false) {
    const request = { revision, physical };
    return this.call(METHODS.compact, request);
  }

  grant(ttl: number, id = "") {
    return this.call(METHODS.leaseGrant, { ttl, id });
  }

  timeToLive(id: string, keys = false) {
    const request = { id, keys };
    return this.call(METHODS.leaseTimeToLive, request);
  }

  watch(metadata = {}): WatchClient {
    return new WatchClient(this.open(METHODS.watch, metadata));
  }

  keepAlive(metadata = {}) {
    return new Stream(this.open(METHODS.leaseKeepAlive, metadata));
  }

  close(): void {
    this.client.close();
  }
}

function metadataOf(entries: Readonly<Record<string, string>>): Metadata {
  const metadata = new Metadata();
  for (const [name, value] of Object.entries(entries)) metadata.set(name, value);
  return metadata;
}
