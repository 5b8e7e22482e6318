/** A TCP proxy that can make database connections hang, and checks that a participant replaces such connections. */

import assert from "node:assert/strict";
import type { TestContext } from "node:test";

import { TcpProxy } from "@quorate/testkit/proxy";

import { answerOf, type Participant } from "./participant.ts";
import { isTemporary } from "./temporary.ts";

export interface Proxy {
  /** The address of the database through the proxy. */
  readonly url: string;
  /** Drops all further bytes of the open connections. Later connections work. */
  readonly hang: () => void;
  /** Makes the connections hang once, as soon as a client sends these bytes. */
  readonly hangAt: (request: string) => void;
  /** Cuts the client off once, in place of forwarding a request with these bytes. */
  readonly loseRequest: (request: string) => void;
}

export async function startProxy(t: TestContext, database: string): Promise<Proxy> {
  const url = new URL(database);
  const proxy = await TcpProxy.open({ host: url.hostname, port: Number(url.port) });
  t.after(() => proxy.close());
  url.host = proxy.address;
  return {
    url: url.href,
    hang: () => proxy.hang(),
    hangAt: (request) => proxy.hangAt(request),
    loseRequest: (request) => proxy.loseRequest(request),
  };
}

/**
 * Checks that each of recovery's queries gets over a connection that hangs. The participant must have only one
 * connection, and a short `queryMs`.
 */
export async function assertReplacesConnections(participant: Participant, hang: () => void): Promise<void> {
  const tx = "q.ledger001.1.1";
  const calls: readonly (() => Promise<unknown>)[] = [
    () => participant.committed([tx]),
    () => participant.settle(tx, "aborted"),
    () => participant.decide!(tx),
    () => participant.markers(86_400_000),
    () => participant.forget([tx], 86_400_000),
  ];
  const list = () => answerOf("test", participant.inDoubt());
  await list();
  for (const call of calls) {
    hang();
    await assert.rejects(answerOf("test", call()), isTemporary);
    assert.deepEqual(await list(), []);
  }
}
