/**
 * Tests the guarantees that every gateway (a service's client-facing server) must give: a call ends in bounded time, an
 * unknown outcome is never reported as a rejection, and no client can affect another. Each case runs a real
 * single-member node.
 */

import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import net from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import { setTimeout as delay } from "node:timers/promises";

import type { ReplicaResponse, StateMachine } from "@quorate/consensus";
import { type Group, Node } from "@quorate/host";
import { atMost } from "@quorate/net/wait";

import type { Clock } from "../clock.ts";
import { type ControlledGroup, controlled } from "./controlled-group.ts";
import { FakeClock } from "./fake-clock.ts";

/** The outcome that a client received: the call was executed, had no effect, or may have been executed. */
export type Reported = "done" | "refused" | "unknown";

export interface GatewayClient {
  /** Sends a small command that changes the state. */
  write(): Promise<Reported>;
  /** Sends a linearizable read. */
  read(): Promise<Reported>;
  /** Sends requests whose responses add up to about `bytes`, and never reads those responses. */
  flood(bytes: number): Promise<void>;
  close(): void;
}

export interface Gateway {
  readonly address: { readonly host: string; readonly port: number };
  connect(): Promise<GatewayClient>;
  close(): Promise<void>;
}

export interface GatewayHost<Result, Machine> {
  readonly node: Node;
  readonly group: Group<Result>;
  readonly machine: Machine;
  /** How long a call may wait for the group. */
  readonly timeoutMs: number;
  /** The clock with which the gateway must measure `timeoutMs`. */
  readonly clock: Clock;
}

export interface GatewaySubject<Result, Machine extends StateMachine<Result>> {
  createMachine(): Machine;
  /** Starts a gateway on a free port. */
  start(host: GatewayHost<Result, Machine>): Promise<Gateway>;
}

export interface GatewayCase {
  readonly title: string;
  readonly run: () => Promise<void>;
}

interface Setup<Result> {
  readonly gateway: Gateway;
  readonly control: ControlledGroup<Result>;
  readonly connect: () => Promise<GatewayClient>;
  /** The gateway's clock. It ticks by itself, and a case can also advance it. */
  readonly clock: FakeClock;
}

/** The call timeout is so long that it only expires if a case advances the clock. */
const TIMEOUT_MS = 60_000;
const TICK_MS = 10;
const FLOOD_BYTES = 16 << 20;

/**
 * The cases of the suite: `for (const { title, run } of gatewayConformance(subject)) test(title, run);`
 *
 * @param deadlineMs - A case fails if a call has no outcome after this time.
 */
export function gatewayConformance<Result, Machine extends StateMachine<Result>>(
  subject: GatewaySubject<Result, Machine>,
  deadlineMs: number = 30_000,
): readonly GatewayCase[] {
  return cases<Result>().map(([title, play]) => ({
    title,
    run: () =>
      withSetup(subject, async (setup) => {
        assert.ok(await atMost(deadlineMs, play(setup)), `a call had no outcome within ${deadlineMs} ms`);
      }),
  }));
}

type Play<Result> = (setup: Setup<Result>) => Promise<void>;

function cases<Result>(): readonly (readonly [string, Play<Result>])[] {
  return [
    ["calls get answers", answered],
    ["a call without an answer from the group times out, and a late answer has no effect", bounded],
    ["an unknown outcome is never reported as a refusal, nor a refusal as success", honest],
    ["an error while a call is answered only ends that call", contained],
    ["a client that does not read does not delay others", undelayed],
    ["a client that disconnects during a call does not affect others", abandoned],
    ["invalid input closes the connection", garbage],
    ["closing ends pending calls", closed],
  ];
}

async function answered<Result>({ connect }: Setup<Result>): Promise<void> {
  const client = await connect();
  assert.deepEqual([await client.write(), await client.read()], ["done", "done"]);
}

async function bounded<Result>({ connect, control, clock }: Setup<Result>): Promise<void> {
  const client = await connect();
  const late: ((response: ReplicaResponse<Result>) => void)[] = [];
  control.intercept((respond) => {
    late.push(respond);
    setImmediate(() => clock.pass(2 * TIMEOUT_MS));
  });
  const [write, read] = await Promise.all([client.write(), client.read()]);
  assert.equal(write, "unknown");
  assert.notEqual(read, "done");
  for (const respond of late) respond({ type: "readable", index: 1 });
  control.intercept(undefined);
  assert.equal(await (await connect()).write(), "done");
}

