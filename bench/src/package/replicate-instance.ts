/**
 * One application instance for the `replicate` benchmark: `node replicate-instance.js CHECKOUT NAME DATA_DIR CLUSTER
 * VERSION`. Its parent process controls it with messages.
 */

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";

export type Command =
  | { readonly type: "count" }
  | { readonly type: "queue"; readonly length: number }
  | { readonly type: "rotate" }
  | { readonly type: "scan" }
  | { readonly type: "fill"; readonly part: number; readonly records: number }
  | { readonly type: "scribble"; readonly bytes: number };

export type Order =
  /** Each caller repeats the command for `ms`. The reply is the number of commands executed. */
  | { readonly type: "repeat"; readonly command: Command; readonly callers: number; readonly ms: number }
  /** Executes the command, and retries until it succeeds. */
  | { readonly type: "execute"; readonly command: Command }
  /** The reply is the time, in ms, of a search through the queue on the leader, or through a plain copy of it. */
  | { readonly type: "scan"; readonly isPlain: boolean }
  /** The reply is 1 if this instance is the leader of the state machine's group. */
  | { readonly type: "leads" }
  /** The reply is the time, in ms, since this instance called `migrate`. */
  | { readonly type: "sinceMigration" }
  /**
   * Asks for the longest time, in ms, that the event loop was blocked since the previous `pause` message. `by` selects
   * the main thread's CPU time or wall-clock time.
   */
  | { readonly type: "pause"; readonly by: "processor" | "clock" };

interface State {
  count: number;
  queue: { readonly name: string }[];
  byKey: Record<string, object>;
  list: object[];
  scribble: string;
}

/** The part of `quorate/node` that this program uses. */
interface Library {
  readonly Node: new (options: object) => {
    replicate(name: string, machine: object): { execute(command: Command): Promise<number>; read(): Promise<State> };
    start(): Promise<void>;
    close(): Promise<void>;
    address(port: string): string;
  };
}

/** Creates a sample record of about 100 bytes as JSON. */
const recordOf = (id: number) => ({
  id,
  name: `customer number ${id}`,
  tags: ["new", "europe"],
  note: "pays by invoice",
});

let plainQueue: State["queue"] | undefined;

/** Returns the milliseconds of a search that finds nothing. */
function scan(queue: State["queue"]): number {
  const beganMs = performance.now();
  if (queue.findIndex((record) => record.name === "nobody") >= 0) throw new Error("the search must fail");
  return performance.now() - beganMs;
}

function apply(state: State, command: Command): number {
  if (command.type === "scan") return scan(state.queue);
  if (command.type === "count") state.count++;
  else if (command.type === "rotate") {
    state.queue.push(recordOf(1));
    state.queue.shift();
  } else if (command.type === "queue") state.queue = Array.from({ length: command.length }, (_, id) => recordOf(id));
  else if (command.type === "scribble") state.scribble = String(++state.count).padEnd(command.bytes);
  else {
    for (let at = 0; at < command.records; at += 2) {
      const id = command.part * command.records + at;
      state.byKey[(Math.imul(id, 0x9e37_79b1) >>> 0).toString(36)] = recordOf(id);
      state.list.push(recordOf(id + 1));
    }
  }
  return 0;
}

const [checkout = "", name = "", dataDir = "", cluster = "", version = ""] = process.argv.slice(2);
const { Node } = createRequire(`${checkout}/package.json`)("quorate/node") as Library;
const members = JSON.parse(cluster) as Readonly<Record<string, string>>;
const flags = { logLevel: "fatal" };

// A node loads modules when it starts. Start a throwaway node first, so that module loading is not measured as a pause.
const scratch = new Node({ name, dataDir: `${dataDir}.${process.pid}`, flags: { logLevel: "fatal" } });
await scratch.start();
await scratch.close();

const clocks = {
  processor: () => parseInt(readFileSync(`/proc/${process.pid}/schedstat`, "utf8")) / 1e6,
  clock: () => performance.now(),
};
const longest = { processor: 0, clock: 0 };
for (const by of ["processor", "clock"] as const) {
  let lastMs = clocks[by]();
  setInterval(() => {
    const nowMs = clocks[by]();
    longest[by] = Math.max(longest[by], nowMs - lastMs);
    lastMs = nowMs;
  }, 4);
}

const node = new Node({ name, dataDir, members, flags });
const initial: State = { count: 0, queue: [], byKey: {}, list: [], scribble: "" };
let migratedMs = NaN;
const migrate = (old: State) => ((migratedMs = performance.now()), { ...old, coupons: {} });
const machine = node.replicate("bench", { initial, apply, version: Number(version), migrate });
const started = node.start();
const succeeds = (command: Command): Promise<boolean> =>
  machine.execute(command).then(
    () => true,
    () => false,
  );

async function obey(order: Order): Promise<number> {
  await started;
  if (order.type === "scan") {
    return order.isPlain ? scan((plainQueue ??= (await machine.read()).queue)) : machine.execute({ type: "scan" });
  }
  if (order.type === "pause") {
    const ms = longest[order.by];
    longest[order.by] = 0;
    return ms;
  }
  if (order.type === "sinceMigration") return performance.now() - migratedMs;
  if (order.type === "leads") {
    const response = await fetch(`http://${node.address("http")}/status`);
    const { groups } = (await response.json()) as { groups: { name: string; role: string }[] };
    return groups.filter((group) => group.name === "bench" && group.role === "leader").length;
  }
  if (order.type === "execute") {
    while (!(await succeeds(order.command)));
    return 1;
  }
  const endMs = performance.now() + order.ms;
  let count = 0;
  const call = async (): Promise<void> => {
    while (performance.now() < endMs) if (await succeeds(order.command)) count++;
  };
  await Promise.all(Array.from({ length: order.callers }, call));
  return count;
}

process.on("message", (order: Order) => void obey(order).then((answer) => process.send!(answer)));
process.on("disconnect", () => process.exit());
process.send!(0);
