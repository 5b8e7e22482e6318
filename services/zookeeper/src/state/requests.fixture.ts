/** A store with one session, and requests in the format of clients. */

import { type Operation, operation, writeAcl } from "../client/requests.ts";
import type { Acl, Identity } from "./acl.ts";
import { encodeOrigin, encodeServerCommand, requestCommand, type ServerCommand } from "./commands.ts";
import { Op } from "./requests.ts";
import type { StoreResult } from "./results.ts";
import type { SessionId } from "./session-id.ts";
import { CLOSE_SESSION, ZooKeeperStore } from "./store.ts";

export { check, create, multi, type Operation, remove, setData } from "../client/requests.ts";

export function setAcl(path: string, acl: Acl, version: number = -1): Operation {
  return operation(Op.setAcl, (out) => {
    out.text(path);
    writeAcl(out, acl);
    out.int(version);
  });
}

/** A session that applies requests directly to a store, which is either its own or shared with another client. */
export class TestClient {
  readonly store: ZooKeeperStore;
  readonly session: SessionId;
  readonly connection: number;
  identities: readonly Identity[] = [{ scheme: "ip", id: "127.0.0.1" }];
  enforcesQuotas = false;
  timeMs = 1000;

  constructor(store: ZooKeeperStore = new ZooKeeperStore()) {
    this.store = store;
    const { session } = this.serve({ type: "open", timeoutMs: 10_000, password: "p".repeat(16), server: "n1" });
    this.session = session!.id;
    this.connection = session!.connection;
  }

  /** Executes a command of a server. */
  serve(command: ServerCommand): StoreResult {
    return this.store.apply(encodeServerCommand(command), { index: 1, timeMs: this.timeMs });
  }

  do({ op, record }: Operation): StoreResult {
    const origin = encodeOrigin(this);
    return this.store.apply(requestCommand(origin, op, record), { index: 1, timeMs: this.timeMs });
  }

  close(): StoreResult {
    return this.do({ op: CLOSE_SESSION, record: new Uint8Array(0) });
  }

  stat(path: string): ReturnType<ZooKeeperStore["tree"]["stat"]> | undefined {
    const row = this.store.tree.find(path);
    return row === undefined ? undefined : this.store.tree.stat(row);
  }

  data(path: string): string | undefined {
    return this.store.tree.contentAt(this.store.tree.find(path)!);
  }
}
