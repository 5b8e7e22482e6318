/** Streams of bytes between two threads, since a socket cannot be passed to another one. Each thread has one `Tunnel`. */

import type { Socket } from "node:net";
import { Duplex } from "node:stream";

import type { Channel, Far } from "@quorate/host";

interface TunnelMethods {
  /** Resolves when the stream takes more. */
  streamData(id: number, bytes: Uint8Array): Promise<void> | undefined;
  streamEnd(id: number): void;
  streamAbort(id: number): void;
}

interface End {
  readonly stream: Duplex;
  onRead?: () => void;
}

/** A writer waits for the reader after this many bytes. */
const WINDOW_BYTES = 128 << 10;
/** Size of Node's pool of buffers. */
const POOL_BYTES = 8 << 10;

export class Tunnel {
  private readonly far: Far<TunnelMethods>;
  private readonly ends = new Map<number, End>();

  constructor(channel: Channel) {
    const { ends } = this;
    this.far = channel.far();
    channel.serve<TunnelMethods>({
      streamData: (id, bytes) => {
        const end = ends.get(id);
        if (end?.stream.push(bytes) !== false) return undefined;
        return new Promise((resolve) => (end.onRead = resolve));
      },
      streamEnd: (id) => void ends.get(id)?.stream.push(null),
      streamAbort: (id) => void ends.get(id)?.stream.destroy(),
    });
  }

  /** One end of a stream. The other thread opens the other end with the same id. */
  open(id: number): Duplex {
    const { far, ends } = this;
    let unconfirmed = 0;
    const write = (bytes: Buffer, onSent: () => void): void => {
      const part = bytes.subarray(0, WINDOW_BYTES);
      // A message contains the whole buffer of a view.
      const own = part.buffer.byteLength > part.length + POOL_BYTES ? new Uint8Array(part) : part;
      unconfirmed += part.length;
      if (unconfirmed < WINDOW_BYTES) {
        far.tell("streamData", id, own);
        return onSent();
      }
      unconfirmed = 0;
      const goOn = (): void => {
        if (part.length === bytes.length || stream.destroyed) onSent();
        else write(bytes.subarray(part.length), onSent);
      };
      far.call("streamData", id, own).then(goOn, () => stream.destroy());
    };
    const stream: Duplex = new Duplex({
      read: () => end.onRead?.(),
      write: (bytes: Buffer, _encoding, done) => write(bytes, done),
      final: (done) => {
        far.tell("streamEnd", id);
        done();
      },
      destroy: (_error, done) => {
        ends.delete(id);
        end.onRead?.();
        if (!stream.writableFinished || !stream.readableEnded) far.tell("streamAbort", id);
        done(null);
      },
    });
    const end: End = { stream };
    ends.set(id, end);
    return stream;
  }

  /** Connects a socket with one end of a stream. */
  connect(id: number, socket: Socket): void {
    const stream = this.open(id);
    socket.pipe(stream).pipe(socket);
    stream.once("close", () => stream.readableEnded || socket.destroy());
    // The last bytes of a client that has closed its connection are still delivered.
    socket.once("close", () => (socket.readableEnded ? stream.resume() : stream.destroy()));
  }

  /** The other end of {@link connect}, with those properties of a socket that WebSocket servers use. */
  socket(id: number, remote: Pick<Socket, "remoteAddress" | "remotePort">): Socket {
    // The port of the node has switched on keepalive.
    const socket = Object.assign(this.open(id), remote, {
      bytesRead: 0,
      setKeepAlive: () => socket,
    });
    socket.pause().on("data", ({ length }: Buffer) => (socket.bytesRead += length));
    return socket as unknown as Socket;
  }

  close(): void {
    for (const { stream } of this.ends.values()) stream.destroy();
  }
}
