/**
 * Describes what a socket sends, for the timeline: HTTP requests and responses, WebSocket messages, or else text. It
 * recognizes a protocol by its first line, which is good enough because nothing but the report depends on it.
 */

import type { ConnectionEnd } from "./tcp.ts";
import type { World } from "./world.ts";

/** The timeline shows this many bytes of a body. */
const SHOWN_BYTES = 120;
const REQUEST = /^([A-Z]+) (\S+) HTTP\/1\.[01]\r\n/;
const RESPONSE = /^HTTP\/1\.[01] (\d+)/;
const CONTROL_FRAMES: Readonly<Record<number, string>> = { 8: "(close)", 9: "(ping)", 10: "(pong)" };

export class TrafficLog {
  private readonly world: World;
  private readonly end: ConnectionEnd;
  /** How the bytes after the latest HTTP head are framed. */
  private framing: "none" | "chunks" | "websocket" = "none";

  constructor(world: World, end: ConnectionEnd) {
    this.world = world;
    this.end = end;
  }

  /** Records that bytes are sent. Returns the function that records their arrival. */
  sends(bytes: Buffer): (() => void) | undefined {
    const { world, end } = this;
    const [from, to] = [end.host, end.peer.host];
    if (end.peer.listener?.logsTraffic === true) return undefined;
    const [verb, text] = this.describe(bytes);
    if (text === "") return undefined;
    const isCut = world.simulation.opensAt(from, to) === Infinity;
    world.note(from, `${verb} ${text}${isCut ? " (held up by the cut)" : ""}`, "message");
    const arrive = world.traceMessage(from, to, text);
    return () => {
      arrive();
      world.note(to, `receives from ${from}: ${text}`, "message");
    };
  }

  private describe(bytes: Buffer): [verb: string, text: string] {
    const { host, port } = this.end.peer;
    const head = bytes.toString("latin1", 0, bytes.indexOf("\r\n\r\n") + 4);
    const [request, response] = [REQUEST.exec(head), RESPONSE.exec(head)];
    if (request === null && response === null) return [`sends to ${host}:`, this.content(bytes)];
    this.framing = /^transfer-encoding: chunked/im.test(head) ? "chunks" : "none";
    if (/^upgrade: websocket/im.test(head)) this.framing = "websocket";
    const body = this.content(bytes.subarray(head.length));
    if (request === null) return [`answers ${host}:`, `${response![1]} ${body}`.trimEnd()];
    return ["requests", `${request[1]} http://${host}${port === 80 ? "" : `:${port}`}${request[2]} ${body}`.trimEnd()];
  }

  private content(bytes: Buffer): string {
    if (this.framing === "websocket" && bytes.length >= 2) return frameText(bytes);
    if (this.framing !== "chunks") return shown(bytes);
    return shown(Buffer.from(bytes.toString("latin1").replaceAll(/(^|\r\n)[\da-f]+\r\n/g, ""), "latin1"));
  }
}

/** Describes the WebSocket frame with which `bytes` begin (RFC 6455, section 5.2). */
function frameText(bytes: Buffer): string {
  const [opcode, length, isMasked] = [bytes[0]! & 15, bytes[1]! & 127, bytes[1]! > 127];
  const start = 2 + ({ 126: 2, 127: 8 }[length] ?? 0) + (isMasked ? 4 : 0);
  const payload = bytes.subarray(start).map((byte, i) => (isMasked ? byte ^ bytes[start - 4 + (i % 4)]! : byte));
  return CONTROL_FRAMES[opcode] ?? shown(Buffer.from(payload));
}

/** Returns the beginning of some bytes as one line of text, or their number if they are no text. */
export function shown(bytes: Buffer): string {
  const text = bytes.toString("utf8", 0, SHOWN_BYTES).replaceAll(/\s+/g, " ").trim();
  if (/\p{Cc}|\uFFFD./u.test(text)) return `(${bytes.length} bytes)`;
  return bytes.length > SHOWN_BYTES ? `${text}…` : text;
}
