/** The command line of `quorate backup`, `restore`, `recover` and `resume`. */

import type { Command } from "commander";

import { overHttp, withTls } from "../cluster/flags.ts";
import type { ExitStatus } from "../errors.ts";
import type { Terminal } from "../terminal/terminal.ts";

const ABOUT_CLIENTS = "Clients may keep running: their fencing tokens go on rising, and their watches are told.";

const load = () => import("./commands.ts");

export function addBackup(root: Command, terminal: Terminal, onEnd: (status: ExitStatus) => void): void {
  overHttp(
    root
      .command("backup <file>")
      .description("save a backup of all services from any member, without interrupting clients"),
  )
    .option("--serializable", "save all that one member knows to be committed, even without a quorum; it may be stale")
    .option("--omit-damaged", "go on without values of which no member has a good copy, and name them")
    .addHelpText(
      "after",
      `
If <file> is -, the backup goes to standard output and the summary to standard error.
It is complete only if the exit status is 0, so use "set -o pipefail" in scripts.

Examples:
  quorate backup /backup/monday
  quorate backup - | gzip > monday.gz
  quorate backup /backup/monday --endpoints 10.0.0.1:7500,10.0.0.2:7500`,
    )
    .action(async (file, flags) => onEnd(await (await load()).backup(file, flags, terminal)));
  newCluster(root.command("restore <file>").description("prepare one member of a new cluster from a backup"))
    .option("--name <name>", "name of the member (default: n1)")
    .option("--cluster <members>", "all members of the new cluster: n1=HOST:PEERPORT,n2=…")
    .option(
      "--cluster-token <text>",
      "token for the new cluster; needed to restore a backup twice with the same members",
    )
    .option("--reuse-tokens", "keep the backup's revisions, history and sessions, although fencing tokens may repeat")
    .option("--keyspace <name>", "for a backup of the former transactions service: the key space that becomes etcd's")
    .addHelpText(
      "after",
      `
Run it for each member, with the same file and flags but its own --name, then start the members with quorate serve.
If <file> is -, the backup is read from standard input.
It refuses while the old cluster is running; pass --force to create a separate cluster next to it.
If the old members use TLS, pass --cacert, --cert and --key so that it can check them.
${ABOUT_CLIENTS}

Examples:
  quorate restore monday --data-dir /var/lib/quorate
  gunzip < monday.gz | quorate restore - --data-dir /var/lib/quorate
  quorate restore monday --data-dir d1 --name n1 --cluster n1=10.0.0.1:7501,n2=10.0.0.2:7501`,
    )
    .action(async (file, flags) => onEnd(await (await load()).restore(file, flags, terminal)));
  addRecover(root, terminal, onEnd);
  overHttp(root.command("resume").description("go on from one disk, after all volumes were restored from snapshots"))
    .addHelpText(
      "after",
      `
Every voter must be running, with its restored disk and with --rejoin.
Writes between that disk's snapshot and the restore are lost.
${ABOUT_CLIENTS}

Examples:
  quorate resume --endpoints 10.0.0.1:7500`,
    )
    .action(async (flags) => onEnd(await (await import("../members/commands.ts")).resume(flags, terminal)));
}

function addRecover(root: Command, terminal: Terminal, onEnd: (status: ExitStatus) => void): void {
  newCluster(
    root
      .command("recover")
      .description("create a new cluster from one member's data, after the other members are lost"),
  )
    .requiredOption("--as <name>", "name of the member in the new cluster")
    .option("--address <address>", "its peer address (default: unchanged)")
    .option("--values-from <dirs...>", "take damaged values from the directories of other stopped members")
    .option("--omit-damaged", "go on without the values that are still damaged, and name them")
    .option("--dry-run", "only show what the node has, and what may be missing")
    .addHelpText(
      "after",
      `
Only for a cluster that has lost a majority of its disks for good. The node must be stopped.
It refuses while other members have a leader or newer entries.
If they use TLS, pass --cacert, --cert and --key so that it can check them.
${ABOUT_CLIENTS}

Examples:
  quorate recover --data-dir /var/lib/quorate --as n1`,
    )
    .action(async (flags) => onEnd(await (await load()).recover(flags, terminal)));
}

function newCluster(command: Command): Command {
  return withTls(command)
    .option("--force", "continue even if members of the old cluster are running")
    .requiredOption("--data-dir <dir>", "data directory of the member");
}
