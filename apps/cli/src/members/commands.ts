/**
 * `quorate members add | promote | step-down | remove | update`, which change the members of a cluster, and
 * `quorate resume`.
 */

import { parseAddress } from "@quorate/net";
import { HTTP, PEER, ServerError } from "@quorate/server/settings";
import * as v from "valibot";

import { type ClusterFlags, endpointsOf } from "../cluster/endpoints.ts";
import { ask } from "../cluster/operate.ts";
import { EXIT, type ExitStatus } from "../errors.ts";
import { type Survey, survey } from "../status/survey.ts";
import type { Terminal } from "../terminal/terminal.ts";

export interface AddFlags extends ClusterFlags {
  readonly address: string;
  readonly learner?: boolean;
}

interface Member {
  readonly name: string;
  /** The member's peer address, as `HOST:PEERPORT`. */
  readonly peer: string;
}

/** What it means that a cluster resumes from disks that were rolled back. */
export const ROLLED_BACK = "Acknowledged writes may be lost";

const steppedDownSchema = v.object({ leaders: v.record(v.string(), v.string()) });
const changedSchema = v.object({ members: v.array(v.object({ name: v.string(), peer: v.string() })) });

/** @throws CliError if the cluster rejects the change or does not answer. */
export async function add(name: string, flags: AddFlags, terminal: Terminal): Promise<ExitStatus> {
  const { address, learner = false } = flags;
  checkAddress(address);
  const members = await change(flags, "/members/add", { name, address, learner });
  const { tls } = endpointsOf(flags, HTTP);
  const certificates = tls === undefined ? "" : " with certificates for it";
  return print(flags, terminal, members, [
    `${name} is a member at ${address}; ${learner ? "it will vote when it is promoted" : "it will vote when it has caught up"}`,
    `Start it${certificates}, if it is not running: ${startCommand({ name, peer: address }, members)}`,
    "Add the settings that the other members have for their services, such as --documents-key-file or --chain.",
  ]);
}

/** @throws CliError as {@link add}. */
export async function promote(name: string, flags: ClusterFlags, terminal: Terminal): Promise<ExitStatus> {
  const members = await change(flags, "/members/promote", { name });
  return print(flags, terminal, members, [`${name} is now a voter`]);
}

/**
 * Transfers a member's leadership to other members.
 * @throws CliError as {@link add}, and also if the member leads no group.
 */
export async function stepDown(name: string, flags: ClusterFlags, terminal: Terminal): Promise<ExitStatus> {
  const { leaders } = await ask(flags, "/members/step-down", { name }, steppedDownSchema);
  const lines = Object.entries(leaders).map(([group, leader]) => `${leader} now leads ${group}`);
  terminal.write(flags.json === true ? `${JSON.stringify({ leaders })}\n` : `${lines.join("\n")}\n`);
  return EXIT.fine;
}

export interface RemoveFlags extends ClusterFlags {
  /** If true, only checks whether the cluster would work without the member. */
  readonly dryRun?: boolean;
}

/** @throws CliError as {@link add}. */
export async function remove(name: string, flags: RemoveFlags, terminal: Terminal): Promise<ExitStatus> {
  const { dryRun = false } = flags;
  // The status is needed only for warnings, so ignore a failure here. The removal itself will report what is wrong.
  const seen = await survey(endpointsOf(flags, HTTP)).catch(() => undefined);
  const members = await change(flags, "/members/remove", { name, dryRun });
  const others = members.map((member) => member.name).join(", ");
  return print(flags, terminal, members, [
    dryRun ? `${name} can be removed: the others have a quorum` : `${name} was removed; the members are ${others}`,
    `Removal is permanent: neither the name nor the data of ${name} can be used again.`,
    ...(seen === undefined ? [] : describeToleranceWithout(name, seen)),
  ]);
}

/** Says how many more failures the cluster can tolerate without a member. */
function describeToleranceWithout(name: string, { groups }: Survey): readonly string[] {
  const margins = groups.flatMap(({ voters, able }) => {
    const [left, running] = [voters, able].map((all) => all.filter((each) => each !== name).length);
    return voters.includes(name) ? [Math.max(0, running! - Math.floor(left! / 2) - 1)] : [];
  });
  const spare = Math.min(...margins);
  return spare === Infinity ? [] : [`Without it, ${spare === 0 ? "no" : spare} more may fail.`];
}

/** @throws CliError as {@link add}. */
export async function update(
  name: string,
  flags: ClusterFlags & Pick<AddFlags, "address">,
  terminal: Terminal,
): Promise<ExitStatus> {
  const { address } = flags;
  checkAddress(address);
  const members = await change(flags, "/members/update", { name, address });
  return print(flags, terminal, members, [`the address of ${name} is now ${address}`]);
}

/**
 * Lets a cluster go on from one of its disks, after most of its disks were rolled back.
 * @throws CliError as {@link add}.
 */
export async function resume(flags: ClusterFlags, terminal: Terminal): Promise<ExitStatus> {
  const { resumeSource } = await ask(flags, "/members/resume", {}, v.object({ resumeSource: v.string() }));
  const lines = [
    `The cluster resumes from the disk of ${resumeSource}. The other members exit with status 75, and rejoin when they are started again.`,
    `${ROLLED_BACK}.`,
  ];
  terminal.write(`${flags.json === true ? JSON.stringify({ resumeSource }) : lines.join("\n")}\n`);
  return EXIT.fine;
}

async function change(flags: ClusterFlags, path: string, body: object): Promise<readonly Member[]> {
  return (await ask(flags, path, body, changedSchema)).members;
}

/** Validates `--address`. The nodes do so too, but checking here lets the error message name the flag. */
function checkAddress(address: string): void {
  if (parseAddress(address) !== undefined) return;
  const allowed = "HOST:PORT with the node's peer port, by default its --port-base plus 1";
  throw new ServerError({ code: "setting", source: "--address", value: address, allowed });
}

function startCommand({ name, peer }: Member, members: readonly Member[]): string {
  const others = members.filter((member) => member.name !== name).map((member) => member.peer);
  const { host, port } = parseAddress(peer)!;
  const portBase = port - PEER.offset;
  return `quorate serve --name ${name} --data-dir DIR --host ${host} --port-base ${portBase} --join ${others.join(",")}`;
}

function print(
  { json = false }: ClusterFlags,
  terminal: Terminal,
  members: readonly Member[],
  lines: readonly string[],
): ExitStatus {
  terminal.write(json ? `${JSON.stringify({ members })}\n` : `${lines.join("\n")}\n`);
  return EXIT.fine;
}
