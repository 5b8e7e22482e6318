import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import net from "node:net";
import { test, type TestContext } from "node:test";

import { PostgresBranch } from "./postgres-branch.ts";
import { PostgresParticipant } from "./postgres.ts";

/** A message of the server, in the protocol of PostgreSQL. */
function message(type: string, body: string): Buffer {
  const bytes = Buffer.from(`${type}\0\0\0\0${body}`, "latin1");
  bytes.writeInt32BE(bytes.length - 1, 1);
  return bytes;
}

/** A participant with a server that passes each connection to `onSocket`. */
async function serve(
  t: TestContext,
  onSocket: (socket: net.Socket) => void,
  login = "bank",
): Promise<PostgresParticipant> {
  const server = net.createServer((socket) => onSocket(socket.on("error", () => {})));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  // The cast is safe because the server listens on TCP.
  const url = `postgres://${login}@127.0.0.1:${(server.address() as net.AddressInfo).port}/bank`;
  const orders = new PostgresParticipant({ name: "orders", url, password: undefined, connections: 1 });
  t.after(() => orders.close());
  return orders;
}

test("a server that fails right after the login does not end the process", async (t) => {
  const login = [message("R", "\0\0\0\0"), message("Z", "I")];
  const failure = message("E", "SFATAL\0C57P01\0Munexpected postmaster exit\0\0");
  const orders = await serve(t, (socket) => {
    socket.once("data", () => socket.end(Buffer.concat([...login, failure])));
  });
  await assert.rejects(orders.inDoubt(), { name: "ParticipantError" });
});

/** Returns the requests that begin a branch in a session with these lock and idle timeouts. */
async function beginning(hasUserTimeout: boolean, lock = "0", idle = "0"): Promise<readonly string[]> {
  const sent: string[] = [];
  const send = async (sql: string) => (sent.push(sql), [[lock], [idle]]);
  const options = { link: { send, rows: send }, hasUserTimeout, limits: { lockMs: 5000, idleMs: 90_000 } };
  await new PostgresBranch(options as never).begin("BEGIN");
  return sent;
}

test("an error in answer to the commit counts as a rollback only if the transaction is still open", async () => {
  const failure = (code: string) => Object.assign(new Error("failed"), { severity: "ERROR", code });
  const error = failure("23505");
  const commit = (send: () => Promise<unknown>) => {
    const link = { send, rows: () => Promise.reject(error), real: new EventEmitter() };
    return new PostgresBranch({ link, tx: "q.l.1.1", participant: "orders" } as never).commit();
  };
  assert.deepEqual(await commit(async () => []), { error });
  await assert.rejects(
    commit(() => Promise.reject(failure("25P02"))),
    error,
  );
});

test("a branch sets tcp_user_timeout only on servers that have this setting", async () => {
  assert.match((await beginning(true)).join(), /tcp_user_timeout = 90000/);
  assert.doesNotMatch((await beginning(false)).join(), /tcp_user_timeout/);
});

test("a branch replaces only those limits of the server that are longer than its own", async () => {
  assert.match((await beginning(true, "200ms", "1min"))[1]!, /lock_timeout = '200ms'.*idle_in\w+ = '1min'/);
  assert.equal((await beginning(true, "6s", "1d")).length, 1);
});

test("a password with a stray percent sign reaches the server as pg would send it", async (t) => {
  const sent = Promise.withResolvers<string>();
  const askForPassword = (socket: net.Socket): void => {
    socket.once("data", () => {
      socket.write(message("R", "\0\0\0\x03"));
      socket.once("data", (bytes: Buffer) => (sent.resolve(bytes.subarray(5, -1).toString()), socket.destroy()));
    });
  };
  await assert.rejects((await serve(t, askForPassword, "bank:a%z=b")).inDoubt());
  assert.equal(await sent.promise, "a%z=b");
});
