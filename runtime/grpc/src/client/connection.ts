/**
 * A gRPC client, which makes its calls over one HTTP/2 connection.
 *
 * The status of a call says whether the server may have executed it, because a client may only retry a write that was
 * certainly not executed.
 */

import net, { type Socket } from "node:net";
import { connect as connectTls } from "node:tls";

import { checkServerIdentity, parseAddress, resolver } from "@quorate/net";

import { ConnectionError, Http2Code } from "../http2/protocol.ts";
import { Status } from "../server/status.ts";
import { type CallStatus, TIMED_OUT, statusOf, UNSENT } from "./call-status.ts";
import { framed, MessageReader } from "./framing.ts";
import { Http2Session } from "./session.ts";
import type { Dial, TransportSession, TransportStream } from "./transport.ts";

/** A method of a service with the codecs of its messages. */
export interface GrpcMethod<Request, Response> {
  /** The method's HTTP path, in the form `/package.Service/Method`. */
  readonly path: string;
  readonly request: { readonly toBytes: (message: Request) => Uint8Array };
  readonly response: { readonly decode: (bytes: Uint8Array) => Response };
}

/** The certificates and the private key for TLS, in PEM format. */
export interface GrpcTls {
  readonly ca?: string | Buffer | undefined;
  readonly cert?: string | Buffer | undefined;
  readonly key?: string | Buffer | undefined;
}

export interface OpenOptions {
  /** The TLS settings, or undefined for an unencrypted connection. */
  readonly tls?: GrpcTls | undefined;
  /** Timeout for the whole handshake. */
  readonly timeoutMs: number;
  /** Opens the session in place of TCP and HTTP/2. The simulator uses this to put a client on its own network. */
  readonly dial?: Dial | undefined;
  /** Closes the connection when it aborts, even if the connection is still being opened or is draining. */
  readonly signal?: AbortSignal | undefined;
}

export interface CallOptions {
  readonly metadata?: Readonly<Record<string, string>>;
  /** Whether the process may exit while the call is still running. Default false. */
  readonly isBackground?: boolean;
}

export interface UnaryOptions extends CallOptions {
  readonly timeoutMs: number;
  /** If true, the timeout is extended for as long as parts of the response keep arriving. Default false. */
  readonly extendsTimeout?: boolean;
  /**
   * If true, the request's side of the stream ends only when the response has arrived, and the call succeeds with that
   * response. This is for a streaming method whose server stops at the end of the requests. Default false.
   */
  readonly staysOpen?: boolean;
}

/** A call with any number of messages in both directions. */
export interface GrpcStream<Request, Response> {
  readonly send: (message: Request) => void;
  readonly cancel: () => void;
  /**
   * The server's messages. The iterator finishes without an error when the call ends. If the reader falls behind, flow
   * control makes the server wait.
   */
  readonly responses: AsyncIterableIterator<Response>;
  readonly ended: Promise<CallStatus>;
}

/** Interval between keepalive PINGs while streams are open. Servers allow at most one PING in 5 s. */
const PING_MS = 6000;

export class GrpcConnection {
  private readonly session: TransportSession;
  /** Number of running calls. */
  private calls = 0;
  /** Number of running calls that keep the Node.js process from exiting, that is, all except background calls. */
  private foregroundCalls = 0;
  /** Number of open streaming calls. While there are any, PINGs check that the connection is alive. */
  private streams = 0;
  private pinging: NodeJS.Timeout | undefined;
  private isSilent = false;
  private isDraining = false;

  private constructor(session: TransportSession) {
    this.session = session;
    session.unref();
  }

