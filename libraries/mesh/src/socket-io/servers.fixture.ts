import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { TestContext } from "node:test";

import { atEnd } from "@quorate/testkit/cleanup";
import { Server, type ServerOptions } from "socket.io";
import { io, type Socket } from "socket.io-client";

import { member } from "../mesh.fixture.ts";
import type { Mesh } from "../mesh.ts";

/** Starts a mesh in which every member knows the others. */
export async function meshOf(t: TestContext, size: number): Promise<Mesh[]> {
  const members: Mesh[] = [];
  for (let i = 0; i < size; i++) {
    members.push(await member(t, `m${i}`, { seeds: members.map(({ address }) => address), pruneAfterMs: 600_000 }));
  }
  // Skip the goodbyes, which take half a second for each member.
  atEnd(t, () => Promise.all(members.map((mesh) => mesh.close({ timeoutMs: 0 }))));
  return members;
}

/** Starts a Socket.IO server on a free port, which closes when the test ends. */
export async function serve(
  t: TestContext,
  adapter: ServerOptions["adapter"],
  options: Partial<ServerOptions> = {},
): Promise<Server> {
  const http = createServer();
  const server = new Server(http, { adapter, ...options });
  await once(http.listen(0, "127.0.0.1"), "listening");
  atEnd(t, () => server.close());
  return server;
}

export async function connect(t: TestContext, server: Server, namespace = "/", auth = {}): Promise<Socket> {
  const { port } = server.httpServer.address() as AddressInfo;
  const options = { auth, transports: ["websocket"], forceNew: true, reconnection: false };
  const client = io(`http://127.0.0.1:${port}${namespace}`, options);
  atEnd(t, () => client.close());
  await next(client, "connect");
  return client;
}

/** Resolves with the first argument of the client's next event of this name. */
export function next(client: Socket, event: string): Promise<unknown> {
  return new Promise((resolve) => client.once(event, resolve));
}
