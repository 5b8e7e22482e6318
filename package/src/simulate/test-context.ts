/** The argument of a simulated test's function. */

import { checkOptionNames } from "@quorate/kernel";

import { AppHost } from "./app-host.ts";
import { outside } from "./app-process.ts";
import { SimulatedCluster } from "./cluster.ts";
import type { Faults } from "./faults.ts";
import type { Host, HostOptions, Network, Self } from "./interfaces.ts";
import type { FaultAction, World } from "./world.ts";

/**
 * What the function of a simulated test receives. That function runs on a host of its own, named `test`, which the
 * simulator never pauses or crashes. So it can also send messages, like any other host.
 * @example
 * await simulate({}, async ({ host, hosts, calm, call }) => {
 *   host("database", serve, { reliable: true });
 *   await hosts(3, work);
 *   calm();
 *   assert.equal(await call("database", "count"), 3);
 * });
 */
export interface TestContext extends Omit<Self, "name" | "index"> {
  /** The seed of this run. */
  readonly seed: number;
  readonly network: Network;
  /** A Quorate cluster for the hosts to connect to. It starts when the test first uses this property. */
  readonly cluster: SimulatedCluster;
  /** Starts a host that runs `main`. If the simulator crashes the host, it runs `main` again a little later. */
  readonly host: <Result>(
    name: string,
    main: (self: Self) => Result | Promise<Result>,
    options?: HostOptions,
  ) => Host<Result>;
  /**
   * Starts `count` hosts named `host1`, `host2` and so on, and resolves to their results once all have returned. It
   * never rejects, because an error on any host ends the run.
   */
  readonly hosts: <Result>(
    count: number,
    main: (self: Self) => Result | Promise<Result>,
    options?: HostOptions,
  ) => Promise<Result[]>;
  /**
   * Ends the simulator's random faults for the rest of the run: hosts come back, delayed messages arrive, and clocks are
   * set right. Call it before you check that the system recovers.
   */
  readonly calm: () => void;
}

export function createContext(world: World, faults: Faults, self: Self, nodes: number): TestContext {
  let cluster: SimulatedCluster | undefined;
  let numbered = 0;
  function start<Result>(
    name: string,
    index: number,
    main: (self: Self) => Result | Promise<Result>,
    options: HostOptions = {},
  ): Host<Result> {
    checkOptionNames(options, { reliable: true });
    if (typeof name !== "string" || name === "" || typeof main !== "function")
      throw new TypeError('a host needs a name and a function, as in host("worker", work)');
    if (typeof (options.reliable ?? false) !== "boolean") throw new TypeError("reliable must be true or false");
    const isReliable = options.reliable === true;
    return outside(() => new AppHost(world, { name, index, main, isReliable }).handle);
  }
  const { name: _name, index: _index, ...messaging } = self;
  return {
    ...messaging,
    seed: world.seed,
    network: createNetwork(world),
    get cluster() {
      return (cluster ??= new SimulatedCluster(world, nodes));
    },
    host: (name, main, options) => start(name, 0, main, options),
    hosts(count, main, options) {
      if (!Number.isSafeInteger(count) || count < 0)
        throw new RangeError(`the number of hosts must be a whole number, but is ${count}`);
      const started = Array.from({ length: count }, (_, index) => start(`host${++numbered}`, index, main, options));
      return Promise.all(started.map(({ done }) => done));
    },
    calm: () => outside(() => faults.calm()),
  };
}

function createNetwork(world: World): Network {
  const act = (names: readonly string[], action: FaultAction): void => {
    for (const name of names) world.node(name);
    world.act(action);
  };
  return {
    cut(one, other) {
      act([one, other], { type: "sever", from: one, to: other });
      act([], { type: "sever", from: other, to: one });
    },
    isolate: (...names) => act(names, { type: "partition", side: names, way: "both" }),
    delay(name, ms) {
      if (!(ms >= 0 && ms < Infinity)) throw new RangeError(`cannot delay messages by ${ms} ms`);
      world.node(name);
      world.perform({ type: "clog", node: name, ms: Math.ceil(ms) });
    },
    heal: () => act([], { type: "heal" }),
  };
}
