/**
 * The command line: commands, flags, help. The implementation of a command is imported when it runs, so that help and
 * completion are fast.
 */

import { engineChoices, helpOf, sections, type Setting, version } from "@quorate/server/settings";
import { Command, InvalidArgumentError, Option } from "commander";

import { addAgentFlags } from "./agent/command.ts";
import { addBackup } from "./backup/program.ts";
import { addCerts } from "./certs/program.ts";
import { addChain } from "./chain/program.ts";
import { examples, overClient, overHttp } from "./cluster/flags.ts";
import { addDefault } from "./default-command.ts";
import { addDocuments } from "./documents/program.ts";
import type { OnEnd } from "./errors.ts";
import { addLab } from "./lab/program.ts";
import { addLocks } from "./locks/program.ts";
import type { Terminal } from "./terminal/terminal.ts";
import { addTx } from "./tx/program.ts";
import { addZooKeeper } from "./zookeeper/program.ts";

/** All commands under the headings of `quorate --help`, in its order: what a newcomer needs comes first. */
const TASKS: readonly (readonly [heading: string, adders: readonly (typeof addUp)[]])[] = [
  ["Get started:", [addUp, addStatus, addKv]],
  ["Use locks, jobs and data:", [addLocks, addDocuments, addTx, addChain, addSchema]],
  ["Deploy a cluster:", [addServe, addInit, addCerts]],
  ["Operate a cluster:", [addDoctor, addMembers, addConsensus]],
  ["Back up and recover:", [addBackup]],
  ["Replace etcd, ZooKeeper or Serf:", [addEtcd, addZooKeeper, addAgent]],
  ["Study and test protocols:", [addLab]],
  ["Get help:", [addCompletion]],
];

/**
 * Frequently used commands. When one of them runs, the other commands are not registered with the parser, because
 * registering all of them takes ten milliseconds.
 */
const FREQUENT_COMMANDS: ReadonlyMap<string | undefined, typeof addUp> = new Map([
  ["up", addUp],
  ["serve", addServe],
  ["etcd", addEtcd],
  ["status", addStatus],
  ["members", addMembers],
  ["kv", addKv],
]);

/**
 * Builds the command line.
 * @param name - The command that runs.
 * @param onEnd - Called with the exit status of the command.
 */
export function program(name: string | undefined, terminal: Terminal, onEnd: OnEnd): Command {
  const root = new Command("quorate")
    .description("Runs and operates clusters of Quorate nodes.")
    .version(version(), "-V, --version", "show the version")
    .helpOption("-h, --help", "show help")
    .helpCommand("help [command]", "show help for a command")
    .configureHelp({ showGlobalOptions: false })
    .configureOutput({
      writeOut: (text) => terminal.write(text),
      // `main` prints errors itself, so this only prints the help text when the command is missing.
      writeErr: (text) => terminal.warn(text.trimEnd()),
      outputError: () => {},
    })
    .exitOverride();
  const add = FREQUENT_COMMANDS.get(name) ?? addAll;
  add(root, terminal, onEnd);
  return root;
}

function addAll(root: Command, terminal: Terminal, onEnd: OnEnd): void {
  for (const [heading, adders] of TASKS) {
    root.commandsGroup(heading);
    for (const add of adders) add(root, terminal, onEnd);
  }
  // The root needs a help command of its own for the last heading, because the subcommands share the first one.
  root
    .helpCommand("help [command]", "show a command's arguments, options and examples")
    // List only the names, because the arguments would leave too little room for the descriptions.
    .configureHelp({ subcommandTerm: (command) => command.name() })
    .addHelpText("after", examples("quorate up", "quorate status", "quorate kv put greeting hello", "quorate help kv"));
}

function addEtcd(root: Command, terminal: Terminal, onEnd: OnEnd): void {
  root
    .command("etcd [flags...]")
    .description("run one member with etcd's own flags, ETCD_* variables or configuration file")
    .action(async (args: readonly string[]) => onEnd(await (await import("./etcd/run.ts")).etcd(args, terminal)));
}

