/** Checks that the gateway suite accepts a correct gateway, and catches each deliberately planted bug. */

import assert from "node:assert/strict";
import { once } from "node:events";
import net, { type Socket } from "node:net";
import { test } from "node:test";

import { Journal } from "@quorate/consensus/conformance";
import { MalformedInput } from "@quorate/kernel";
import { type Address, FramedConnection, lengthPrefixed, Port } from "@quorate/net";

import { GroupCalls, type Outcome } from "../group-calls.ts";
import {
  type Gateway,
  type GatewayCase,
  type GatewayClient,
  gatewayConformance,
  type GatewayHost,
  type Reported,
} from "./suite.ts";

type Bug =
  | "an unknown outcome is reported as a refusal"
  | "a call waits for ever"
  | "clients share one queue for answers";

const REPORTS: readonly Reported[] = ["done", "refused", "unknown"];
const WRITE = 0;
const READ = 1;
const LARGE = 2;
const LARGE_BYTES = 1 << 20;

/** Serves requests of one byte; the first byte of an answer is the outcome. */
async function start({ group, timeoutMs, clock }: GatewayHost<number, Journal>, bug?: Bug): Promise<Gateway> {
  const calls = new GroupCalls(group, {
    timeoutMs: bug === "a call waits for ever" ? 1e9 : timeoutMs,
    clock,
    onError: () => {},
  });
  const connections = new Set<FramedConnection<Uint8Array>>();
  const port = new Port({
    onConnection: (incoming) => {
      const connection = new FramedConnection(incoming, {
        decode: lengthPrefixed,
        inFlight: 100,
        onFrame: ([kind], done) => {
          if (kind === undefined) throw new MalformedInput("an empty request");
          const isHeldUp = [...connections].some(({ unsentBytes }) => unsentBytes > LARGE_BYTES);
          if (isHeldUp && bug === "clients share one queue for answers") return;
          const answer = (outcome: Outcome<unknown>): void => {
            connection.send(encode(report(outcome, bug), kind === LARGE ? LARGE_BYTES : 1));
            done();
          };
          if (kind === WRITE) calls.execute(new Uint8Array(10), answer);
          else calls.read("linearizable", answer);
        },
      });
      connections.add(connection);
    },
  });
  const address = await port.listen({ host: "127.0.0.1", port: 0 });
  const close = async (): Promise<void> => {
    calls.close();
    await port.close(100);
  };
  return { address, close, connect: () => Promise.resolve(new Client(address)) };
}

function report(outcome: Outcome<unknown>, bug: Bug | undefined): Reported {
  // Touch the result, as any real gateway would.
  if (outcome.type === "done") return String(outcome.result) === "" ? "unknown" : "done";
  if (bug === "an unknown outcome is reported as a refusal") return "refused";
  return outcome.type === "refused" ? "refused" : "unknown";
}

function encode(reported: Reported, length: number): Buffer {
  const message = Buffer.alloc(4 + length);
  message.writeUInt32BE(length);
  message[4] = REPORTS.indexOf(reported);
  return message;
}

class Client implements GatewayClient {
  private readonly address: Address;
  private readonly sockets: Socket[] = [];

  constructor(address: Address) {
    this.address = address;
  }

  write(): Promise<Reported> {
    return this.ask(WRITE);
  }

  read(): Promise<Reported> {
    return this.ask(READ);
  }

  async flood(bytes: number): Promise<void> {
    const socket = this.connect();
    for (let asked = 0; asked < bytes; asked += LARGE_BYTES) {
      socket.write(Uint8Array.of(0, 0, 0, 1, LARGE));
    }
    await once(socket, "readable");
  }

  close(): void {
    for (const socket of this.sockets) socket.destroy();
  }

  private async ask(kind: number): Promise<Reported> {
    const socket = this.connect();
    socket.write(Uint8Array.of(0, 0, 0, 1, kind));
    const ended = once(socket, "close").then(() => []);
    const [answer] = (await Promise.race([once(socket, "data"), ended])) as [Buffer?];
    return answer === undefined ? "unknown" : REPORTS[answer[4]!]!;
  }

  private connect(): Socket {
    const socket = net.connect(this.address).on("error", () => {});
    this.sockets.push(socket);
    return socket;
  }
}

function casesFor(bug?: Bug): readonly GatewayCase[] {
  const subject = {
    createMachine: () => new Journal(),
    start: (host: GatewayHost<number, Journal>) => start(host, bug),
  };
  return gatewayConformance<number, Journal>(subject, bug === undefined ? 30_000 : 2000);
}

for (const { title, run } of casesFor()) test(`a correct gateway passes: ${title}`, run);

const FOUND_BY: Readonly<Record<Bug, RegExp>> = {
  "an unknown outcome is reported as a refusal": /never reported as a refusal/,
  "a call waits for ever": /a call without an answer/,
  "clients share one queue for answers": /does not delay others/,
};

for (const bug of Object.keys(FOUND_BY) as Bug[]) {
  test(`found: ${bug}`, async () => {
    const one = casesFor(bug).find(({ title }) => FOUND_BY[bug].test(title))!;
    await assert.rejects(one.run(), assert.AssertionError);
  });
}
