/** The argument of a simulated test's function. */

import { checkOptionNames } from "@quorate/kernel";

import { AppHost } from "./app-host.ts";
import { outside } from "./app-process.ts";
import { SimulatedCluster } from "./cluster.ts";
import type { Faults } from "./faults.ts";
import type { Host, HostOptions, Network, Self, SimulatedPostgres } from "./interfaces.ts";
import { entryFile } from "./modules.ts";
import { tcpOf } from "./tcp.ts";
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
  /** The database, if `simulate` was given the `postgres` option. */
  readonly postgres: SimulatedPostgres;
  /**
   * Starts a host that runs `main`, which is a function, or the path or URL of an entry file. If the simulator crashes
   * the host, it runs `main` again a little later. With a file, each start has its own copy of the application's
   * modules.
   */
  readonly host: <Result = void>(
    name: string,
    main: ((self: Self) => Result | Promise<Result>) | string | URL,
    options?: HostOptions,
  ) => Host<Result>;
  /**
   * Starts `count` hosts named `host1`, `host2` and so on, and resolves to their results once all have returned. It
   * never rejects, because an error on any host ends the run.
   */
  readonly hosts: <Result = void>(
    count: number,
    main: ((self: Self) => Result | Promise<Result>) | string | URL,
    options?: HostOptions,
  ) => Promise<Result[]>;
  /**
   * Ends the simulator's random faults for the rest of the run: hosts come back, delayed messages arrive, and clocks
   * are set right. Call it before you check that the system recovers.
   */
  readonly calm: () => void;
}

export function createContext(
  world: World,
  faults: Faults,
  self: Self,
  nodes: number,
  postgres: SimulatedPostgres | undefined,
): TestContext {
  let cluster: SimulatedCluster | undefined;
  let numbered = 0;
  function start<Result>(
    name: string,
    index: number,
    main: ((self: Self) => Result | Promise<Result>) | string | URL,
    options: HostOptions = {},
  ): Host<Result> {
    const isFile = typeof main === "string" || main instanceof URL;
    if (typeof name !== "string" || name === "" || (typeof main !== "function" && !isFile))
      throw new TypeError('a host needs a name, and a function or an entry file, as in host("worker", work)');
    checkHostOptions(options, isFile);
    const { reliable: isReliable = false, ...rest } = options;
    return outside(
      () =>
        new AppHost(world, {
          ...rest,
          name,
          index,
          isReliable,
          main: isFile ? entryFile(main, rest.ownPackages) : main,
        }).handle,
    );
  }
  const { name: _name, index: _index, ...messaging } = self;
  return {
    ...messaging,
    seed: world.seed,
    network: createNetwork(world),
    get cluster() {
      return (cluster ??= new SimulatedCluster(world, nodes));
    },
    get postgres() {
      if (postgres === undefined)
        throw new TypeError("to use postgres, pass simulate the option postgres: { url, setup }");
      return postgres;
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

function checkHostOptions(options: HostOptions, isFile: boolean): void {
  checkOptionNames(options, { reliable: true, env: true, ownPackages: true, listens: true, unhandledRejections: true });
  const { reliable = false, env = {}, ownPackages, listens, unhandledRejections = "fail" } = options;
  const hasStrings = (values: object): boolean => Object.values(values).every((value) => typeof value === "string");
  if (typeof reliable !== "boolean") throw new TypeError("reliable must be true or false");
  if (typeof env !== "object" || !hasStrings(env))
    throw new TypeError("env must be an object whose values are strings");
  if (ownPackages !== undefined && !(isFile && Array.isArray(ownPackages) && hasStrings(ownPackages)))
    throw new TypeError("ownPackages must be an array of names, and needs a host with an entry file");
  if (listens !== undefined && !(isFile && typeof listens === "boolean"))
    throw new TypeError("listens must be true or false, and needs a host with an entry file");
  if (!["fail", "crash"].includes(unhandledRejections))
    throw new TypeError('unhandledRejections must be "fail" or "crash"');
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
      act([name], { type: "clog", node: name, ms: Math.ceil(ms) });
    },
    reset(one, other) {
      const tcp = tcpOf(world, one);
      if (tcp === undefined || tcpOf(world, other) === undefined)
        throw new TypeError("connections to the cluster cannot be reset; cut them instead");
      world.disturbedUntilMs = Infinity;
      world.note(one, `its connections to ${other} are reset`, "fault");
      for (const end of tcp.ends) if (end.peer.host === other) end.break();
    },
    heal: () => act([], { type: "heal" }),
  };
}
