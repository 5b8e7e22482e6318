import http from "node:http";
import { suite, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { type GatewayClient, gatewayConformance, type Reported } from "@quorate/service/conformance";
import { Cell, type CellResult } from "@quorate/chubby-protocol";
import type { Address } from "@quorate/net";

import { serve, SETTINGS } from "../cell.fixture.ts";

const LARGE = 200_000;

/** A minimal client that sends plain HTTP requests, as a program without the client library would. */
class Client implements GatewayClient {
  private readonly address: Address;
  private readonly agent = new http.Agent({ keepAlive: true });
  private session = "";
  private sequence = 0;
  private deaf: http.ClientRequest[] = [];

  constructor(address: Address) {
    this.address = address;
  }

  /** Opens a session and a file, as soon as there is a master. */
  async connect(): Promise<this> {
    for (;;) {
      const { status, value } = await this.post("begin", {});
      this.session = String(value["session"]);
      const open = { session: this.session, handle: 1, path: "/x", create: "may" };
      if (status === 200 && (await this.post("open", open)).status === 200) return this;
      await pause(20);
    }
  }

  /**
   * Makes a change that invalidates no client's cache. The master would wait for clients to acknowledge an invalidation
   * in a KeepAlive, and this test's clients send none.
   */
  write(): Promise<Reported> {
    const on = { session: this.session, handle: 1, sequence: ++this.sequence };
    return this.report("release", on);
  }

  read(): Promise<Reported> {
    return this.report("list", { path: "/" });
  }

  /** Requests a large file repeatedly without reading the answers. */
  async flood(bytes: number): Promise<void> {
    const contents = Buffer.alloc(LARGE).toString("base64");
    const on = { session: this.session, handle: 1, sequence: ++this.sequence };
    await this.post("set", { ...on, contents });
    for (let asked = 0; asked < bytes; asked += LARGE) {
      const request = http.request(this.options("get", undefined));
      // The response is never read.
      request.on("error", () => {}).end(JSON.stringify({ path: "/x" }));
      this.deaf.push(request);
    }
  }

  close(): void {
    for (const request of this.deaf) request.destroy();
    this.agent.destroy();
  }

  private async report(call: string, body: object): Promise<Reported> {
    try {
      const { status } = await this.post(call, body);
      if (status === 200) return "done";
      return status === 504 ? "unknown" : "refused";
    } catch {
      // The connection was lost, so the request's outcome is unknown.
      return "unknown";
    }
  }

  private post(
    call: string,
    body: object,
  ): Promise<{ readonly status: number; readonly value: Readonly<Record<string, unknown>> }> {
    return new Promise((resolve, reject) => {
      const request = http.request(this.options(call, this.agent), (response) => {
        let text = "";
        response.on("data", (chunk: Buffer) => (text += chunk.toString()));
        response.on("error", reject);
        response.on("end", () => {
          const value = JSON.parse(text) as Record<string, unknown>;
          resolve({ status: response.statusCode!, value });
        });
      });
      request.on("error", reject).end(JSON.stringify(body));
    });
  }

  private options(call: string, agent: http.Agent | undefined): http.RequestOptions {
    const headers = { "Content-Type": "application/json" };
    return { ...this.address, path: `/chubby/v1/${call}`, method: "POST", headers, agent };
  }
}

suite("Chubby passes the suite for gateways", () => {
  const cases = gatewayConformance<CellResult, Cell>({
    createMachine: () => new Cell(),
    start: async ({ group, machine, timeoutMs, clock }) => {
      // Use a lease so long that no session expires during the tests.
      const settings = { ...SETTINGS, leaseMs: 60 * timeoutMs };
      const { address, close } = await serve(group, machine, { timeoutMs, clock, settings });
      return { address, connect: () => new Client(address).connect(), close };
    },
  });
  for (const { title, run } of cases) test(title, run);
});