async function honest<Result>({ connect, control }: Setup<Result>): Promise<void> {
  const reasons = ["notLeader", "lostLeadership", "overloaded", "timeout", "stopped"] as const;
  for (const definite of [true, false]) {
    for (const reason of reasons) {
      const client = await connect();
      control.intercept((respond) => {
        respond({ type: "rejected", reason, leader: undefined, definite });
      });
      const write = await client.write();
      assert.notEqual(write, "done", reason);
      if (!definite) assert.equal(write, "unknown", reason);
      assert.notEqual(await client.read(), "done", reason);
      client.close();
      // Stop intercepting, because opening the next connection may need the group too.
      control.intercept(undefined);
    }
  }
}

async function contained<Result>({ connect, control }: Setup<Result>): Promise<void> {
  const [client, other] = [await connect(), await connect()];
  const get = (): never => {
    throw new RangeError("Array buffer allocation failed");
  };
  // Any use of this result throws.
  const result = new Proxy({}, { get }) as Result;
  control.intercept((respond) => respond({ type: "executed", result }));
  assert.equal(await client.write(), "unknown");
  control.intercept(undefined);
  assert.equal(await other.write(), "done");
}

async function undelayed<Result>({ connect }: Setup<Result>): Promise<void> {
  const [slow, other] = [await connect(), await connect()];
  await slow.flood(FLOOD_BYTES);
  for (let i = 0; i < 20; i++) {
    assert.deepEqual([await other.write(), await other.read()], ["done", "done"]);
  }
}

async function abandoned<Result>({ connect, control }: Setup<Result>): Promise<void> {
  const [leaving, other] = [await connect(), await connect()];
  const asked = new Promise<(response: ReplicaResponse<Result>) => void>((resolve) => {
    control.intercept(resolve);
  });
  leaving.write().catch(() => {});
  const respond = await asked;
  leaving.close();
  await delay(20);
  // Stop intercepting before responding. The gateway may react to the unknown outcome with a command of its own, which
  // must reach the real group.
  control.intercept(undefined);
  respond({ type: "rejected", reason: "timeout", leader: undefined, definite: false });
  assert.equal(await other.write(), "done");
}

async function garbage<Result>({ gateway, connect }: Setup<Result>): Promise<void> {
  const client = await connect();
  for (const first of [0x00, 0x16, 0x47, 0x7f, 0xff]) {
    const socket = net.connect(gateway.address);
    socket.on("error", () => {});
    socket.resume();
    socket.write(Buffer.alloc(100_000, first));
    await new Promise((resolve) => socket.once("close", resolve));
  }
  assert.equal(await client.write(), "done");
}

async function closed<Result>({ gateway, connect, control }: Setup<Result>): Promise<void> {
  const client = await connect();
  const asked = new Promise<void>((resolve) => control.intercept(() => resolve()));
  const write = client.write();
  await asked;
  await gateway.close();
  assert.equal(await write, "unknown");
}

async function withSetup<Result, Machine extends StateMachine<Result>>(
  subject: GatewaySubject<Result, Machine>,
  play: Play<Result>,
): Promise<void> {
  const dataDir = await mkdtemp(path.join(tmpdir(), "quorate-gateway-"));
  const failures: unknown[] = [];
  const node = new Node({
    name: "n1",
    members: new Map([["n1", { host: "127.0.0.1", port: 0 }]]),
    dataDir,
    onFatal: (error) => failures.push(error),
  });
  const machine = subject.createMachine();
  const log = { electionMs: 100, heartbeatMs: 20 };
  const control = controlled(node.replicate({ id: 1, name: "service", machine, log }));
  const clients: GatewayClient[] = [];
  await node.start();
  await control.group.read("linearizable");
  const clock = new FakeClock();
  const ticking = setInterval(() => clock.pass(TICK_MS), TICK_MS).unref();
  const host = { node, group: control.group, machine, timeoutMs: TIMEOUT_MS, clock };
  const gateway = await subject.start(host);
  const connect = async (): Promise<GatewayClient> => {
    const client = await gateway.connect();
    clients.push(client);
    return client;
  };
  try {
    await play({ gateway, control, connect, clock });
    assert.deepEqual(failures, [], "the node runs");
  } finally {
    for (const client of clients) client.close();
    await gateway.close();
    clearInterval(ticking);
    await node.stop({ graceMs: 1 });
    await rm(dataDir, { recursive: true });
  }
}
