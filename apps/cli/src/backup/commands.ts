/** `quorate backup`, `restore` and `recover`. */

import fs from "node:fs";
import path from "node:path";

import { parseAddress } from "@quorate/net";
import {
  adviceToMove,
  hasNodeData,
  readKnownMembers,
  recover as recoverMember,
  type SurvivingData,
  restore as restoreMember,
  type Restored,
  type RestoreOptions,
  type SavedGroup,
} from "@quorate/server";
import { download } from "@quorate/server/client";
import { HTTP, nodeTable, PEER, resolveSettings, ServerError } from "@quorate/server/settings";
import { StorageError } from "@quorate/storage";

import { type ClusterFlags, endpointsOf, tlsOf } from "../cluster/endpoints.ts";
import { operate } from "../cluster/operate.ts";
import { CliError, EXIT, type ExitStatus } from "../errors.ts";
import { progressOn } from "../terminal/progress.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { type Checked, toFile, toStandardOutput } from "./destinations.ts";
import { askMembers, laterEntries, namesOf, splitBrainRisk } from "./former-members.ts";
import { lacksChain, NEW_CHAIN, positionOf, describeRecovery } from "./describe-data.ts";

export interface BackupFlags extends ClusterFlags {
  readonly serializable?: boolean;
  readonly omitDamaged?: boolean;
}

/**
 * Saves a backup to `file`, or to standard output if `file` is "-".
 * @throws CliError, ServerError
 */
export async function backup(file: string, flags: BackupFlags, terminal: Terminal): Promise<ExitStatus> {
  const { serializable = false, omitDamaged = false, json = false } = flags;
  const isPiped = file === "-";
  if (isPiped && terminal.interactive) {
    const reason =
      "a backup is binary data, and standard output is a terminal: redirect it, as in quorate backup - > monday. Run kubectl exec, docker and ssh without -t";
    throw new CliError({ code: "usage", reason });
  }
  const progress = progressOn(terminal);
  let checked: Checked | undefined;
  const save = async (response: AsyncIterable<Buffer>): Promise<void> => {
    checked = await (isPiped ? toStandardOutput(response, progress) : toFile(response, file, progress));
  };
  await operate(endpointsOf(flags, HTTP), "/backup", { serializable, omitDamaged }, (endpoint, path, body, options) =>
    download(endpoint, path, body, options, save),
  );
  // `operate` returns only after `save` has succeeded.
  const { cluster, groups } = checked!;
  const text = [
    `${isPiped ? "standard output" : file}: saved by ${cluster.node}`,
    ...groups.map(described),
    ...(lacksChain({ cluster, groups }) ? ["Not saved: the Ethereum development chain."] : []),
  ].join("\n");
  const summary = json ? JSON.stringify({ file, cluster, groups }) : text;
  if (isPiped) terminal.warn(summary);
  else terminal.write(`${summary}\n`);
  return EXIT.fine;
}

interface NewClusterFlags extends Pick<ClusterFlags, "cacert" | "cert" | "key"> {
  readonly force?: boolean;
}

export interface RestoreFlags extends NewClusterFlags {
  readonly dataDir: string;
  readonly name?: string;
  readonly cluster?: string;
  readonly clusterToken?: string;
  readonly reuseTokens?: boolean;
  readonly keyspace?: string;
}

/**
 * Prepares the data directory of one member of a new cluster from a backup file, or from standard input if `file` is
 * "-".
 * @throws ServerError, StorageError
 */
