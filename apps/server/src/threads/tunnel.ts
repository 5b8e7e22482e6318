/** Streams of bytes between two threads, since a socket cannot be passed to another one. Each thread has one `Tunnel`. */

import type { Socket } from "node:net";
import { Duplex } from "node:stream";

import type { Channel, Far } from "@quorate/host";

interface TunnelMethods {
  /** The bytes of several writes, one behind the other. */
  streamData(ids: readonly number[], lengths: readonly number[], bytes: Uint8Array): void;
  /** Resolves when the stream takes more. */
  streamReady(id: number): Promise<void> | undefined;
  streamEnd(id: number): void;
  streamAbort(id: number): void;
}

interface End {
  readonly stream: Duplex;
  isFull?: boolean;
  onRead?: () => void;
}

/** A writer waits for the reader after this many bytes. */
const WINDOW_BYTES = 128 << 10;

export class Tunnel {
  private readonly far: Far<TunnelMethods>;
  private readonly ends = new Map<number, End>();
  /** The writes of this turn. They travel together, since a message to a thread costs more than one of a socket. */
  private readonly writes: (readonly [id: number, bytes: Buffer])[] = [];

  constructor(channel: Channel) {
    const { ends } = this;
    this.far = channel.far();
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

  /** One end of a stream. The other thread opens the other end with the same id. */
  open(id: number): Duplex {
    const { far, ends } = this;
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
      far.call("streamReady", id).then(goOn, () => stream.destroy());
    };
    const stream: Duplex = new Duplex({
      read: () => {
        end.isFull = false;
        end.onRead?.();
      },
      write: (bytes: Buffer, _encoding, done) => write(bytes, done),
      final: (done) => {
        this.flush();
        far.tell("streamEnd", id);
        done();
      },
      destroy: (_error, done) => {
        ends.delete(id);
        end.onRead?.();
        this.flush();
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

  private flush(): void {
    const writes = this.writes.splice(0);
    if (writes.length === 0) return;
    const lengths = writes.map(([, { length }]) => length);
    // Not from the pool: a message contains the whole buffer of a view.
    const bytes = Buffer.allocUnsafeSlow(lengths.reduce((sum, length) => sum + length));
    let at = 0;
    for (const [, part] of writes) at += part.copy(bytes, at);
    const ids = writes.map(([id]) => id);
    this.far.tell("streamData", ids, lengths, bytes);
  }
}
