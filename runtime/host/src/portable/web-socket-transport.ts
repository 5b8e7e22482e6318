/**
 * A transport on WebSockets. A browser cannot accept connections, so messages go through a _relay_: a few lines in any
 * WebSocket server, which pass each message on to the member that it names.
 *
 * The address of a member is the URL of the relay at which it receives. All members may share one relay. Members that
 * are servers can each run their own instead, and then no single relay can stop the cluster.
 *
 * Every frame is a name followed by a message. The first frame to a relay has the member's own name, and one byte that
 * says whether the member receives there. Later frames name the recipient, and the relay replaces that by the sender.
 */

import { checkOptionNames, MalformedInput, Reader, refuseOptions, text, Writer } from "@quorate/kernel";

import type { Endpoint, Transport } from "./options.ts";

/** The standard `WebSocket`, as browsers, Node, Deno, Bun and the `ws` package have it. */
export type WebSocketLike = {
  binaryType: string;
  readonly readyState: number;
  readonly bufferedAmount: number;
  send(data: Uint8Array<ArrayBuffer>): void;
  close(): void;
  addEventListener(type: "open" | "message" | "close" | "error", listener: (event: object) => void): void;
};

export interface WebSocketOptions {
  /** The URL of the relay for members that have no address of their own, such as `wss://example.com/relay?token=…`. */
  readonly url?: string | undefined;
  /** Opens a connection. Pass it to add headers or certificates. */
  readonly connect?: ((url: string) => WebSocketLike) | undefined;
}

const OPEN = 1;
/** Messages are dropped while this many bytes are queued in a socket, so that a slow peer cannot exhaust the memory. */
const UNSENT_BYTES = 64 << 20;
const FIRST_RETRY_MS = 50;
const LAST_RETRY_MS = 1000;
/**
 * How often a member sends an empty frame as a heartbeat, which the relay server echoes. If nothing arrives between two
 * heartbeats, the member reconnects.
 */
const PROBE_MS = 10_000;

/**
 * Connects members through one or more relays ({@link webSocketRelay}), and reconnects when a connection ends.
 *
 * @param options - The URL of the relay, or options. Without a URL, each member's address is the URL of its relay.
 * @example
 * const transport = webSocketTransport("wss://example.com/relay");
 */
