/** The command lines of `quorate lock`, `elect`, `jobs` and `file`. */

import { type Command, InvalidArgumentError } from "commander";

import { addFile, addProxy } from "../chubby/program.ts";
import { overClient } from "../cluster/flags.ts";
import type { OnEnd } from "../errors.ts";
import type { Terminal } from "../terminal/terminal.ts";

export function addLocks(root: Command, terminal: Terminal, onEnd: OnEnd): void {
  addLock(root, terminal, onEnd);
  holding(
    root
      .command("elect <name> [command...]")
      .description("run a command while this process is the leader; without a command, show the leader"),
  )
    .option("--value <text>", "value that others see for this leader (default: host name and process id)")
    .addHelpText(
      "after",
      `
Examples:
  quorate elect reports -- ./send-reports.sh
  quorate elect reports`,
    )
    .action(async (name, command, flags) =>
      onEnd(await (await import("./run.ts")).elect(name, command, flags, terminal)),
    );
  overClient(
    root.command("jobs [prefix]").description("list scheduled jobs with their last run and their next due time"),
    "node addresses, host:port,…: etcd ports, or prefixed with zookeeper://; or postgres://…",
  )
    .option("--retire <name>", "forget a job that no instance schedules any more, in place of listing")
    .addHelpText(
      "after",
      `
Examples:
  quorate jobs
  quorate jobs --retire report
  quorate jobs --endpoints postgres://app@db1/shop --json`,
    )
    .action(async (prefix, flags) => {
      const { listJobs, retireJob } = await import("./jobs.ts");
      const { retire } = flags;
      onEnd(await (retire === undefined ? listJobs(prefix, flags, terminal) : retireJob(retire, flags, terminal)));
    });
  addFile(root, terminal, onEnd);
}

/** Upper limit for durations on the command line: one week, since Node's timers cannot be much longer. */
const MAX_SECONDS = 604_800;

function addLock(root: Command, terminal: Terminal, onEnd: OnEnd): void {
  const lock = root
    .command("lock")
    .description("run commands under a distributed lock, and inspect locks")
    .addHelpText(
      "after",
      `
Examples:
  quorate lock run backup -- ./backup.sh
  quorate lock ls
  quorate lock check exclusive@17/backup`,
    );
  const load = () => import("./commands.ts");
  holding(
    lock
      .command("run <name> <command...>")
      .description("run a command while holding a lock; QUORATE_SEQUENCER proves it to servers"),
  )
    .option("--try", "exit with status 75 if another process holds the lock")
    .option(
      "--wait <seconds>",
      "exit with status 75 if the lock is not acquired within this time",
      seconds(1, MAX_SECONDS),
    )
    .option("--shared", "take the lock in shared mode, together with other shared holders")
    .action(async (name, command, flags) =>
      onEnd(await (await import("./run.ts")).run(name, command, flags, terminal)),
    );
  overAnyService(lock.command("ls [prefix]").description("list locks with their holders")).action(
    async (prefix, flags) => onEnd(await (await load()).list(prefix, flags, terminal)),
  );
  overAnyService(lock.command("info <name>").description("show a lock")).action(async (name, flags) =>
    onEnd(await (await load()).info(name, flags, terminal)),
  );
  overAnyService(
    lock.command("break <name>").description("forcibly release a lock that others hold (for administrators)"),
  )
    .option("--operator-token-file <file>", "on Chubby: file with an operator's token")
    .action(async (name, flags) => onEnd(await (await load()).breakLock(name, flags, terminal)));
  overAnyService(
    lock
      .command("check <sequencer>")
      .description("check whether the lock that a sequencer names is still held; status 1 if not"),
  ).action(async (sequencer, flags) => onEnd(await (await load()).check(sequencer, flags, terminal)));
  addProxy(lock, terminal, onEnd);
  lock
    .command("end-job <tag> <killMs> <root>", { hidden: true })
    .action(async (tag, killMs, first) => (await import("./watchdog.ts")).endJob(tag, Number(killMs), first));
}

function overAnyService(command: Command): Command {
  return overClient(
    command,
    "node addresses, host:port,…: etcd ports, or prefixed with zookeeper:// or chubby://; or postgres://…",
  );
}

/** Adds the flags of commands that hold a lock. */
function holding(command: Command): Command {
  return overAnyService(command)
    .option(
      "--ttl <seconds>",
      "lease time: the lock is lost after this long without contact with the cluster (default: 10)",
      seconds(2, MAX_SECONDS),
    )
    .option(
      "--delay <seconds>",
      "lock-delay: how long a lost lock stays free before the next holder gets it",
      seconds(0, 60),
      10,
    )
    .option("--leave-background", "do not wait for processes that the command leaves running when it exits");
}

function seconds(least: number, most: number): (text: string) => number {
  return (text) => {
    if (/^\d+$/.test(text) && Number(text) >= least && Number(text) <= most) return Number(text);
    throw new InvalidArgumentError(`It must be a number of seconds from ${least} to ${most}.`);
  };
}
