/**
 * Describes the form of an etcd server's answers: their headers, their trailers, and where their messages begin in the
 * frames or chunks. The specifications leave the server a choice in all of these, but some clients work only with the
 * choice that etcd has made. A form is a record of texts, so that two servers can be compared aspect by aspect.
 */

import { once } from "node:events";
import { connect as connectHttp2 } from "node:http2";
import { connect } from "node:net";

export type Form = Record<string, string>;

export interface Exchange {
  readonly path: string;
  readonly body: Uint8Array | string;
  /** For a stream that does not end by itself: the number of messages after which the client leaves. */
  readonly messages?: number | undefined;
  readonly method?: string;
}

/** The headers whose values differ between two answers of the same server. */
const VARYING = new Set(["date", "content-length"]);
const PREFIX_BYTES = 5;

/** Makes a gRPC call. The headers and the trailers are described as lists, because clients depend on their order. */
export async function grpcForm(endpoint: string, { path, body, messages }: Exchange): Promise<Form> {
  const session = connectHttp2(`http://${endpoint}`);
  try {
    const form: Form = {};
    const call = session.request({
      ":method": "POST",
      ":path": path,
      "content-type": "application/grpc",
      te: "trailers",
    });
    const listed = (aspect: string) => (_parsed: unknown, _flags: number, raw: string[]) => {
      form[aspect] = JSON.stringify(raw);
    };
    call.on("response", listed("headers")).on("trailers", listed("trailers"));
    const request = Buffer.concat([Buffer.alloc(PREFIX_BYTES), Buffer.from(body)]);
    request.writeUInt32BE(request.length - PREFIX_BYTES, 1);
    // A watch may send further requests. Any other call must say that it is complete, or newer builds of etcd do not
    // begin it.
    if (path.endsWith("/Watch")) call.write(request);
    else call.end(request);

    // Node reports the content of each DATA frame by itself, in one piece or in several.
    let [count, message] = [0, Buffer.alloc(0)];
    await new Promise((resolve, reject) => {
      call.on("close", resolve).on("error", reject);
      call.on("data", (piece: Buffer) => {
        message = Buffer.concat([message, piece]);
        const missing = message.length < PREFIX_BYTES ? 1 : PREFIX_BYTES + message.readUInt32BE(1) - message.length;
        if (missing === 0) message = Buffer.alloc(0);
        if (missing < 0) form["frames"] = "a message begins within a frame";
        if (missing < 0 || (missing === 0 && ++count === messages)) resolve(undefined);
      });
    });
    return form;
  } finally {
    session.destroy();
  }
}

/** Makes a request over HTTP/1.1. It reads the socket itself, because HTTP clients hide the chunks. */
export async function httpForm(endpoint: string, { path, body, messages, method = "POST" }: Exchange): Promise<Form> {
  const { hostname, port } = new URL(`http://${endpoint}`);
  const socket = connect(Number(port), hostname).setEncoding("latin1");
  let input = "";
  socket.on("data", (text: string) => (input += text));
  const take = async (lengthOf: () => number): Promise<string> => {
    while (lengthOf() < 0 || input.length < lengthOf()) await once(socket, "data");
    const taken = input.slice(0, lengthOf());
    input = input.slice(taken.length);
    return taken;
  };
  const line = async (): Promise<string> => {
    const text = await take(() => input.indexOf("\r\n"));
    await take(() => 2);
    return text;
  };
  const form: Form = {};
  const readFields = async (kind: string): Promise<void> => {
    for (let field = await line(); field !== ""; field = await line()) {
      const [, name = "", value = ""] = /^(.*?): (.*)$/.exec(field) ?? [];
      const aspect = `${kind} ${name.toLowerCase()}`;
      form[aspect] = VARYING.has(name.toLowerCase()) ? name : `${name}: ${value}`;
      if (aspect === "header content-length") length = Number(value);
    }
  };
  let length: number | undefined;

  try {
    socket.write(
      `${method} ${path} HTTP/1.1\r\nHost: ${endpoint}\r\nContent-Length: ${body.length}\r\n\r\n${String(body)}`,
    );
    form["status"] = await line();
    await readFields("header");
    const pieces = length === undefined ? [] : [await take(() => length!)];
    // Each message is one line, wherever the chunks end.
    const lacksChunks = (): boolean => length === undefined && pieces.join("").split("\n").length - 1 !== messages;
    while (lacksChunks()) {
      const size = Number.parseInt(await line(), 16);
      if (size === 0) {
        await readFields("trailer");
        break;
      }
      pieces.push(await take(() => size));
      await line();
    }
    form["pieces"] = [...new Set(pieces.map(describePiece))].join(", ");
    return form;
  } finally {
    socket.destroy();
  }
}

/** Says what a client finds if it takes a chunk, or a body that is not chunked, for a message. */
function describePiece(piece: string): string {
  try {
    // The other fields of an error depend on the version of grpc-gateway with which etcd was built.
    const parsed = JSON.parse(piece) as { code?: number; error?: { code?: number } };
    const code = parsed.code ?? parsed.error?.code;
    const kind = code === undefined ? "JSON" : `${"code" in parsed ? "error" : "a stream's error"} ${code}`;
    return `${kind}${piece.endsWith("\n") ? " and a newline" : ""}`;
  } catch {
    return piece.trim() === "" ? JSON.stringify(piece) : "other text";
  }
}