  /**
   * Connects to `host:port`. Resolves once the server has accepted the connection.
   * @throws Error if connecting fails. Its code is `ABORT_ERR` after `timeoutMs`, and `EPROTONOSUPPORT` if the server
   *   uses another protocol.
   */
  static open(endpoint: string, { tls, timeoutMs, dial, signal }: OpenOptions): Promise<GrpcConnection> {
    if (dial !== undefined) return dial(endpoint, timeoutMs).then((session) => new GrpcConnection(session));
    if (signal?.aborted === true) return Promise.reject(coded("ECONNRESET"));
    const address = parseAddress(endpoint, tls === undefined ? 80 : 443) ?? { host: endpoint, port: 0 };
    const attempt = resolver.attempt(address);
    return new Promise<GrpcConnection>((resolve, reject) => {
      const socket = connect({ ...address, ...attempt.options }, tls);
      const fail = (error: Error): void => {
        const reason = "it does not use HTTP/2: is this the right port?";
        reject(error instanceof ConnectionError ? coded("EPROTONOSUPPORT", reason, error) : error);
        session.destroy();
      };
      const endLimit = attempt.limit(timeoutMs, (slowLookup) => {
        fail(slowLookup ?? coded("ABORT_ERR", `no answer within ${timeoutMs} ms`));
      });
      // A server sends its settings only after it has accepted the client's certificate.
      const session = new Http2Session(socket, tls === undefined ? "http" : "https", endpoint, () => {
        endLimit();
        resolve(new GrpcConnection(session));
      });
      const drop = (): void => fail(coded("ECONNRESET"));
      signal?.addEventListener("abort", drop);
      socket.on("error", fail).on("close", () => {
        signal?.removeEventListener("abort", drop);
        endLimit();
        drop();
      });
    }).catch((error: unknown) => {
      attempt.fail();
      throw error;
    });
  }

  /** Whether the connection accepts new calls. */
  get isOpen(): boolean {
    return !this.isDraining && !this.session.closed && !this.session.destroyed;
  }

  /** Calls a method with one request and one response. The result has no `response` if the call failed. */
  unary<Request, Response>(
    { path, request, response }: GrpcMethod<Request, Response>,
    message: Request,
    { timeoutMs, extendsTimeout = false, staysOpen = false, metadata, isBackground = false }: UnaryOptions,
  ): Promise<CallStatus & { readonly response?: Response }> {
    const headers = headersOf(path, metadata);
    if (!extendsTimeout) headers["grpc-timeout"] = `${Math.ceil(timeoutMs)}m`;
    const stream = this.begin(headers, isBackground);
    if (stream === undefined) return Promise.resolve(UNSENT);
    let body: Buffer | undefined;
    const answered = staysOpen ? Promise.withResolvers<Buffer>() : undefined;
    const reader = new MessageReader((bytes) => {
      if (staysOpen && body === undefined) stream.end();
      answered?.resolve(bytes);
      body = bytes;
    });
    let [isLate, isArriving] = [false, false];
    stream.on("data", (chunk: Buffer) => {
      isArriving = extendsTimeout;
      reader.read(chunk);
    });
    const chunk = framed(request.toBytes(message));
    if (staysOpen) stream.write(chunk);
    else stream.end(chunk);
    const timer = setInterval(() => {
      isLate = !isArriving;
      isArriving = false;
      if (isLate) stream.close(Http2Code.cancel);
    }, timeoutMs);
    const ended = statusOf(stream).then((status) => {
      clearInterval(timer);
      if (isLate) return TIMED_OUT;
      return status.code === Status.ok ? resultOf(response, body) : status;
    });
    return answered === undefined
      ? ended
      : Promise.race([answered.promise.then((bytes) => resultOf(response, bytes)), ended]);
  }

  /** Starts a call with any number of messages in both directions. */
  stream<Request, Response>(
    { path, request, response }: GrpcMethod<Request, Response>,
    { metadata, isBackground = false }: CallOptions = {},
  ): GrpcStream<Request, Response> {
    const stream = this.begin(headersOf(path, metadata), isBackground);
    if (stream === undefined) {
      const ended = Promise.resolve(UNSENT);
      return { send: () => {}, cancel: () => {}, responses: messagesOf(undefined, response), ended };
    }
    this.watch(stream);
    return {
      send: (message) => void stream.write(framed(request.toBytes(message))),
      cancel: () => stream.close(Http2Code.cancel),
      responses: messagesOf(stream, response),
      ended: statusOf(stream),
    };
  }