function addUp(root: Command, terminal: Terminal, onEnd: OnEnd): void {
  const up = root
    .command("up")
    .description("run a cluster on this machine until Ctrl-C")
    .option(
      "--nodes <count>",
      "number of nodes: 1, 3, 5, 7 or 9 (default: 3); an even number only if a chain is the only service",
    );
  addSettings(up, ({ isPerNode }) => isPerNode !== true, { dataDir: ".quorate" })
    .option("--json", "print events as JSON lines")
    .option("--no-restart", "do not restart nodes that exit")
    .addHelpText("after", examples("quorate up", "quorate up --nodes 5 --port-base 8000", "quorate up --json"))
    .action(async (flags) => onEnd(await (await import("./up/up.ts")).up(flags, terminal)));
}

function addInit(root: Command, terminal: Terminal, onEnd: OnEnd): void {
  root
    .command("init")
    .description(
      "found a new cluster: run this once, for one of its nodes, before or after starting them; for a consortium's new chain, each founder runs it",
    )
    .option("--data-dir <dir>", "that node's data directory")
    .option("--config <file>", "that node's JSON file with settings")
    .addHelpText("after", examples("quorate init --data-dir /var/lib/quorate"))
    .action(async (flags) => onEnd(await (await import("./init.ts")).init(flags, terminal)));
}

function addServe(root: Command, terminal: Terminal, onEnd: OnEnd): void {
  const serve = root.command("serve").description("run one node of a cluster");
  addSettings(serve, () => true, {})
    .addHelpText(
      "after",
      `${examples(
        "quorate serve --name n1 --data-dir /var/lib/quorate",
        "quorate serve --name n2 --data-dir d2 \\\n" +
          "    --cluster n1=127.0.0.1:7501,n2=127.0.0.1:7521,n3=127.0.0.1:7541",
        "quorate serve --name n4 --data-dir d4 --port-base 7560 --join 127.0.0.1:7501",
      )}\n\nFlags override QUORATE_* variables (such as QUORATE_DATA_DIR), which override the file.`,
    )
    .action(async (flags) => onEnd(await (await import("./serve.ts")).serve(flags, terminal)));
}

function addAgent(root: Command, terminal: Terminal, onEnd: OnEnd): void {
  addAgentFlags(root.command("agent").description("run a membership agent that is compatible with serf agent"))
    .addHelpText(
      "after",
      `${examples(
        "quorate agent -node n1 -bind 10.0.0.1",
        "quorate agent -node n2 -bind 10.0.0.2 -retry-join 10.0.0.1 -tag role=web",
        "quorate agent -config-dir /etc/serf -event-handler user:deploy=deploy.sh",
      )}\n\nFlags and files are those of serf agent, with one dash or two. See docs/guides/serf.md.`,
    )
    .action(async (flags) => onEnd(await (await import("./agent/run.ts")).agent(flags, terminal)));
}

/**
 * Adds a flag for each setting. The flags have no defaults, because a default would override environment variables and
 * the config file.
 */
function addSettings(
  command: Command,
  isIncluded: (setting: Setting<unknown>) => boolean,
  fallbacks: Readonly<Partial<Record<string, unknown>>>,
): Command {
  command.option("--config <file>", "JSON file with settings, named as below in camelCase");
  for (const [title, table] of sections) {
    for (const [name, setting] of Object.entries(table)) {
      if (!isIncluded(setting)) continue;
      const fallback = fallbacks[name] ?? setting.fallback;
      const option = new Option(...helpOf(name, { ...setting, fallback }));
      command.addOption(option.helpGroup(`Settings of ${title}:`));
    }
  }
  return command;
}

function addStatus(root: Command, terminal: Terminal, onEnd: OnEnd): void {
  overHttp(root.command("status").description("show the nodes and the health of the cluster"))
    .option("--watch", "repeat every second")
    .addHelpText("after", examples("quorate status", "quorate status --port-base 8000 --watch"))
    .action(async (flags) => onEnd(await (await import("./status/status.ts")).status(flags, terminal)));
}

function addDoctor(root: Command, terminal: Terminal, onEnd: OnEnd): void {
  overHttp(root.command("doctor").description("find problems that could cause an outage, and suggest fixes"))
    .addHelpText("after", examples("quorate doctor", "quorate doctor --endpoints 10.0.0.1:7500"))
    .action(async (flags) => onEnd(await (await import("./doctor/doctor.ts")).doctor(flags, terminal)));
}

