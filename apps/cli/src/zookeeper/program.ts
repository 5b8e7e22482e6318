/** The command line of `quorate zookeeper`. */

import type { Command } from "commander";

import { collect } from "../cluster/flags.ts";
import { addDefault } from "../default-command.ts";
import type { ExitStatus } from "../errors.ts";
import type { Terminal } from "../terminal/terminal.ts";

const PROPERTY = "JVM property, as KEY=VALUE; also read from SERVER_JVMFLAGS and JVMFLAGS";

export function addZooKeeper(root: Command, terminal: Terminal, onEnd: (status: ExitStatus) => void): void {
  const load = () => import("./commands.ts");
  const zookeeper = root
    .command("zookeeper")
    .description("run a ZooKeeper server from its zoo.cfg, and import or export its tree")
    .addHelpText(
      "after",
      `
Examples:
  quorate zookeeper zoo.cfg
  quorate zookeeper rehearse zoo.cfg
  quorate zookeeper convert-back zoo.cfg
  quorate zookeeper import /var/lib/zookeeper --auth super:secret
  quorate zookeeper export /tmp/zk --auth super:secret`,
    );
  addDefault(zookeeper, "serve <config>")
    .description("run one server in the foreground; its number is in the file myid in dataDir")
    .option("-D <property>", PROPERTY, collect, [])
    .action(async (config: string, { D }: { D: readonly string[] }) =>
      onEnd(await (await load()).serve(config, D, terminal)),
    );
  zookeeper
    .command("rehearse <config> [copy]")
    .description("try to convert a ZooKeeper server's files, or a copy of its dataDir, without changing them")
    .option("--log-dir <directory>", "the copy of the server's dataLogDir, if it has one")
    .option("-D <property>", PROPERTY, collect, [])
    .action(async (config: string, copy: string | undefined, flags) =>
      onEnd(await (await load()).rehearseConversion(config, copy, flags, terminal)),
    );
  zookeeper
    .command("convert-back <config>")
    .description("convert a stopped server's data back to Apache ZooKeeper's format")
    .action(async (config: string) => onEnd(await (await load()).convertDirectory(config, terminal)));
  overAdmin(
    zookeeper
      .command("import <directory>")
      .description("replace the tree with the one in a stopped ZooKeeper server's dataDir"),
  )
    .option("--log-dir <directory>", "the server's dataLogDir, if it has one")
    .action(async (directory, flags) => onEnd(await (await load()).importDirectory(directory, flags, terminal)));
  overAdmin(
    zookeeper.command("export <directory>").description("write a snapshot that a ZooKeeper server can load"),
  ).action(async (directory, flags) => onEnd(await (await load()).exportDirectory(directory, flags, terminal)));
}

function overAdmin(command: Command): Command {
  return command
    .option("--admin <url>", "address of a server's AdminServer", "http://127.0.0.1:8080")
    .requiredOption("--auth <credentials>", "the administrator, as super:PASSWORD");
}