  /** Takes no more calls, and closes the connection after the last one. */
  drain(): void {
    this.isDraining = true;
    if (this.calls === 0) this.close();
  }

  /** Closes the connection with all its calls. */
  close(): void {
    clearInterval(this.pinging);
    this.session.destroy();
  }

  /** Opens the HTTP/2 stream for a call. Returns undefined if the connection accepts no more calls. */
  private begin(headers: Readonly<Record<string, string>>, isBackground: boolean): TransportStream | undefined {
    if (!this.isOpen) return undefined;
    const stream = this.session.request(headers);
    this.calls++;
    if (!isBackground && this.foregroundCalls++ === 0) this.session.ref();
    stream.on("close", () => {
      if (!isBackground && --this.foregroundCalls === 0) this.session.unref();
      if (--this.calls === 0 && this.isDraining) this.close();
    });
    return stream;
  }

  /**
   * Pings the server while a stream is open, and closes the connection if a PING gets no answer. The stream itself
   * cannot reveal a dead server, because it may be silent for hours.
   */
  private watch(stream: TransportStream): void {
    stream.once("close", () => {
      if (--this.streams === 0) clearInterval(this.pinging);
    });
    if (this.streams++ > 0) return;
    this.isSilent = false;
    this.pinging = setInterval(() => {
      if (this.isSilent || this.session.destroyed) return this.close();
      this.isSilent = true;
      this.session.ping((error) => (this.isSilent = Boolean(error)));
    }, PING_MS).unref();
  }
}

function connect(target: net.TcpNetConnectOpts & { readonly host: string }, tls: GrpcTls | undefined): Socket {
  if (tls === undefined) return net.connect(target);
  // Proxies choose their certificate by the server's name (SNI), which must not be an IP address.
  const name = net.isIP(target.host) === 0 ? { servername: target.host } : {};
  return connectTls({ ...tls, ...target, ...name, ALPNProtocols: ["h2"], checkServerIdentity });
}

function headersOf(path: string, metadata: CallOptions["metadata"]): Record<string, string> {
  return { ":method": "POST", ":path": path, "content-type": "application/grpc", te: "trailers", ...metadata };
}

async function* messagesOf<Response>(
  stream: TransportStream | undefined,
  codec: GrpcMethod<never, Response>["response"],
): AsyncGenerator<Response, void, undefined> {
  if (stream === undefined) return;
  const messages: (Response | undefined)[] = [];
  const reader = new MessageReader((bytes) => messages.push(decoded(codec, bytes)));
  // A lost connection only ends this loop, because the call's status reports it.
  for await (const chunk of stream) {
    reader.read(chunk);
    for (const message of messages.splice(0)) {
      // Leaving the loop cancels the call.
      if (message === undefined) return;
      yield message;
    }
  }
}

/** Returns the result of a unary call that the server has not failed. */
function resultOf<Response>(
  codec: GrpcMethod<never, Response>["response"],
  body: Buffer | undefined,
): CallStatus & { readonly response?: Response } {
  const response = body && decoded(codec, body);
  return response === undefined
    ? { code: Status.internal, message: "no valid response", isUnknown: true }
    : { code: Status.ok, message: "", isUnknown: false, response };
}

/** Returns undefined for a malformed message, which must fail only its call. */
function decoded<Response>(codec: GrpcMethod<never, Response>["response"], bytes: Buffer): Response | undefined {
  try {
    return codec.decode(bytes);
  } catch {
    return undefined;
  }
}

function coded(code: string, message: string = code, cause?: Error): Error {
  return Object.assign(new Error(message, { cause }), { code });
}