function addMembers(root: Command, terminal: Terminal, onEnd: OnEnd): void {
  const members = root
    .command("members")
    .description("list and change the members of the cluster")
    .addHelpText(
      "after",
      examples("quorate members", "quorate members add n4 --address 127.0.0.1:7561", "quorate members remove n1"),
    );
  const load = () => import("./members/commands.ts");
  overHttp(addDefault(members, "list").description("list the members with their roles and addresses"))
    .addHelpText("after", examples("quorate members", "quorate members list --json"))
    .action(async (flags) => onEnd(await (await import("./status/members.ts")).members(flags, terminal)));
  overHttp(members.command("add <name>").description("add a node with a name that was never used"))
    .requiredOption("--address <address>", "the node's peer address: HOST:PEERPORT")
    .option("--learner", "add it as a learner, without a vote until it is promoted")
    .addHelpText(
      "after",
      examples(
        "quorate members add n4 --address 127.0.0.1:7561",
        "quorate members add n4 --address 10.0.0.4:7501 --learner --endpoints 10.0.0.1:7500",
      ),
    )
    .action(async (name, flags) => onEnd(await (await load()).add(name, flags, terminal)));
  overHttp(members.command("promote <name>").description("promote a learner to a voter"))
    .addHelpText("after", examples("quorate members promote n4"))
    .action(async (name, flags) => onEnd(await (await load()).promote(name, flags, terminal)));
  overHttp(
    members
      .command("step-down <name>")
      .description("transfer a member's leadership to other members, such as before maintenance"),
  )
    .addHelpText("after", examples("quorate members step-down n1"))
    .action(async (name, flags) => onEnd(await (await load()).stepDown(name, flags, terminal)));
  overHttp(members.command("remove <name>").description("remove a member; its name cannot be reused"))
    .option("--dry-run", "only check that the cluster and the chain would work without it, and show what would be lost")
    .addHelpText("after", examples("quorate members remove n1 --dry-run", "quorate members remove n1"))
    .action(async (name, flags) => onEnd(await (await load()).remove(name, flags, terminal)));
  overHttp(members.command("update <name>").description("change the address of a member"))
    .requiredOption("--address <address>", "the node's peer address: HOST:PEERPORT")
    .addHelpText("after", examples("quorate members update n2 --address 10.0.0.9:7501"))
    .action(async (name, flags) => onEnd(await (await load()).update(name, flags, terminal)));
}

function addConsensus(root: Command, terminal: Terminal, onEnd: OnEnd): void {
  const consensus = root
    .command("consensus")
    .description("show and change the consensus protocol of a group")
    .addHelpText("after", examples("quorate consensus status", "quorate consensus move etcd --to paxos"));
  const load = () => import("./consensus/commands.ts");
  overHttp(
    consensus.command("status").description("show the protocol of each group, and members that have not switched yet"),
  )
    .addHelpText("after", examples("quorate consensus status", "quorate consensus status --json"))
    .action(async (flags) => onEnd(await (await load()).status(flags, terminal)));
  overHttp(consensus.command("move <group>").description("switch a group to another protocol without downtime"))
    .requiredOption("--to <protocol>", `the new protocol: ${engineChoices()}`)
    .option("--wait <seconds>", "time to wait for members that have not switched yet", natural, 30)
    .addHelpText(
      "after",
      examples(
        "quorate consensus move etcd --to paxos",
        "quorate consensus move etcd --to raft --endpoints 10.0.0.1:7500 --json",
      ),
    )
    .action(async (group, flags) => onEnd(await (await load()).move(group, flags, terminal)));
  overHttp(
    consensus
      .command("refresh <group>")
      .description("discard a member's state of a group, and fetch a snapshot from another member"),
  )
    .requiredOption("--member <name>", "the member whose state is discarded")
    .addHelpText("after", examples("quorate consensus refresh etcd --member n2"))
    .action(async (group, flags) => onEnd(await (await load()).refresh(group, flags, terminal)));
  overHttp(
    consensus
      .command("defrag <group>")
      .description("free the disk space of a group's deleted values, without downtime"),
  )
    .option("--member <name>", "only on this member (default: on all members, one at a time)")
    .addHelpText("after", examples("quorate consensus defrag documents"))
    .action(async (group, flags) => onEnd(await (await load()).defrag(group, flags, terminal)));
}

