/** etcd's Lock service, with the same keys as `etcdctl lock` and etcd's client library for Go. */

import { type ServerCall } from "@quorate/grpc";

import { requestCommand } from "../../state/commands.ts";
import { type EtcdStore } from "../../state/store.ts";
import { bytesOf } from "../../wire/binary.ts";
import { METHODS } from "../../wire/methods.ts";
import { type Calls } from "../calls.ts";
import { type Headers } from "../headers.ts";
import { type LeaderGate } from "../leader-gate.ts";
import { type Queue } from "./queue.ts";

export class LockService {
  private readonly store: EtcdStore;
  private readonly queue: Queue;
  private readonly calls: Calls;
  private readonly headers: Headers;

  constructor(store: EtcdStore, queue: Queue, calls: Calls, headers: Headers) {
    this.store = store;
    this.queue = queue;
    this.calls = calls;
    this.headers = headers;
  }

  register(gate: LeaderGate): void {
    gate.waiting("/v3lockpb.Lock/Lock", (call, message) => this.lock(call, message));
    gate.unary("/v3lockpb.Lock/Unlock", (call, message) => this.unlock(call, message));
  }

  private lock(call: ServerCall, message: Buffer): void {
    const { name, lease } = METHODS.lock.request.decode(message);
    this.queue.join(call, { name, lease, value: new Uint8Array(0) }, ({ key }) => {
      const header = this.headers.at(this.store.revision);
      call.respond(METHODS.lock.response.toBytes({ header, key: bytesOf(key) }));
    });
  }

  private unlock(call: ServerCall, message: Buffer): void {
    const { key } = METHODS.unlock.request.decode(message);
    const deletion = METHODS.deleteRange.request.create({ key });
    const command = requestCommand("deleteRange", METHODS.deleteRange.request.toBytes(deletion));
    this.calls.execute(call, command, ({ type }) => {
      if (type !== "deleteRange") return;
      call.respond(METHODS.unlock.response.toBytes({ header: this.headers.at(this.store.revision) }));
    });
  }
}
