/** The command lines of `quorate lock`, `elect` and `file`. */

import { type Command, InvalidArgumentError } from "commander";

import { overHttp } from "../cluster/flags.ts";
import type { ExitStatus } from "../errors.ts";
import type { Terminal } from "../terminal/terminal.ts";

type OnEnd = (status: ExitStatus) => void;

export function addLocks(root: Command, terminal: Terminal, onEnd: OnEnd): void {
  addLock(root, terminal, onEnd);
  overHttp(
    root
      .command("elect <name> [command...]")
      .description(
        "run a command while this process is the leader; without a command, show the leader",
      ),
  )
    .option("--value <text>", "what others see of this leader (default: host name and process id)")
    .option("--delay <seconds>", DELAY, seconds, 10)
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
  addFile(root, terminal, onEnd);
}

const DELAY = "time that the lock stays free if this process is lost, up to 60";

function addLock(root: Command, terminal: Terminal, onEnd: OnEnd): void {
  const lock = root
    .command("lock")
    .description("run commands under a lock of the cluster, and inspect locks")
    .addHelpText(
      "after",
      `
Examples:
  quorate lock run backup -- ./backup.sh
  quorate lock ls
  quorate lock check exclusive@17/locks/backup`,
    );
  const load = () => import("./commands.ts");
  overHttp(
    lock
      .command("run <name> <command...>")
      .description("run a command while holding a lock; QUORATE_SEQUENCER proves it to servers"),
  )
    .option("--try", "end with status 1 if another process holds the lock")
    .option("--shared", "with other holders of the shared lock")
    .option("--delay <seconds>", DELAY, seconds, 10)
    .action(async (name, command, flags) =>
      onEnd(await (await import("./run.ts")).run(name, command, flags, terminal)),
    );
  overHttp(lock.command("ls [directory]").description("list locks with their holders")).action(
    async (directory, flags) => onEnd(await (await load()).list(directory, flags, terminal)),
  );
  overHttp(lock.command("info <name>").description("show a lock")).action(async (name, flags) =>
    onEnd(await (await load()).info(name, flags, terminal)),
  );
  overHttp(
    lock.command("break <name>").description("take a lock from its holders, for an administrator"),
  ).action(async (name, flags) => onEnd(await (await load()).breakLock(name, flags, terminal)));
  overHttp(
    lock
      .command("check <sequencer>")
      .description("tell whether the lock of a sequencer is held still; status 1 if not"),
  ).action(async (sequencer, flags) =>
    onEnd(await (await load()).check(sequencer, flags, terminal)),
  );
  addProxy(lock, terminal, onEnd);
}

function addProxy(lock: Command, terminal: Terminal, onEnd: OnEnd): void {
  overHttp(
    lock
      .command("proxy")
      .description("serve many clients with few connections to the cell, until Ctrl-C"),
  )
    .option("--listen <address>", "address for the clients", "127.0.0.1:7100")
    .action(async (flags) => onEnd(await (await import("./daemons.ts")).proxy(flags, terminal)));
}

function addFile(root: Command, terminal: Terminal, onEnd: OnEnd): void {
  const file = root
    .command("file")
    .description("read and write the small files of Chubby")
    .addHelpText(
      "after",
      `
Examples:
  quorate file set /config/limits '{"jobs": 4}'
  quorate file watch /config/limits`,
    );
  const load = () => import("./files.ts");
  overHttp(file.command("get <path>").description("print a file")).action(async (path, flags) =>
    onEnd(await (await load()).get(path, flags, terminal)),
  );
  overHttp(
    file.command("set <path> <contents>").description('write a file; "-" reads it from stdin'),
  )
    .option("--generation <number>", "only if the file has this content generation", whole)
    .action(async (path, contents, flags) =>
      onEnd(await (await load()).set(path, contents, flags, terminal)),
    );
  overHttp(
    file.command("watch <path>").description("print a file each time it changes, until Ctrl-C"),
  ).action(async (path, flags) => onEnd(await (await load()).watch(path, flags, terminal)));
  overHttp(file.command("ls [directory]").description("list a directory")).action(
    async (directory, flags) => onEnd(await (await load()).list(directory, flags, terminal)),
  );
  overHttp(
    file
      .command("mirror <path>")
      .description("copy a file or directory to another cell, and keep the copy current"),
  )
    .requiredOption("--to <endpoints>", "HOST:PORT of the other cell's nodes, with commas")
    .option("--as <path>", "where the copy is (default: the same path)")
    .action(async (path, flags) =>
      onEnd(await (await import("./daemons.ts")).mirror(path, flags, terminal)),
    );
}

function whole(text: string): number {
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new InvalidArgumentError("It must be a whole number.");
}

function seconds(text: string): number {
  if (/^\d{1,2}$/.test(text) && Number(text) <= 60) return Number(text);
  throw new InvalidArgumentError("It must be a number of seconds from 0 to 60.");
}
