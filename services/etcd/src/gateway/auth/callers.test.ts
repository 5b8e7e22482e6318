import assert from "node:assert/strict";
import { Socket } from "node:net";
import { test } from "node:test";
import { TLSSocket } from "node:tls";

import { ANONYMOUS } from "../../state/auth/access.ts";
import type { EtcdStore } from "../../state/store.ts";
import { Callers } from "./callers.ts";
import type { Tokens } from "./tokens.ts";

test("a call keeps the user of its certificate after its connection has closed", () => {
  const accounts = { enabled: true, revision: 3 };
  const callers = new Callers({ accounts } as EtcdStore, {} as Tokens);
  const socket = new TLSSocket(new Socket());
  socket.authorized = true;
  const call = { socket, metadata: () => undefined };
  let certificate: object | null = { subject: { CN: "ann" } };
  Object.assign(socket, { getPeerCertificate: () => certificate });
  assert.deepEqual(callers.of(call), { user: "ann", authRevision: 3 });
  certificate = null;
  assert.deepEqual(callers.of(call), { user: "ann", authRevision: 3 });
  const late = Object.assign(new TLSSocket(new Socket()), { authorized: true });
  late.destroy();
  assert.equal(callers.of({ ...call, socket: late }), ANONYMOUS);
});
