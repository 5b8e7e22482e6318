/** A TCP proxy in front of a database, which can stop forwarding without closing its connections. */

import { once } from "node:events";
import net from "node:net";
import type { TestContext } from "node:test";

export interface Proxy {
  /** The address of the database through the proxy. */
  readonly url: string;
  /** Drops all further bytes of the open connections. Later connections work. */
  readonly hang: () => void;
}

export async function startProxy(t: TestContext, database: string): Promise<Proxy> {
  const url = new URL(database);
  const target = { host: url.hostname, port: Number(url.port) };
  const sockets: net.Socket[] = [];
  const server = net.createServer({ allowHalfOpen: true }, (client) => {
    const upstream = net.connect(target);
    for (const socket of [client, upstream]) sockets.push(socket.on("error", () => {}));
    client.pipe(upstream).pipe(client);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  // The server listens on TCP.
  url.host = `127.0.0.1:${(server.address() as net.AddressInfo).port}`;
  return { url: url.href, hang: () => sockets.forEach((socket) => socket.unpipe().resume()) };
}
