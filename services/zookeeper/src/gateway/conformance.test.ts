import { suite, test, type TestContext } from "node:test";

import { type GatewayClient, gatewayConformance, type Reported } from "@quorate/service/conformance";

import { Code } from "../state/errors.ts";
import { create, setData } from "../state/requests.fixture.ts";
import type { StoreResult } from "../state/results.ts";
import { ZooKeeperStore } from "../state/store.ts";
import { Read } from "./opcodes.ts";
import { ConnectionClosed, RawClient } from "./server.fixture.ts";
import { serverSettings } from "./server-settings.ts";
import { ZooKeeperServer } from "./server.ts";

const LARGE = 1 << 19;

class Client implements GatewayClient {
  private readonly client: RawClient;

  constructor(client: RawClient) {
    this.client = client;
  }

  write(): Promise<Reported> {
    const { op, record } = setData("/", "x");
    return this.report(op, record);
  }

  async read(): Promise<Reported> {
    return this.report(Read.sync, setData("/", "x").record);
  }

  /** Requests a large node repeatedly without reading the replies. */
  async flood(bytes: number): Promise<void> {
    const { op, record } = create("/large", { data: "x".repeat(LARGE) });
    await this.client.request(op, record);
    this.client.pause();
    for (let asked = 0; asked < bytes; asked += LARGE) {
      this.client.begin(Read.getData, (out) => {
        out.text("/large");
        out.boolean(false);
      });
    }
  }

  close(): void {
    this.client.end();
  }

  private async report(type: number, record: Uint8Array): Promise<Reported> {
    try {
      const { code } = await this.client.request(type, record);
      return code === Code.ok ? "done" : "refused";
    } catch (error) {
      if (error instanceof ConnectionClosed) return "unknown";
      throw error;
    }
  }
}

suite("the ZooKeeper gateway passes the suite for gateways", () => {
  const context = { after: () => {} } as unknown as TestContext;
  const cases = gatewayConformance<StoreResult, ZooKeeperStore>({
    createMachine: () => new ZooKeeperStore(),
    start: async ({ group, machine, timeoutMs, clock }) => {
      const server = new ZooKeeperServer(group, machine, {
        ...serverSettings("n1"),
        requestMs: timeoutMs,
        requestClock: clock,
      });
      const address = await server.listen({ host: "127.0.0.1", port: 0 });
      return {
        address,
        connect: async () => new Client(await RawClient.connect(context, address.port)),
        close: () => server.close(),
      };
    },
  });
  for (const { title, run } of cases) test(title, run);
});
