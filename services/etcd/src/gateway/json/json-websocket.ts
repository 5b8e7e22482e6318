/**
 * A call of the JSON gateway over a WebSocket, as in etcd. Each message from the client is a request, each line of the
 * response is a message, and the connection closes when the call ends. Clients use this to send further requests on an
 * open watch.
 */

import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { Readable, Writable } from "node:stream";

import type { HttpRequest, HttpResponse } from "@quorate/grpc";
import { foreignOrigin } from "@quorate/http";
import type { ClientSocket } from "@quorate/http/websocket";

const NORMAL_CLOSURE = 1000;
const NEWLINE = 0x0a;

/**
 * Presents a WebSocket connection as an HTTP request and response, so that the JSON gateway can serve it.
 * @param isStream - Whether the call takes several requests. Otherwise the body ends after the first message.
 */
export function exchangeOver(
  client: ClientSocket,
  upgrade: IncomingMessage,
  isStream: boolean,
): readonly [HttpRequest, HttpResponse] {
  const { connection } = client;
  const { socket, url } = upgrade;
  const body = new Readable({ read: () => connection.resume() });
  const response = new Messages(connection, socket);
  connection[isStream ? "on" : "once"]("message", (message: Buffer) => {
    if (!body.push(message)) connection.pause();
    if (!isStream) body.push(null);
  });
  connection.once("close", () => {
    response.destroy();
    body.destroy();
  });
  return [Object.assign(body, { method: "POST", url, headers: headersOf(upgrade), socket }), response];
}

function headersOf(upgrade: IncomingMessage): IncomingHttpHeaders {
  const { origin, ...headers } = upgrade.headers;
  // Clients that cannot set headers send their token as a subprotocol.
  const token = /^Bearer, *(\S+)$/.exec(headers["sec-websocket-protocol"] ?? "")?.[1];
  // An `Origin` header alone does not mean that the client is a web page, because WebSocket libraries send the server's
  // own address there. This server hosts no pages, so we treat only other origins as web pages.
  const isPage = foreignOrigin(upgrade, () => []) !== undefined;
  return { ...headers, ...(token && { authorization: token }), ...(isPage && { origin }) };
}

/** Sends each line as a message. A long line may be written in parts. */
class Messages extends Writable implements HttpResponse {
  headersSent = false;
  readonly socket: Socket;
  private readonly connection: ClientSocket["connection"];
  private isInLine = false;

  constructor(connection: ClientSocket["connection"], socket: Socket) {
    super();
    this.connection = connection;
    this.socket = socket;
  }

  /**
   * Sends nothing, because a WebSocket has no status or headers. The client learns of an error from the JSON message.
   */
  writeHead(): this {
    this.headersSent = true;
    return this;
  }

  flushHeaders(): void {}

  override _write(bytes: Buffer, _encoding: string, onSent: () => void): void {
    const fin = bytes.at(-1) === NEWLINE;
    this.isInLine = !fin;
    this.connection.send(fin ? bytes.subarray(0, -1) : bytes, { binary: false, fin }, () => onSent());
  }

  override _final(done: () => void): void {
    if (this.isInLine) this.connection.send("");
    done();
  }

  override _destroy(_error: Error | null, done: () => void): void {
    this.connection.close(NORMAL_CLOSURE);
    done();
  }
}
