/**
 * Carries byte streams between two threads, because a socket cannot be passed to another thread. Each of the two
 * threads has one `Tunnel`.
 */

import type { Socket } from "node:net";
import { Duplex } from "node:stream";

import type { Channel, Remote } from "@quorate/host";

interface TunnelMethods {
  /**
   * Delivers a batch of writes. `bytes` holds them back to back, and `ids` and `lengths` give each write's stream and
   * size.
   */
  streamData(ids: readonly number[], lengths: readonly number[], bytes: Uint8Array): void;
  /** Resolves when the stream's reader is ready for more data. */
  streamReady(id: number): Promise<void> | undefined;
  streamEnd(id: number): void;
  streamAbort(id: number): void;
}

interface End {
  readonly stream: Duplex;
  isFull?: boolean;
  onRead?: () => void;
}

/** The flow control window: after this many bytes, a writer waits for the reader. */
const WINDOW_BYTES = 128 << 10;

export class Tunnel {
  private readonly remote: Remote<TunnelMethods>;
  private readonly ends = new Map<number, End>();
  /**
   * The writes from this turn of the event loop. They are sent as one batch, because a message to another thread costs
   * more than a write to a socket.
   */
  private readonly writes: (readonly [id: number, bytes: Buffer])[] = [];

  constructor(channel: Channel) {
    const { ends } = this;
    this.remote = channel.remote();
    channel.serve<TunnelMethods>({
      streamData: (ids, lengths, bytes) => {
        let at = 0;
        for (const [i, id] of ids.entries()) {
          const part = bytes.subarray(at, (at += lengths[i]!));
          const end = ends.get(id);
          if (end !== undefined) end.isFull = !end.stream.push(part);
        }
      },
      streamReady: (id) => {
        const end = ends.get(id);
        if (end?.isFull !== true) return undefined;
        return new Promise((resolve) => (end.onRead = resolve));
      },
      streamEnd: (id) => void ends.get(id)?.stream.push(null),
      streamAbort: (id) => void ends.get(id)?.stream.destroy(),
    });
  }

  /** Opens one end of a stream. The other thread opens the other end with the same id. */
  open(id: number): Duplex {
    const { remote, ends } = this;
    let unconfirmed = 0;
    const write = (bytes: Buffer, onSent: () => void): void => {
      const part = bytes.subarray(0, WINDOW_BYTES);
      if (this.writes.push([id, part]) === 1) setImmediate(() => this.flush());
      unconfirmed += part.length;
      if (unconfirmed < WINDOW_BYTES) return onSent();
      unconfirmed = 0;
      const goOn = (): void => {
        if (part.length === bytes.length || stream.destroyed) onSent();
        else write(bytes.subarray(part.length), onSent);
      };
      this.flush();
      remote.call("streamReady", id).then(goOn, () => stream.destroy());
    };
    const stream: Duplex = new Duplex({
      read: () => {
        end.isFull = false;
        end.onRead?.();
      },
      write: (bytes: Buffer, _encoding, done) => write(bytes, done),
      final: (done) => {
        this.flush();
        remote.tell("streamEnd", id);
        done();
      },
      destroy: (_error, done) => {
        ends.delete(id);
        end.onRead?.();
        this.flush();
        if (!stream.writableFinished || !stream.readableEnded) remote.tell("streamAbort", id);
        done(null);
      },
    });
    const end: End = { stream };
    ends.set(id, end);
    return stream;
  }

  /** Pipes a socket to and from a new stream with this id. */
  connect(id: number, socket: Socket): void {
    const stream = this.open(id);
    socket.pipe(stream).pipe(socket);
    stream.once("close", () => stream.readableEnded || socket.destroy());
    // If the client closed its connection normally, keep the stream open so that the client's last bytes are delivered.
    socket.once("close", () => (socket.readableEnded ? stream.resume() : stream.destroy()));
  }

  /**
   * Opens the other end of a stream from {@link connect}. The result has just enough of a socket's properties for a
   * WebSocket server.
   */
  socket(id: number, remote: Pick<Socket, "remoteAddress" | "remotePort">): Socket {
    // `setKeepAlive` does nothing here, because the node's port has already enabled keepalive on the real socket.
    const socket = Object.assign(this.open(id), remote, { bytesRead: 0, setKeepAlive: () => socket });
    socket.pause().on("data", ({ length }: Buffer) => (socket.bytesRead += length));
    return socket as unknown as Socket;
  }

  close(): void {
    for (const { stream } of this.ends.values()) stream.destroy();
  }

  private flush(): void {
    const writes = this.writes.splice(0);
    if (writes.length === 0) return;
    const lengths = writes.map(([, { length }]) => length);
    // Do not allocate from Node's buffer pool, because posting a view to another thread copies the whole underlying
    // buffer.
    const bytes = Buffer.allocUnsafeSlow(lengths.reduce((sum, length) => sum + length));
    let at = 0;
    for (const [, part] of writes) at += part.copy(bytes, at);
    const ids = writes.map(([id]) => id);
    this.remote.tell("streamData", ids, lengths, bytes);
  }
}
