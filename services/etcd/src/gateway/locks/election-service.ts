/** etcd's Election service, with the same keys as `etcdctl elect` and etcd's client library for Go. */

import { type ServerCall, Status } from "@quorate/grpc";

import { requestCommand } from "../../state/commands.ts";
import { FAILURES } from "../../state/errors.ts";
import { type EtcdStore } from "../../state/store.ts";
import { type Binary, binaryOf, bytesOf, prefixEnd } from "../../wire/binary.ts";
import { type KeyValue } from "../../wire/kv.ts";
import { type LeaderKeyMessage, METHODS, type RequestOpMessage } from "../../wire/methods.ts";
import { type AccessCheck, type Callers } from "../auth/callers.ts";
import { StreamUser } from "../auth/stream-user.ts";
import { type Calls, fail } from "../calls.ts";
import { type Headers } from "../headers.ts";
import { type LeaderGate, type StreamHandler } from "../leader-gate.ts";
import { type WatchHub } from "../watch/watch-hub.ts";
import { KeyListener } from "./key-listener.ts";
import { changeOf, deletionOf, type Queue } from "./queue.ts";

export class ElectionService {
  private readonly store: EtcdStore;
  private readonly hub: WatchHub;
  private readonly queue: Queue;
  private readonly calls: Calls;
  private readonly callers: Callers;
  private readonly headers: Headers;

  constructor(store: EtcdStore, hub: WatchHub, queue: Queue, calls: Calls, callers: Callers, headers: Headers) {
    this.store = store;
    this.hub = hub;
    this.queue = queue;
    this.calls = calls;
    this.callers = callers;
    this.headers = headers;
  }

  register(gate: LeaderGate): void {
    const path = (method: string): string => `/v3electionpb.Election/${method}`;
    gate.waiting(path("Campaign"), (call, message) => this.campaign(call, message));
    gate.unary(path("Proclaim"), (call, message) => this.proclaim(call, message));
    gate.unary(path("Resign"), (call, message) => this.resign(call, message));
    gate.unary(path("Leader"), (call, message) => this.leader(call, message));
    gate.stream(path("Observe"), (call) => this.observe(call));
  }

  private campaign(call: ServerCall, message: Buffer): void {
    const { name, lease, value } = METHODS.campaign.request.decode(message);
    this.queue.join(call, { name, lease, value }, ({ key, revision: rev, lease: owned }) => {
      const leader = { name, key: bytesOf(key), rev, lease: owned };
      const header = this.headers.at(this.store.revision);
      call.respond(METHODS.campaign.response.toBytes({ header, leader }));
    });
  }

  private proclaim(call: ServerCall, message: Buffer): void {
    const { leader, value } = METHODS.proclaim.request.decode(message);
    if (leader === undefined) return withoutLeader(call);
    const put = METHODS.put.request.create({ key: leader.key, value, lease: leader.lease });
    this.change(call, leader, { request: { type: "requestPut", value: put } }, (isLeader) => {
      if (!isLeader) return call.finish(Status.unknown, "election: not leader");
      call.respond(METHODS.proclaim.response.toBytes({ header: this.headers.at(this.store.revision) }));
    });
  }

  private resign(call: ServerCall, message: Buffer): void {
    const { leader } = METHODS.resign.request.decode(message);
    if (leader === undefined) return withoutLeader(call);
    this.change(call, leader, deletionOf(binaryOf(leader.key)), () => {
      call.respond(METHODS.resign.response.toBytes({ header: this.headers.at(this.store.revision) }));
    });
  }

  /** Applies an operation to a leader's key, provided that the key still exists with the same create revision. */
  private change(
    call: ServerCall,
    { key, rev }: LeaderKeyMessage,
    op: RequestOpMessage,
    onDone: (isLeader: boolean) => void,
  ): void {
    if (key.length === 0) return fail(call, FAILURES.emptyKey);
    this.calls.execute(call, requestCommand("txn", changeOf(key, rev, op)), (result) => {
      if (result.type === "txn") onDone(result.succeeded);
    });
  }

  private leader(call: ServerCall, message: Buffer): void {
    const { name } = METHODS.leader.request.decode(message);
    this.calls.whenReadable(call, toRead(binaryOf(name)), () => {
      const leader = this.queue.ownerOf(name);
      if (leader === undefined) return call.finish(Status.unknown, "election: no leader");
      call.respond(this.responseOf(leader));
    });
  }

  /**
   * Streams the election's leader, now and after each change. A client that reads slowly may miss intermediate leaders.
   */
  private observe(call: ServerCall): StreamHandler {
    const user = new StreamUser(call, this.callers, this.store);
    let listener: KeyListener | undefined;
    let sent = 0;
    let hasRequest = false;
    const close = (): void => listener?.close();
    const begin = (name: Uint8Array): void => {
      const election = binaryOf(name);
      const tell = (): void => {
        const denial = user.denialOf(toRead(election));
        if (denial !== undefined) {
          close();
          return fail(call, denial);
        }
        const leader = this.queue.ownerOf(name);
        if (leader === undefined || leader.modRevision === sent || call.writableBytes() > 0) return;
        sent = leader.modRevision;
        call.send(this.responseOf(leader));
      };
      const range = rangeOf(election);
      listener = new KeyListener(this.store, this.hub, { ...range, hidePuts: false }, tell);
      call.onDrain = tell;
      tell();
    };
    call.onCancel = close;
    return {
      onMessage: (message) => {
        if (hasRequest) return;
        hasRequest = true;
        const { name } = METHODS.leader.request.decode(message);
        this.calls.whenReadable(call, toRead(binaryOf(name)), () => begin(name));
      },
      onEnd: () => {},
      end: (reason) => {
        close();
        call.finish(Status.unavailable, reason);
      },
    };
  }

  private responseOf({ key, ...rest }: KeyValue): Uint8Array {
    const header = this.headers.at(this.store.revision);
    return METHODS.leader.response.toBytes({ header, kv: { ...rest, key: bytesOf(key) } });
  }
}

function rangeOf(election: Binary): { readonly key: Binary; readonly rangeEnd: Binary } {
  return { key: `${election}/`, rangeEnd: prefixEnd(`${election}/`) };
}

function toRead(election: Binary): AccessCheck {
  const { key, rangeEnd } = rangeOf(election);
  return (access) => access.read(key, rangeEnd);
}

function withoutLeader(call: ServerCall): void {
  call.finish(Status.unknown, '"leader" field must be provided');
}
