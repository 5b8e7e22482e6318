/** A DNS server for tests, which can be slow and can give addresses that are out of date. */

import dgram from "node:dgram";
import { once } from "node:events";

import dns from "dns-packet";

/** The response code NXDOMAIN: the name does not exist. */
const NO_SUCH_NAME = 3;

export class NameServer {
  /** The IPv4 address of each name. A test may change these at any time. */
  readonly addresses: Map<string, string> = new Map();
  /** Time for which each answer is held back. */
  delayMs = 0;
  private readonly socket = dgram.createSocket("udp4");
  private isClosed = false;

  /** Listens on port 53, because `resolv.conf` cannot name another port. */
  async listen(host: string): Promise<void> {
    this.socket.on("message", (query, { address, port }) => {
      const answer = this.answer(dns.decode(query));
      setTimeout(() => {
        if (!this.isClosed) this.socket.send(answer, port, address, () => {});
      }, this.delayMs).unref();
    });
    await once(this.socket.bind(53, host), "listening");
  }

  close(): void {
    this.isClosed = true;
    this.socket.close();
  }

  private answer({ id, questions = [] }: dns.Packet): Buffer {
    const { name = "", type } = questions[0] ?? {};
    const address = this.addresses.get(name);
    const status = address === undefined ? NO_SUCH_NAME : 0;
    return dns.encode({
      type: "response",
      id,
      flags: dns.AUTHORITATIVE_ANSWER | dns.RECURSION_AVAILABLE | status,
      questions,
      answers: address !== undefined && type === "A" ? [{ type, name, ttl: 0, data: address }] : [],
    });
  }
}
