/** etcd's Lock service, with the same keys as `etcdctl lock` and etcd's client library for Go. */

import { type ServerCall } from "@quorate/grpc";

import { requestCommand } from "../../state/commands.ts";
import { type EtcdStore } from "../../state/store.ts";
import { bytesOf } from "../../wire/binary.ts";
import { deleteRangeRequestMessage } from "../../wire/kv-messages.ts";
import { lockRequest, lockResponse, unlockRequest, unlockResponse } from "../../wire/lock-messages.ts";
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
    const { name, lease } = lockRequest.decode(message);
    this.queue.join(call, { name, lease, value: new Uint8Array(0) }, ({ key }) => {
      const header = this.headers.at(this.store.revision);
      call.respond(lockResponse.toBytes({ header, key: bytesOf(key) }));
    });
  }

  private unlock(call: ServerCall, message: Buffer): void {
    const { key } = unlockRequest.decode(message);
    const deletion = deleteRangeRequestMessage.create({ key });
    const command = requestCommand("deleteRange", deleteRangeRequestMessage.toBytes(deletion));
    this.calls.execute(call, command, ({ type }) => {
      if (type !== "deleteRange") return;
      call.respond(unlockResponse.toBytes({ header: this.headers.at(this.store.revision) }));
    });
  }
}
