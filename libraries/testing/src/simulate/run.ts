/** Runs a simulated test once. */

import type { TraceEvent } from "@quorate/lab";

import { releaseAbortSignals } from "./abort-signals.ts";
import { AppHost } from "./app-host.ts";
import { type FaultKind, Faults, type InjectedFault, type RecordedFault, type Timing } from "./faults.ts";
import type { Self } from "./interfaces.ts";
import type { Database } from "./postgres/database.ts";
import type { Line } from "./recording.ts";
import { type Detail, TEST, World } from "./world.ts";

/** A test with its options. */
export interface Scenario {
  readonly kinds: readonly FaultKind[];
  readonly timeLimitMs: number;
  readonly database: Database | undefined;
  readonly main: (world: World, faults: Faults, self: Self) => unknown;
}

export interface Outcome {
  readonly seed: number;
  readonly failure: World["failure"];
  readonly endMs: number;
  readonly steps: number;
  /** A hash of which host took a step at what time. */
  readonly schedule: number;
  /** The faults that had an effect, in the order of their effects. */
  readonly injected: readonly InjectedFault[];
  readonly nodes: readonly string[];
  /** The nodes that are members of the cluster, as opposed to hosts with the user's code. */
  readonly members: readonly string[];
  /** The hosts that have listened at some time during the run. */
  readonly listened: readonly string[];
  /** The hosts whose program ought to listen, but never did during the run. */
  readonly unstarted: readonly string[];
  readonly timeline: readonly Line[];
  readonly trace: readonly TraceEvent[];
}

/** @param listed - The faults to inject. Without this list, they are drawn from the seed. */
export async function runOnce(
  scenario: Scenario,
  seed: number,
  detail: Detail,
  listed?: readonly RecordedFault[],
  timing: Timing = "time",
): Promise<Outcome> {
  await scenario.database?.reset();
  const world = new World(seed, detail);
  const faults = new Faults(world);
  if (listed === undefined) faults.injectRandomly(scenario.kinds);
  else faults.injectListed(listed, timing);
  const main = async (self: Self): Promise<void> => {
    await scenario.main(world, faults, self);
    checkHostsRan(world);
  };
  const test = new AppHost(world, { name: TEST, index: 0, isReliable: true, main });
  const { timeLimitMs } = scenario;
  await world.run(
    () => test.hasReturned,
    timeLimitMs,
    (isIdle) => stuck(world, isIdle, timeLimitMs),
  );
  const hosts = [...world.nodes.values()].filter((node) => node instanceof AppHost);
  for (const host of hosts) host.stop();
  const listened = hosts.filter(({ process }) => process.tcp.history.hasListened);
  releaseAbortSignals(world);
  return {
    seed,
    failure: world.failure,
    endMs: world.now,
    steps: world.simulation.steps,
    schedule: world.schedule,
    injected: faults.injected,
    nodes: world.simulation.nodes,
    members: world.simulation.nodes.filter((name) => !(world.node(name) instanceof AppHost)),
    listened: listened.map(({ handle }) => handle.name),
    unstarted: hosts.filter((host) => host.isServer && !listened.includes(host)).map(({ handle }) => handle.name),
    timeline: world.timeline,
    trace: world.trace?.finish() ?? [],
  };
}

/**
 * Throws if the test returns in the very step in which it has started a host. That host's code has never run, so a
 * forgotten `await` would pass every seed.
 */
function checkHostsRan({ nodes, simulation }: World): void {
  for (const [name, node] of nodes) {
    if (!(node instanceof AppHost) || node.addedAtStep !== simulation.steps) continue;
    throw new Error(
      `The test returned before the host "${name}" could run. Did you forget to await hosts(…) or host(…).done?`,
    );
  }
}

function stuck({ nodes, simulation }: World, isIdle: boolean, timeLimitMs: number): Error {
  const waiting = [...nodes].flatMap(([name, node]) => {
    if (!(node instanceof AppHost) || node.hasReturned) return [];
    if (!simulation.isUp(name)) return `${name} (crashed)`;
    return simulation.isPaused(name) ? `${name} (paused)` : name;
  });
  const who = `These hosts have not returned: ${waiting.join(", ")}.`;
  return new Error(
    isIdle
      ? `The test waits forever, because no timer or message is left that could wake it. ${who} Either this is a deadlock, or the code awaits something outside the simulation, such as a promise that was created before it.`
      : `The test did not end within ${timeLimitMs} ms of virtual time. ${who} If it needs longer, raise timeLimitMs.`,
  );
}
