/**
 * Answers DNS queries from the files in `/dns`: `/dns/web.example.com` has one address on each line, perhaps with a
 * port. If it is a directory, all files in it count, so each server of a service can register its own ephemeral file.
 */

import { randomInt } from "node:crypto";
import { createSocket, type RemoteInfo, type Socket } from "node:dgram";
import { isIPv4, isIPv6 } from "node:net";

import { type Cell, isAllowed } from "@quorate/chubby-protocol";
import { type Address, ListenError } from "@quorate/net";
import { type Answer, AUTHORITATIVE_ANSWER, decode, encode, encodingLength, type Packet } from "dns-packet";

const DIRECTORY = "/dns";
/** Time to live of DNS answers, in seconds. */
const TTL = 2;
/** Maximum size of a DNS response over UDP. */
const PACKET_BYTES = 512;
/** Only this many bytes are read from the start of a file, which limits the work for one query. */
const READ_BYTES = 4096;
const HEADER_BYTES = 12;
const SERVER_FAILURE = 2;
const NO_SUCH_NAME = 3;
const NOT_IMPLEMENTED = 4;

export class NameServer {
  private readonly cell: Cell;
  private readonly hasFault: () => boolean;
  private socket: Socket | undefined;

  /**
   * Creates a DNS server for a cell.
   * @param cell - This node's replica, so answers may be slightly stale.
   * @param hasFault - Whether the replica may be wrong. Queries then fail, which sends resolvers to another server.
   */
  constructor(cell: Cell, hasFault: () => boolean = () => false) {
    this.hasFault = hasFault;
    this.cell = cell;
  }

  /**
   * Starts answering queries on a UDP port, and resolves to the bound address.
   * @throws ListenError
   */
  listen(address: Address): Promise<Address> {
    const socket = createSocket(isIPv6(address.host) ? "udp6" : "udp4");
    this.socket = socket;
    socket.on("message", (message, from) => this.answer(socket, message, from));
    return new Promise((resolve, reject) => {
      socket.once("error", (error) => reject(new ListenError(address, error)));
      socket.bind(address.port, address.host, () => {
        socket.removeAllListeners("error").on("error", () => {});
        resolve({ host: address.host, port: socket.address().port });
      });
    });
  }

  async close(): Promise<void> {
    const { socket } = this;
    this.socket = undefined;
    if (socket !== undefined) await new Promise<void>((resolve) => socket.close(() => resolve()));
  }

  private answer(socket: Socket, message: Buffer, { address, port }: RemoteInfo): void {
    // No response can be sent to port 0.
    if (port === 0) return;
    let response: Buffer;
    try {
      const query = decode(message);
      if (query.type !== "query") return;
      response = responseTo(query, this.hasFault() ? undefined : this.cell);
    } catch {
      // Ignore the query. It is malformed, or its question cannot be encoded again for the response.
      return;
    }
    socket.send(response, port, address);
  }
}

function responseTo(query: Packet, cell: Cell | undefined): Buffer {
  const { id, questions = [] } = query;
  const [question] = questions;
  const common = { type: "response", id, questions } as const;
  if (question === undefined || questions.length > 1) {
    return encode({ ...common, flags: NOT_IMPLEMENTED });
  }
  if (cell === undefined) return encode({ ...common, flags: SERVER_FAILURE });
  const { name, type } = question;
  const lines = linesOf(cell, name.toLowerCase());
  if (lines === undefined) return encode({ ...common, flags: AUTHORITATIVE_ANSWER | NO_SUCH_NAME });
  const found = lines.flatMap((line): Answer[] => {
    // An IPv6 address has a port only if it is in brackets. Otherwise its last group would be taken for one.
    const [, host = line] = /^\[(.*)\](?::\d+)?$/.exec(line) ?? /^([^:]*):\d+$/.exec(line) ?? [];
    const about = { name, ttl: TTL } as const;
    if (type === "A" && isIPv4(host)) return [{ ...about, type, data: host }];
    if (type === "AAAA" && isIPv6(host)) return [{ ...about, type, data: host }];
    return type === "TXT" ? [{ ...about, type, data: line.slice(0, 255) }] : [];
  });
  const answers = pickAtRandom(found, PACKET_BYTES - encodingLength(common));
  return encode({ ...common, flags: AUTHORITATIVE_ANSWER, answers });
}

/**
 * Draws answers at random until the next one would not fit into `bytes`, and removes them from `answers`. Many clients
 * use only the first address, and a packet may not hold all, so a fixed order would leave some servers without traffic.
 * The response is not marked as truncated, because resolvers would then retry over TCP, which this server does not
 * offer.
 */
function pickAtRandom(answers: Answer[], bytes: number): Answer[] {
  const drawn: Answer[] = [];
  let left = bytes;
  while (answers.length > 0) {
    const answer = answers.splice(randomInt(answers.length), 1)[0]!;
    left -= encodingLength({ answers: [answer] }) - HEADER_BYTES;
    if (left < 0) break;
    drawn.push(answer);
  }
  return drawn;
}

/**
 * Returns the lines of the file for a DNS name, or of all files if it is a directory. Returns undefined if there is no
 * such name. A DNS query has no credentials, so files are read as an anonymous client.
 */
function linesOf({ files }: Cell, name: string): readonly string[] | undefined {
  const node = files.get(`${DIRECTORY}/${name}`);
  if (node === undefined || !isAllowed(files, node, "read", [])) return undefined;
  const nodes = node.isDirectory ? files.in(node.path) : [node];
  return nodes
    .filter((each) => isAllowed(files, each, "read", []))
    .flatMap(({ contents }) => {
      const lines = Buffer.from(contents.subarray(0, READ_BYTES)).toString("utf8").split("\n");
      // If the file was truncated, drop the last line, which may be incomplete.
      return contents.length > READ_BYTES ? lines.slice(0, -1) : lines;
    })
    .map((line) => line.trim())
    .filter((line) => line !== "");
}
