/**
 * One client's connection to the RPC port. Its requests are handled one after the other, as in Serf. If the client
 * stops reading, events for it are dropped, but replies never are.
 */

import { Reader } from "@quorate/kernel";
import { FramedConnection, type Incoming, type PeerWarnings } from "@quorate/net";

import { type Pack, PackWriter, ValueScanner } from "../msgpack/index.ts";
import { hasBody, replyHeader, type RequestHeader, requestHeader, requests } from "./messages.ts";

/** Maximum length of a request, header and body together. */
const REQUEST_BYTES = 1 << 20;

export interface Request {
  readonly header: RequestHeader;
  /** The decoded body, whose type depends on the command. Undefined for commands without a body. */
  readonly body: unknown;
}

export interface ConnectionOptions {
  readonly warnings: PeerWarnings;
  /** Handles a request. Resolves to false if the connection should be closed. */
  readonly onRequest: (request: Request) => Promise<boolean>;
}

export class Connection {
  private readonly framed: FramedConnection<Request>;
  private readonly options: ConnectionOptions;
  private readonly writer = new PackWriter("new");
  private readonly onClose: (() => void)[] = [];

  constructor(incoming: Incoming, options: ConnectionOptions) {
    const { warnings } = options;
    const decoder = new RequestDecoder();
    this.options = options;
    this.framed = new FramedConnection<Request>(incoming, {
      decode: (reader) => decoder.decode(reader),
      onFrame: (request, done) => void this.handle(request, done),
      frameBytes: REQUEST_BYTES,
      warnings,
      onClose: () => {
        for (const end of this.onClose) end();
      },
    });
  }

  /** Calls `end` when the connection is closed. */
  whenClosed(end: () => void): void {
    this.onClose.push(end);
  }

  reply<T>(seq: number, error: string, body?: readonly [Pack<T>, T]): void {
    this.framed.send(this.encode(seq, error, body));
  }

  /** Sends an event of a subscription, unless the client is too slow. */
  publish<T>(seq: number, body: readonly [Pack<T>, T]): void {
    this.framed.offer(this.encode(seq, "", body));
  }

  private encode<T>(seq: number, error: string, body: readonly [Pack<T>, T] | undefined): Uint8Array {
    const { writer } = this;
    writer.length = 0;
    replyHeader.write(writer, { seq, error });
    body?.[0].write(writer, body[1]);
    return writer.view();
  }

  /** Handles one request. If that throws because of a bug, the connection is closed. */
  private async handle(request: Request, done: () => void): Promise<void> {
    const { warnings, onRequest } = this.options;
    try {
      if (!(await onRequest(request))) this.framed.close();
    } catch (error) {
      warnings.warn(this.framed.from, "a request could not be handled", error);
      this.framed.destroy();
    }
    done();
  }
}

/** Decodes requests: MessagePack values without a length in front. */
class RequestDecoder {
  private header: RequestHeader | undefined;
  /** Where the next value begins. */
  private start = 0;
  private scanner = new ValueScanner(0);

  /**
   * Returns the next request, or undefined if it is still incomplete.
   * @throws MalformedInput
   */
  decode(reader: Reader): Request | undefined {
    this.header ??= this.next(reader, requestHeader);
    const { header } = this;
    if (header === undefined) return undefined;
    let body: unknown;
    if (hasBody(header.command)) {
      body = this.next<unknown>(reader, requests[header.command]);
      if (body === undefined) return undefined;
    }
    reader.offset = this.start;
    this.header = undefined;
    this.start = 0;
    this.scanner = new ValueScanner(0);
    return { header, body };
  }

  /**
   * Decodes the request's next value, if all its bytes have arrived. They are copied first, because the decoded value
   * may point into them and outlive the receive buffer.
   */
  private next<T>({ bytes }: Reader, pack: Pack<T>): T | undefined {
    if (!this.scanner.scan(bytes, bytes.length)) return undefined;
    const value = pack.read(new Reader(bytes.slice(this.start, this.scanner.offset)));
    this.start = this.scanner.offset;
    this.scanner = new ValueScanner(this.start);
    return value;
  }
}