export function webSocketTransport(options: string | WebSocketOptions = {}): Transport {
  if (typeof options !== "string") checkOptionNames(options, { url: true, connect: true });
  const { url: shared, connect = (url: string) => new WebSocket(url) } =
    typeof options === "string" ? { url: options } : options;
  if (typeof connect !== "function") throw new TypeError("connect must be a function that returns a WebSocket");
  const connections = new Map<string, RelayConnection>();
  let urls = new Map<string, string>();
  let endpoint: Endpoint;
  const urlOf = (address: string, member: string = "a member"): string => {
    const url = address || shared || "";
    if (/^(wss?|https?):\/\//.test(url) && URL.canParse(url)) return url;
    throw new TypeError(
      `the relay of ${member} must be a ws:// or wss:// URL, but is "${url}": pass it to webSocketTransport, or as the member's address`,
    );
  };
  const retain = (wanted: ReadonlySet<string>): void => {
    for (const [url, connection] of connections) {
      if (wanted.has(url)) continue;
      connection.close();
      connections.delete(url);
    }
  };
  return {
    open: (own) => void (endpoint = own),
    checkAddress: (address) => void urlOf(address),
    setMembers(addresses) {
      urls = new Map(Array.from(addresses, ([member, address]) => [member, urlOf(address, member)]));
      retain(new Set(urls.values()));
      for (const url of urls.values()) {
        if (connections.has(url)) continue;
        const isHome = url === urls.get(endpoint.name);
        connections.set(url, new RelayConnection(() => connect(url), endpoint, isHome));
      }
    },
    send: (to, message) => connections.get(urls.get(to) ?? shared ?? "")?.send(to, message),
    close: () => retain(new Set()),
  };
}

/** A member's connection to one relay. It reconnects whenever the socket closes. */
class RelayConnection {
  private readonly connect: () => WebSocketLike;
  private readonly endpoint: Endpoint;
  /** Whether the member receives its messages at this relay. */
  private readonly isHome: boolean;
  private socket: WebSocketLike | undefined;
  private retryMs = FIRST_RETRY_MS;
  private retry: NodeJS.Timeout | undefined;
  private readonly probing: NodeJS.Timeout;
  private hasHeard = true;
  /** Bytes that were passed to the socket, and how many of them had left its buffer at the last probe. */
  private offeredBytes = 0;
  private drainedBytes = 0;

  constructor(connect: () => WebSocketLike, endpoint: Endpoint, isHome: boolean) {
    this.connect = connect;
    this.endpoint = endpoint;
    this.isHome = isHome;
    // Do not catch errors from the first attempt to connect, so that a mistake in the options fails the start.
    this.use(connect());
    this.probing = setInterval(() => this.probe(), PROBE_MS);
  }

  send(to: string, message: Uint8Array): void {
    if (this.socket !== undefined) this.offeredBytes += offer(this.socket, frameOf(to, message));
  }

  close(): void {
    clearTimeout(this.retry);
    clearInterval(this.probing);
    this.drop();
  }

  private use(socket: WebSocketLike): void {
    this.socket = socket;
    this.hasHeard = true;
    this.offeredBytes = this.drainedBytes = 0;
    socket.binaryType = "arraybuffer";
    socket.addEventListener("open", () => this.send(this.endpoint.name, Uint8Array.of(Number(this.isHome))));
    socket.addEventListener("message", (event) => {
      if (socket !== this.socket) return;
      this.hasHeard = true;
      this.retryMs = FIRST_RETRY_MS;
      const frame = parse(event);
      if (frame !== undefined && frame.name !== "") this.endpoint.receive(frame.name, frame.message);
    });
    // Listen for `error` too, because not every runtime emits `close` after a failed attempt.
    for (const type of ["close", "error"] as const) {
      socket.addEventListener(type, () => socket === this.socket && this.reconnect());
    }
  }

  /**
   * Checks that the relay is still alive. A socket reports nothing when its other end vanishes, and a browser cannot
   * send WebSocket pings.
   */
  private probe(): void {
    if (this.socket === undefined) return;
    const { bufferedAmount } = this.socket;
    const drainedBytes = this.offeredBytes - bufferedAmount;
    // On a slow link, the echo of the last probe may still wait behind other data. That data must be moving, though.
    const isDraining = bufferedAmount > 0 && drainedBytes > this.drainedBytes;
    if (!this.hasHeard && !isDraining) return this.reconnect();
    this.drainedBytes = drainedBytes;
    this.hasHeard = false;
    this.send("", new Uint8Array(0));
  }

  private reconnect(): void {
    this.drop();
    this.retry = setTimeout(() => {
      try {
        this.use(this.connect());
      } catch {
        this.reconnect();
      }
    }, this.retryMs);
    this.retryMs = Math.min(2 * this.retryMs, LAST_RETRY_MS);
  }

  private drop(): void {
    const { socket } = this;
    this.socket = undefined;
    socket?.close();
  }
}

/**
 * Creates the server side of {@link webSocketTransport}: a function to call with each accepted connection. One relay
 * serves one cluster. It keeps nothing but its connections, so it can be restarted at any time.
 *
 * Whoever reaches a relay can act as a member, so authenticate a connection before you pass it on. If you also pass the
 * name of the member that you have authenticated, the connection cannot speak for any other.
 *
 * @example
 * const relay = webSocketRelay();
 * new WebSocketServer({ port: 8080 }).on("connection", (socket) => relay(socket));
 */
export function webSocketRelay(...more: never[]): (socket: WebSocketLike, member?: string) => void {
  refuseOptions(more, "create the WebSocket server yourself, and pass each socket to the result");
  const receivers = new Map<string, WebSocketLike>();
  return (socket, member) => {
    let sender: string | undefined;
    socket.binaryType = "arraybuffer";
    socket.addEventListener("message", (event) => {
      const frame = parse(event);
      if (frame === undefined) return socket.close();
      const { name, message } = frame;
      if (sender !== undefined) {
        const receiver = name === "" ? socket : receivers.get(name);
        if (receiver !== undefined) offer(receiver, frameOf(name === "" ? "" : sender, message));
      } else if (typeof member === "string" && name !== member) {
        socket.close();
      } else {
        sender = name;
        if (message[0] === 1) receivers.set(name, socket);
      }
    });
    socket.addEventListener("close", () => {
      if (sender !== undefined && receivers.get(sender) === socket) receivers.delete(sender);
    });
    // Ignore socket errors. Without a listener, the `ws` package would throw them and crash the whole server.
    socket.addEventListener("error", () => {});
  };
}

/** Sends a frame unless the socket cannot take it. Returns the number of bytes that it has taken. */
function offer(socket: WebSocketLike, frame: Uint8Array<ArrayBuffer>): number {
  if (socket.readyState !== OPEN || socket.bufferedAmount >= UNSENT_BYTES) return 0;
  socket.send(frame);
  return frame.length;
}

const header = new Writer();

function frameOf(name: string, message: Uint8Array): Uint8Array<ArrayBuffer> {
  header.length = 0;
  text.write(header, name);
  const frame = new Uint8Array(header.length + message.length);
  frame.set(header.view());
  frame.set(message, header.length);
  return frame;
}

/** Returns undefined if the event holds no frame of this protocol. */
function parse(event: object): { readonly name: string; readonly message: Uint8Array } | undefined {
  if (!("data" in event) || typeof event.data !== "object") return undefined;
  // The socket's `binaryType` guarantees an `ArrayBuffer`. `instanceof` would not work, because in Jest it comes from
  // another realm.
  const reader = new Reader(new Uint8Array(event.data as ArrayBuffer));
  try {
    return { name: text.read(reader), message: reader.take(reader.left) };
  } catch (error) {
    if (error instanceof MalformedInput) return undefined;
    throw error;
  }
}
