/** The command line of `quorate backup`, `restore` and `recover`. */

import type { Command } from "commander";

import { overHttp, withTls } from "../cluster/flags.ts";
import type { ExitStatus } from "../errors.ts";
import type { Terminal } from "../terminal/terminal.ts";

const ABOUT_BUMP = `Use --bump-revision if clients of etcd keep running (Kubernetes, watches, fencing tokens), with a number
above that of the lost writes. Without it, revisions are used again, and watches miss changes without an error.`;

export function addBackup(
  root: Command,
  terminal: Terminal,
  onEnd: (status: ExitStatus) => void,
): void {
  const load = () => import("./commands.ts");
  overHttp(
    root
      .command("backup <file>")
      .description("save the data of all services, from any member, while clients use them"),
  )
    .option("--serializable", "save what one member has, also without a majority; may be stale")
    .addHelpText(
      "after",
      `
Examples:
  quorate backup /backup/monday
  quorate backup /backup/monday --endpoints 10.0.0.1:7000,10.0.0.2:7000`,
    )
    .action(async (file, flags) => onEnd(await (await load()).backup(file, flags, terminal)));
  newCluster(
    root
      .command("restore <file>")
      .description("prepare a member of a new cluster that begins with the data of a backup"),
  )
    .option("--name <name>", "name of the member (default: n1)")
    .option("--cluster <members>", "all members of the new cluster: n1=HOST:PEERPORT,n2=…")
    .option("--cluster-token <text>", "needed to restore a backup twice with the same members")
    .addHelpText(
      "after",
      `
Run it for each member, with the same file, --cluster and --bump-revision, then start the members with quorate serve.
It is refused while the old cluster runs; for a copy beside it, give --force. With TLS, the old members are asked with --cacert, --cert and --key.
${ABOUT_BUMP}

Examples:
  quorate restore monday --data-dir /var/lib/quorate
  quorate restore monday --data-dir /var/lib/quorate --bump-revision 1000000000
  quorate restore monday --data-dir d1 --name n1 --cluster n1=10.0.0.1:7001,n2=10.0.0.2:7001`,
    )
    .action(async (file, flags) => onEnd(await (await load()).restore(file, flags, terminal)));
  newCluster(
    root
      .command("recover")
      .description("found a new cluster with the data of one member, after the others are lost"),
  )
    .requiredOption("--as <name>", "name of the member in the new cluster")
    .option("--address <address>", "its address for other nodes (default: as before)")
    .option("--dry-run", "only show what the node has, and what may be missing")
    .addHelpText(
      "after",
      `
Only for a cluster that has lost a majority of its disks for good. The node must be stopped.
It is refused while other members have a leader or later entries. With TLS, they are asked with --cacert, --cert and --key.
${ABOUT_BUMP}

Examples:
  quorate recover --data-dir /var/lib/quorate --as n1
  quorate recover --data-dir /var/lib/quorate --as n1 --bump-revision 1000000000`,
    )
    .action(async (flags) => onEnd(await (await load()).recover(flags, terminal)));
}

function newCluster(command: Command): Command {
  return withTls(command)
    .option("--force", "do not refuse while members of the old cluster run")
    .requiredOption("--data-dir <dir>", "directory for the data of the member")
    .option(
      "--bump-revision <n>",
      "raise the revision of etcd by n, and compact its history there",
    );
}
