import { type ClientHttp2Session, connect } from "node:http2";
import { suite, test } from "node:test";

import { type GatewayClient, gatewayConformance, type Reported } from "@quorate/service/conformance";
import { defaultsOf } from "@quorate/service/settings";
import { type Address } from "@quorate/net";

import { type EtcdResult } from "../state/results.ts";
import { EtcdStore } from "../state/store.ts";
import { bytesOf } from "../wire/index.ts";
import { METHODS } from "../wire/methods.ts";
import { EtcdClient } from "./harness.fixture.ts";
import { settings as table } from "../settings.ts";
import { EtcdServer } from "./server.ts";

const REFUSALS: ReadonlySet<string> = new Set(["etcdserver: request is too large", "etcdserver: too many requests"]);

class Client implements GatewayClient {
  private readonly address: Address;
  private readonly client: EtcdClient;
  private deaf: ClientHttp2Session | undefined;

  constructor(address: Address) {
    this.address = address;
    this.client = new EtcdClient(address);
  }

  write(): Promise<Reported> {
    return report(this.client.put("key", "value"));
  }

  read(): Promise<Reported> {
    return report(this.client.range("key"));
  }

  /** Requests a large value repeatedly with a flow-control window of 0 for the responses. */
  async flood(bytes: number): Promise<void> {
    await this.client.put("large", Buffer.alloc(1 << 20));
    const request = METHODS.range.request.toBytes(METHODS.range.request.create({ key: bytesOf("large") }));
    const prefix = Buffer.alloc(5);
    prefix.writeUInt32BE(request.length, 1);
    const { host, port } = this.address;
    this.deaf = connect(`http://${host}:${port}`, { settings: { initialWindowSize: 0 } });
    this.deaf.on("error", () => {});
    for (let asked = 0; asked < bytes; asked += 1 << 20) {
      const headers = { ":method": "POST", ":path": "/etcdserverpb.KV/Range" };
      const stream = this.deaf.request({ ...headers, "content-type": "application/grpc" });
      stream.on("error", () => {});
      stream.end(Buffer.concat([prefix, request]));
    }
  }

  close(): void {
    this.client.close();
    this.deaf?.destroy();
  }
}

async function report(call: Promise<unknown>): Promise<Reported> {
  try {
    await call;
    return "done";
  } catch (error) {
    return REFUSALS.has((error as { details: string }).details) ? "refused" : "unknown";
  }
}

suite("the etcd gateway passes the suite for gateways", () => {
  const cases = gatewayConformance<EtcdResult, EtcdStore>({
    createMachine: () => new EtcdStore(),
    start: async ({ node, group, machine, timeoutMs, clock }) => {
      const members = new Map([["n1", { peerUrls: ["http://n1:2380"], clientUrls: [] }]]);
      const options = {
        node,
        group,
        store: machine,
        founding: () => ({ founders: members, salt: "" }),
        urlsOf: (name: string) => members.get(name),
        requestTimeoutMs: timeoutMs,
      };
      const server = new EtcdServer({ ...options, settings: defaultsOf(table), requestClock: clock });
      const address = await server.listen({ host: "127.0.0.1", port: 0 });
      return { address, connect: () => Promise.resolve(new Client(address)), close: () => server.close(0) };
    },
  });
  for (const { title, run } of cases) test(title, run);
});
