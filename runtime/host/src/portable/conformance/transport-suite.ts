import { checkOptionNames } from "@quorate/kernel";

import { memoryStorage } from "../memory-storage.ts";
import type { Storage, Transport } from "../options.ts";
import { areEqual, type ConformanceCase, eventually, expect, pattern, uniqueName } from "./cases.ts";
import { kernelCases } from "./kernel-cases.ts";

type CreateTransport = (name: string, cluster: string) => Transport | Promise<Transport>;

export interface TransportSuiteOptions {
  /** The addresses of the members `a`, `b` and `c`, for a transport that needs some. */
  readonly addresses?: Readonly<Record<"a" | "b" | "c", string>> | undefined;
}

/**
 * Returns the tests that a {@link Transport} must pass. The first tests check its methods. The rest run the real driver
 * on top of it, and check the kernel's rules for messages. The tests resend each message until it arrives, because a
 * transport may lose some.
 * @param create - Returns a new transport for the member `name`, which is `a`, `b` or `c`. It is called again when that
 * member restarts. `cluster` is a new name in each test, for transports that need something shared, such as a topic.
 * @example
 * const cases = transportConformance((name, cluster) => broadcastChannelTransport(cluster));
 * for (const { title, run } of cases) test(title, run);
 */
export function transportConformance(
  create: CreateTransport,
  options: TransportSuiteOptions = {},
): readonly ConformanceCase[] {
  if (typeof create !== "function")
    throw new TypeError("transportConformance needs a function that returns a transport");
  checkOptionNames(options, { addresses: true });
  const { addresses = {} } = options;
  checkOptionNames(addresses, { a: true, b: true, c: true }, "addresses");
  const address = (name: string): string => new Map(Object.entries<string>(addresses)).get(name) ?? "";
  const own = Object.entries(CASES).map(([title, test]) => ({
    title,
    async run() {
      const network = new Network(create, address);
      try {
        await test(network);
      } finally {
        await network.close();
      }
    },
  }));
  const storages = new Map<string, Storage>();
  const storage = (name: string, cluster: string): Storage => {
    if (!storages.has(cluster + name)) storages.set(cluster + name, memoryStorage());
    return storages.get(cluster + name)!;
  };
  return [...own, ...kernelCases(["K3", "K4", "K12"], { transport: create, storage, address })];
}

const NAMES = ["a", "b", "c"];

const CASES: Readonly<Record<string, (network: Network) => Promise<void>>> = {
  "a message reaches only its recipient, with the name of its sender": async (network) => {
    const members = await network.openAll();
    for (const from of members) {
      for (const to of members) if (from !== to) await network.deliver(from, to);
    }
  },

  "messages of any size arrive whole": async (network) => {
    const [a, b] = await network.openAll();
    for (const size of [1, 127, 128, 65_536, 17 << 20]) await network.deliver(a!, b!, size);
  },

  "many messages in a row are neither joined, cut nor overwritten": async (network) => {
    const [a, b] = await network.openAll();
    await network.deliver(a!, b!);
    for (let size = 1; size <= 200; size++) a!.transport.send("b", network.message(a!, b!, size));
    await network.deliver(a!, b!);
  },

  "a member opens alone, drops what it cannot send, and reaches a member that opens later": async (network) => {
    const a = await network.open("a");
    for (const to of ["c", "nobody"]) a.transport.send(to, network.message(a, { name: to }, 10));
    const b = await network.open("b");
    await network.deliver(a, b);
    await network.deliver(b, a);
  },

  "a closed transport delivers nothing, and a new one takes its place": async (network) => {
    const [a, b, c] = await network.openAll();
    await network.deliver(a!, b!);
    await network.deliver(b!, a!);
    await network.closeOne(b!);
    a!.transport.send("b", network.message(a!, b!, 10));
    await network.deliver(a!, c!);
    const restarted = await network.open("b");
    await network.deliver(a!, restarted);
    await network.deliver(restarted, a!);
  },

  "a member that is added later is reached": async (network) => {
    const a = await network.open("a", ["a", "b"]);
    const c = await network.open("c");
    a.transport.setMembers?.(network.addresses(NAMES));
    await network.deliver(a, c);
    await network.deliver(c, a);
  },
};

interface Member {
  readonly name: string;
  readonly transport: Transport;
  readonly received: { readonly from: string; readonly message: Uint8Array }[];
  /** How many messages the member had received when its transport was closed. Undefined while it is open. */
  closedAt?: number;
}

/**
 * Holds the transports of one test case. It records every message sent, and checks every received message against that
 * record.
 */
class Network {
  private readonly cluster = uniqueName();
  private readonly members: Member[] = [];
  private readonly sent: { from: string; to: string; message: Uint8Array }[] = [];
  private readonly create: CreateTransport;
  private readonly address: (name: string) => string;

  constructor(create: CreateTransport, address: (name: string) => string) {
    this.create = create;
    this.address = address;
  }

  addresses(names: readonly string[]): ReadonlyMap<string, string> {
    return new Map(names.map((name) => [name, this.address(name)]));
  }

  async open(name: string, known: readonly string[] = NAMES): Promise<Member> {
    const member: Member = { name, transport: await this.create(name, this.cluster), received: [] };
    this.members.push(member);
    await member.transport.open({ name, receive: (from, message) => member.received.push({ from, message }) });
    member.transport.setMembers?.(this.addresses(known));
    return member;
  }

  async openAll(): Promise<readonly Member[]> {
    for (const name of NAMES) await this.open(name);
    return [...this.members];
  }

  /** Creates a unique message, and records that it is allowed to arrive. */
  message(from: Member, to: Pick<Member, "name">, size: number): Uint8Array {
    const message = pattern(this.sent.length, size);
    this.sent.push({ from: from.name, to: to.name, message });
    return message.slice();
  }

  /** Sends a message, at growing intervals, until it arrives. */
  async deliver(from: Member, to: Member, size: number = 20): Promise<void> {
    const message = this.message(from, to, size);
    let [dueMs, pauseMs, checked] = [0, 20 + size / 10_000, to.received.length];
    const hasArrived = await eventually(() => {
      if (performance.now() >= dueMs) {
        from.transport.send(to.name, message.slice());
        dueMs = performance.now() + (pauseMs *= 1.2);
      }
      const news = to.received.slice(checked);
      if (news.length > 0) this.check();
      checked += news.length;
      return news.some((each) => areEqual(each.message, message));
    });
    this.check();
    expect(hasArrived, `a message of ${size} bytes from ${from.name} never reached ${to.name}`);
  }

  async closeOne(member: Member): Promise<void> {
    await member.transport.close();
    member.closedAt = member.received.length;
  }

  async close(): Promise<void> {
    for (const member of this.members) if (member.closedAt === undefined) await this.closeOne(member);
  }

  private check(): void {
    for (const { name, received, closedAt = received.length } of this.members) {
      expect(received.length === closedAt, `${name} received a message after its transport was closed`);
      for (const { from, message } of received) {
        const original = this.sent.find((each) => areEqual(message, each.message));
        expect(
          original !== undefined,
          `${name} holds a message that nobody sent: it was changed, cut or overwritten, or is no Uint8Array`,
        );
        expect(original.to === name, `${name} received a message for ${original.to}`);
        expect(original.from === from, `${name} received a message of ${original.from} with the sender ${from}`);
      }
    }
  }
}