export async function restore(file: string, flags: RestoreFlags, terminal: Terminal): Promise<ExitStatus> {
  const { name: nameSetting, cluster, clusterToken } = nodeTable;
  const table = { name: { ...nameSetting, fallback: "n1" }, cluster, clusterToken };
  const { values, given } = resolveSettings(table, { flags });
  const { name, cluster: listed } = values;
  // A single member needs no address here, because it takes its address from its settings when it starts.
  const founders = listed.length > 0 ? listed : [{ name, host: "127.0.0.1", port: 0 }];
  if (!founders.some((founder) => founder.name === name)) {
    const allowed = `one of the members of --cluster: ${founders.map((each) => each.name).join(", ")}`;
    throw new ServerError({ code: "setting", source: "--name", value: name, allowed });
  }
  const { dataDir, keyspace, reuseTokens } = flags;
  const token = given("clusterToken") ? values.clusterToken : undefined;
  // `quorate etcd` keeps its data in the subdirectory `member`. If this command creates that subdirectory, it gives it
  // the same owner as the parent directory.
  const isNewMember = path.basename(dataDir) === "member" && !fs.existsSync(dataDir);
  const source = file === "-" ? standardInput() : file;
  const options = { file: source, dataDir, name, founders, clusterToken: token, reuseTokens, keyspace };
  const restored = await restoreMember({ ...options, progress: progressOn(terminal) }, (saved) =>
    checkRestore(saved, flags),
  );
  keepOwner(dataDir, isNewMember ? path.dirname(dataDir) : dataDir);
  const own = founders.find((founder) => founder.name === name)!;
  // A node of a chain belongs to no cluster, and the other nodes may go on running.
  const forChain = [
    adviceToMove(dataDir) || `Start the node with its previous settings, and with --data-dir ${dataDir}.`,
  ];
  const forCluster = [
    `Lost: every write after ${restored.cluster.created}.`,
    "Stop all members of the old cluster, if it still runs: they would accept writes beside the new one.",
    ...howToStart(own, dataDir, restored.cluster.release === "etcd"),
  ];
  const lines = [
    `${name} starts with the data that ${restored.cluster.node} saved at ${restored.cluster.created}`,
    ...restored.groups.map(described),
    ...(restored.omitted.length > 0 ? [`Not restored, so keep the backup: ${restored.omitted.join(", ")}.`] : []),
    ...(lacksChain(restored) ? [NEW_CHAIN] : restored.hints),
    ...(restored.groups.some((group) => group.name === "ethereum") ? forChain : []),
    ...(restored.groups.map((group) => group.name).join() === "ethereum" ? [] : forCluster),
    ...aboutOwner(dataDir),
  ];
  terminal.write(`${lines.join("\n")}\n`);
  return EXIT.fine;
}

/**
 * Returns standard input as the source of a restore.
 * @throws CliError if it is a terminal, where the command would wait for someone to type a backup.
 */
function standardInput(): RestoreOptions["file"] {
  if (!process.stdin.isTTY) return { name: "standard input", bytes: process.stdin };
  const reason =
    "standard input is a terminal: redirect a backup into it, as in quorate restore - --data-dir DIR < monday. Run kubectl exec and docker with -i, but without -t";
  throw new CliError({ code: "usage", reason });
}

/**
 * Returns the instructions for starting the restored member. For a backup from etcd they use `--peer-port`, because
 * `--port-base` would put the status endpoint on the port where etcd's clients connect.
 */
function howToStart(
  { name, host, port }: RestoreOptions["founders"][number],
  dataDir: string,
  isOfEtcd: boolean,
): readonly string[] {
  const isMember = path.basename(dataDir) === "member";
  const root = isMember ? path.dirname(dataDir) : dataDir;
  const asEtcd = `Start it with the flags of etcd: quorate etcd --name ${name} --data-dir ${root} …`;
  if (isMember) return [asEtcd];
  const ports = isOfEtcd ? `--peer-port ${port}` : `--port-base ${port - PEER.offset}`;
  const place = port === 0 ? "" : ` --host ${host} ${ports}`;
  const serve = `with the settings of its services, and with certificates or --insecure if other machines reach it: quorate serve --name ${name} --data-dir ${dataDir}${place}`;
  return isOfEtcd ? [asEtcd, `Or ${serve} --etcd-port PORT_OF_ITS_CLIENTS`] : [`Start it, ${serve}`];
}

export interface RecoverFlags extends NewClusterFlags {
  readonly dataDir: string;
  readonly as: string;
  readonly address?: string;
  readonly dryRun?: boolean;
  readonly valuesFrom?: readonly string[];
  readonly omitDamaged?: boolean;
}

/**
 * Turns the data of one surviving member into a new cluster with only that member.
 * @throws ServerError, StorageError, HostError
 */
export async function recover(flags: RecoverFlags, terminal: Terminal): Promise<ExitStatus> {
  const { dataDir, as: wanted, address, dryRun = false, valuesFrom, omitDamaged } = flags;
  const { name } = resolveSettings({ name: nodeTable.name }, { flags: { ...flags, name: wanted } }).values;
  const place = address === undefined ? undefined : parseAddress(address);
  if (address !== undefined && place === undefined) {
    const allowed = "HOST:PORT with the node's peer port";
    throw new ServerError({ code: "setting", source: "--address", value: address, allowed });
  }
  const kept = await recoverMember(
    { dataDir, name, address: place, valuesFrom, omitDamaged, progress: progressOn(terminal) },
    async (surviving) => {
      const lines =
        surviving === undefined
          ? ["An earlier recovery of this directory was interrupted. Its last steps will be repeated."]
          : [...describeRecovery(surviving), ...surviving.services.flatMap(omissionsOf)];
      terminal.write(`${lines.join("\n")}\n`);
      if (surviving !== undefined) await checkRecovery(surviving, flags);
      return !dryRun;
    },
  ).catch((error: unknown) => {
    // Restore the files' owner even after a failure. Reading the directory has replaced some files, and the operator
    // may start the node on it again.
    const isInUse = error instanceof StorageError && error.fault.code === "locked";
    for (const directory of isInUse ? [] : [dataDir, ...(valuesFrom ?? [])]) {
      if (hasNodeData(directory)) keepOwner(directory);
    }
    throw error;
  });
  for (const directory of [dataDir, ...(valuesFrom ?? [])]) keepOwner(directory);
  if (kept === undefined) return EXIT.fine;
  const lines = [
    `${name} is now the only member of a new cluster. Start it with its previous command and settings (address, ports, certificates), as ${name} and with the data in ${dataDir}.`,
    "Never start the other members with their old data: give them new directories, then add them as new members. Under quorate serve they need --join instead of --cluster, under quorate etcd --initial-cluster-state existing, and under quorate zookeeper only their zoo.cfg.",
    `This member's old data is in ${kept}: delete it when the new cluster works.`,
  ];
  terminal.write(`${lines.join("\n")}\n`);
  return EXIT.fine;
}

