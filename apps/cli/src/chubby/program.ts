/** The command lines of `quorate file` and `quorate lock proxy`. */

import { type Command, InvalidArgumentError } from "commander";

import { overHttp } from "../cluster/flags.ts";
import type { OnEnd } from "../errors.ts";
import type { Terminal } from "../terminal/terminal.ts";

export function addProxy(lock: Command, terminal: Terminal, onEnd: OnEnd): void {
  overHttp(
    lock
      .command("proxy")
      .description("run a caching proxy that serves many clients over few connections to the cell, until Ctrl-C"),
  )
    .option("--listen <address>", "address to listen on for clients", "127.0.0.1:7600")
    .action(async (flags) => onEnd(await (await import("./daemons.ts")).proxy(flags, terminal)));
}

export function addFile(root: Command, terminal: Terminal, onEnd: OnEnd): void {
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
  overHttp(file.command("set <path> <contents>").description('write a file; "-" reads it from stdin'))
    .option("--generation <number>", "write only if the file has this content generation (compare-and-swap)", whole)
    .action(async (path, contents, flags) => onEnd(await (await load()).set(path, contents, flags, terminal)));
  overHttp(file.command("watch <path>").description("print a file each time it changes, until Ctrl-C")).action(
    async (path, flags) => onEnd(await (await load()).watch(path, flags, terminal)),
  );
  overHttp(file.command("ls [directory]").description("list a directory")).action(async (directory, flags) =>
    onEnd(await (await load()).list(directory, flags, terminal)),
  );
  overHttp(
    file.command("mirror <path>").description("copy a file or directory to another cell, and keep the copy current"),
  )
    .requiredOption("--to <endpoints>", "addresses of the other cell's nodes: HOST:PORT,…")
    .option("--as <path>", "path of the copy in the other cell (default: the same path)")
    .action(async (path, flags) => onEnd(await (await import("./daemons.ts")).mirror(path, flags, terminal)));
}

function whole(text: string): number {
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new InvalidArgumentError("It must be a whole number.");
}
