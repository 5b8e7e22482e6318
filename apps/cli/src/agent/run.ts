/** `quorate agent`: runs one membership agent, like `serf agent`. */

import process from "node:process";

import { formatAddress } from "@quorate/net";
import { AgentError, type AgentFlags, type AgentPlan, agentPlan, agentSettings, SerfService } from "@quorate/serf";
import type { AgentSettings } from "@quorate/serf/flags";
import { reasonOf, ServerError, version } from "@quorate/server/settings";

import { EXIT, type ExitStatus } from "../errors.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { metricsPort } from "./metrics-port.ts";

/** How long a graceful leave may take, in addition to the broadcast timeout. */
const LEAVE_MS = 3000;
const MIN_RETRY_MS = 1000;

/** Describes why the agent stopped. `reason` is empty unless there was an error. */
interface End {
  readonly isExpected: boolean;
  readonly reason: string;
}

/**
 * Runs an agent until the process receives a signal or a client tells the agent to leave.
 * @throws ServerError if it cannot start or continue.
 */
export async function agent(flags: AgentFlags, terminal: Terminal): Promise<ExitStatus> {
  const settings = agentSettings(flags, process.env);
  const plan = agentPlan(settings);
  for (const warning of plan.warnings) say(terminal, `Warning: ${warning}`);
  const { promise: ended, resolve: end } = Promise.withResolvers<End>();
  const service = new SerfService({
    ...plan,
    onStopped: (reason) => end({ isExpected: reason === undefined, reason: reason?.message ?? "" }),
  });
  const metrics = metricsPort(service);
  let release = (): void => {};
  try {
    if (plan.metrics !== undefined) {
      const address = await metrics.listen(plan.metrics);
      terminal.write(`    Metrics addr: '${formatAddress(address)}'\n`);
    }
    // Install the signal handlers before printing that the agent is running, because a script may send a signal right
    // after that line.
    release = handleSignals(service, { flags, settings, terminal, end });
    await start(service, plan, settings, terminal);
    void retryJoin(service, settings, end);
    const { isExpected, reason } = await ended;
    if (reason !== "") throw new ServerError({ code: "settings", reason });
    return isExpected ? EXIT.fine : EXIT.failed;
  } finally {
    release();
    service.stop();
    await metrics.close();
  }
}

async function start(
  service: SerfService,
  { config, rpc, rpcAuthKey }: AgentPlan,
  settings: AgentSettings,
  terminal: Terminal,
): Promise<void> {
  say(terminal, "Starting Serf agent...");
  const addresses = await service.start().catch((error: unknown) => {
    throw new ServerError({ code: "settings", reason: reasonOf(error) });
  });
  // Scripts wait for this line, which Serf prints, too.
  say(terminal, `Serf agent running! (quorate ${version()})`);
  const table = [
    ["Node name", `'${config.name}'`],
    ["Bind addr", `'${formatAddress({ ...addresses.gossip, host: config.bind.host })}'`],
    ["RPC addr", `'${formatAddress(addresses.rpc ?? rpc)}'`],
    ["RPC auth", String(rpcAuthKey !== undefined)],
    ["Encrypted", String(config.keyring !== undefined)],
    ["Snapshot", String(config.snapshotPath !== undefined)],
    ["Profile", config.profile],
  ] as const;
  for (const [name, value] of table) terminal.write(`    ${name.padStart(10)}: ${value}\n`);
  if (settings.start_join.length === 0) return;
  say(terminal, `Joining cluster...(replay: ${settings.replay_on_join})`);
  const contacted = await service.agent.join(settings.start_join, settings.replay_on_join).catch((error: unknown) => {
    throw new ServerError({ code: "settings", reason: reasonOf(error) });
  });
  terminal.write(`    Join completed. Synced with ${contacted} initial agents\n`);
}

/** Tries to join the `retry_join` addresses until it succeeds or runs out of attempts. They then remain its seeds. */
async function retryJoin(service: SerfService, settings: AgentSettings, end: (end: End) => void): Promise<void> {
  const { retry_join: addresses, retry_max_attempts: maxAttempts, replay_on_join: replay } = settings;
  if (addresses.length === 0) return;
  const waitMs = Math.max(MIN_RETRY_MS, settings.retry_interval);
  for (let attempt = 1; ; attempt++) {
    try {
      await service.agent.join(addresses, replay);
      return await service.agent.watchSeeds(addresses);
    } catch (error) {
      if (!(error instanceof AgentError)) throw error;
      if (maxAttempts > 0 && attempt > maxAttempts)
        return end({ isExpected: false, reason: "maximum retry join attempts made" });
    }
    await new Promise((resolve) => setTimeout(resolve, waitMs).unref());
  }
}

interface SignalOptions {
  readonly flags: AgentFlags;
  readonly settings: AgentSettings;
  readonly terminal: Terminal;
  readonly end: (end: End) => void;
}

/** Handles signals as Serf does. Returns a function that removes the handlers. */
function handleSignals(service: SerfService, { flags, settings, terminal, end }: SignalOptions): () => void {
  let leaving = false;
  const stop = (gracefully: boolean): void => {
    // A second signal stops the agent at once, without a graceful leave.
    if (!gracefully || leaving) return end({ isExpected: false, reason: "" });
    leaving = true;
    say(terminal, "Gracefully shutting down agent...");
    setTimeout(() => end({ isExpected: false, reason: "" }), settings.broadcast_timeout + LEAVE_MS).unref();
    service.leave().then(
      () => end({ isExpected: true, reason: "" }),
      (error: unknown) => end({ isExpected: false, reason: reasonOf(error) }),
    );
  };
  const onInterrupt = (): void => stop(!settings.skip_leave_on_interrupt);
  const onTerminate = (): void => stop(settings.leave_on_terminate);
  const onHangUp = (): void => void reload(service, flags, terminal);
  process.on("SIGINT", onInterrupt);
  process.on("SIGTERM", onTerminate);
  process.on("SIGHUP", onHangUp);
  return () => {
    process.off("SIGINT", onInterrupt);
    process.off("SIGTERM", onTerminate);
    process.off("SIGHUP", onHangUp);
  };
}

/**
 * Reloads the log level, event handlers and tags from the configuration. If the new settings are invalid, nothing
 * changes.
 */
async function reload(service: SerfService, flags: AgentFlags, terminal: Terminal): Promise<void> {
  say(terminal, "Reloading configuration...");
  try {
    const { config, handlers, logLevel } = agentPlan(agentSettings(flags, process.env));
    await service.reload({ logLevel, handlers, tags: config.tags });
  } catch (error) {
    if (!(error instanceof ServerError || error instanceof AgentError)) throw error;
    say(terminal, `Failed to reload configs: ${reasonOf(error)}`);
  }
}

/** Prints a line in Serf's format. */
function say(terminal: Terminal, line: string): void {
  terminal.write(`==> ${line}\n`);
}