/**
 * Refuses to restore a backup while the cluster that it came from is still running.
 * @throws CliError if the old cluster still runs.
 */
async function checkRestore(
  { cluster, groups }: Pick<Restored, "cluster" | "groups">,
  flags: NewClusterFlags,
): Promise<void> {
  if (flags.force === true) return;
  const { reports, silent } = await askMembers(cluster.members ?? [], tlsOf(flags, false));
  // Members of the new cluster may run at the old addresses already.
  const old = reports.filter(({ clusterId }) => clusterId === cluster.clusterId);
  const remedy = "Stop it first, or pass --force to create a separate cluster next to it";
  refuse("restore", splitBrainRisk({ reports: old, silent }), laterEntries(old, groups), remedy);
}

/**
 * Refuses to recover while the old cluster is still running, unless `--force` is given.
 * @throws CliError if other members are running and have a leader, or have log entries that this member lacks.
 */
async function checkRecovery(surviving: SurvivingData, flags: RecoverFlags): Promise<void> {
  if (flags.force === true) return;
  const others = readKnownMembers(flags.dataDir).filter(({ name }) => name !== surviving.formerName);
  const running = await askMembers(others, tlsOf(flags, false));
  const old = running.reports.filter(({ clusterId }) => clusterId === surviving.clusterId);
  const lost = laterEntries(old, surviving.services);
  const remedy = `Start ${surviving.formerName} as it is, or replace it with quorate members; --force stops the other cluster`;
  refuse("recover", splitBrainRisk(running), lost, remedy);
  const ahead = old.filter((report) => laterEntries([report], surviving.services) !== undefined);
  const cause = lost && `there is newer data on ${namesOf(ahead)}`;
  refuse("recover", cause, lost, "Recover the member with the newest data, or give --force");
}

/**
 * Aborts the command if there is a `cause` to refuse it.
 * @throws CliError if `cause` is defined.
 */
function refuse(command: string, cause: string | undefined, lost: string | undefined, remedy: string): void {
  if (cause === undefined) return;
  const loss = lost === undefined ? "" : ` The new cluster would lack ${lost}.`;
  throw new CliError({ code: "transient", reason: `${command} is refused, since ${cause}.${loss} ${remedy}` });
}

/**
 * If root runs the command, changes the owner of the files in `dataDir` to the user who owns the path `model`.
 * Otherwise a node that does not run as root could not open them.
 */
export function keepOwner(dataDir: string, model: string = dataDir): void {
  if (process.getuid?.() !== 0) return;
  const { uid, gid } = fs.statSync(model);
  if (model !== dataDir) fs.lchownSync(dataDir, uid, gid);
  for (const name of fs.readdirSync(dataDir, { recursive: true, encoding: "utf8" })) {
    fs.lchownSync(path.join(dataDir, name), uid, gid);
  }
}

/**
 * Returns a hint to run `chown` if the data belongs to root, because a node that runs as another user could not open
 * it.
 */
function aboutOwner(dataDir: string): readonly string[] {
  if (process.getuid?.() !== 0 || fs.statSync(dataDir).uid !== 0) return [];
  return [
    `The data belongs to root. If the node runs as another user, such as quorate in quorate.service, first run: chown -R quorate: ${dataDir}`,
  ];
}

function described(group: SavedGroup): string {
  return [`  ${positionOf(group)}, ${(group.bytes / 1e6).toFixed(1)} MB`, ...omissionsOf(group)].join("\n");
}

function omissionsOf({ name, omitted }: Pick<SavedGroup, "name" | "omitted">): readonly string[] {
  return omitted.map((label) => `  Omitted from ${name} because of damage: ${label}`);
}
