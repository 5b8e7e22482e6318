/**
 * Redirects a program's outgoing connections, like a NAT. Preload it with `--import`. The `REDIRECTS` variable is a
 * JSON object that maps `host:port` to `host:port`.
 *
 * With it, nodes can reach each other through proxies and still all have the same `--cluster` flag. That matters
 * because etcd's ids are derived from the flag.
 */

import { Socket, type TcpSocketConnectOpts } from "node:net";

const redirects = JSON.parse(process.env["REDIRECTS"]!) as Partial<Record<string, string>>;
// oxlint-disable-next-line typescript/unbound-method -- It is applied to a socket below.
const { connect } = Socket.prototype;

Socket.prototype.connect = function (this: Socket, ...args: unknown[]): Socket {
  // `net.connect` passes its arguments as one array.
  const list: unknown[] = Array.isArray(args[0]) ? args[0] : args;
  const options = list[0] as TcpSocketConnectOpts;
  const [host, port] = redirects[`${options.host}:${options.port}`]?.split(":") ?? [];
  if (port !== undefined) list[0] = { ...options, host, port: Number(port) };
  return Reflect.apply(connect, this, args) as Socket;
};