function addKv(root: Command, terminal: Terminal, onEnd: OnEnd): void {
  const kv = root.command("kv").description("read and write keys in a cluster or in PostgreSQL");
  const load = () => import("./kv/commands.ts");
  overClient(kv.command("get <key>").description("print a key's value"))
    .option("--prefix", "all keys with the prefix KEY, with their values")
    .option("--limit <count>", "maximum number of keys", natural)
    .option("--rev <revision>", "read at this revision", natural)
    .option("--serializable", "read from one node only; the value may be stale")
    .option("--keys-only", "print keys without values")
    .addHelpText("after", examples("quorate kv get greeting", "quorate kv get jobs/ --prefix"))
    .action(async (key, flags) => onEnd(await (await load()).get(key, flags, terminal)));
  overClient(kv.command("put <key> <value>").description('set a key; "-" reads the value from stdin'))
    .option("--lease <id>", "attach the key to this lease (hexadecimal)", leaseId)
    .addHelpText("after", examples("quorate kv put greeting hello", "quorate kv put cert - < x.pem"))
    .action(async (key, value, flags) => onEnd(await (await load()).put(key, value, flags, terminal)));
  overClient(kv.command("del <key>").description("delete a key"))
    .option("--prefix", "all keys with the prefix KEY")
    .addHelpText("after", examples("quorate kv del greeting", "quorate kv del jobs/ --prefix"))
    .action(async (key, flags) => onEnd(await (await load()).del(key, flags, terminal)));
  overClient(kv.command("compact").argument("[revision]", "default: the current one", natural))
    .description("delete the history of all keys before a revision")
    .addHelpText("after", examples("quorate kv compact", "quorate kv compact 12000"))
    .action(async (rev, flags) => onEnd(await (await load()).compact(rev, flags, terminal)));
  overClient(kv.command("watch <key>").description("print changes as they happen, until Ctrl-C"))
    .option("--prefix", "all keys with the prefix KEY")
    .option("--rev <revision>", "start at this revision", natural)
    .addHelpText("after", examples("quorate kv watch jobs/ --prefix", "quorate kv watch x --rev 1"))
    .action(async (key, flags) => onEnd(await (await load()).watch(key, flags, terminal)));
}

function addSchema(root: Command, terminal: Terminal, onEnd: OnEnd): void {
  root
    .command("schema")
    .argument("<part>", "client, documents or transactions")
    .argument("<url>", "the database's address")
    .description("print the SQL that creates Quorate's tables in a database, or apply it")
    .option("--grant <role>", "the application's role, which may then use the tables (MySQL: USER or USER@HOST)")
    .option("--apply", "run the SQL as the user in the address, instead of printing it")
    .option("--password-env <variable>", "environment variable that holds that user's password")
    .option("--password-file <file>", "file that holds that user's password")
    .addHelpText(
      "after",
      examples(
        "quorate schema client postgres://db1/shop --grant app",
        "quorate schema transactions mysql://admin@db2/shop --grant app --apply",
      ),
    )
    .action(async (part, url, flags) =>
      onEnd(await (await import("./schema/command.ts")).schema(part, url, flags, terminal)),
    );
}

function addCompletion(root: Command, terminal: Terminal): void {
  root
    .command("completion <shell>")
    .description("print a completion script for bash, zsh or fish")
    .addHelpText("after", examples("source <(quorate completion bash)", "quorate completion fish | source"))
    .action(async (shell: string) => {
      terminal.write((await import("./completion.ts")).completion(shell, root));
    });
}

function natural(text: string): number {
  if (/^\d+$/.test(text) && Number.isSafeInteger(Number(text)) && Number(text) > 0) return Number(text);
  throw new InvalidArgumentError("It must be a whole number above 0.");
}

function leaseId(text: string): string {
  if (/^[0-9a-fA-F]{1,16}$/.test(text)) return text.toLowerCase().replace(/^0+(?=.)/, "");
  throw new InvalidArgumentError("It must be the id of a lease in hexadecimal.");
}
