/**
 * Lists this machine's running processes, from `/proc` on Linux and otherwise from `ps`. The list is empty if neither
 * is available.
 */

import { execFileSync } from "node:child_process";
import fs from "node:fs";

export interface ProcessRow {
  readonly pid: number;
  readonly parent: number;
  /** The process id plus the start time, because process ids are reused. */
  readonly identity: string;
  /** Whether the process is in the terminal's foreground group, and so receives Ctrl-C directly. */
  readonly isForeground: boolean;
  /** Whether the process carries the job's tag, as an environment variable or as an open file. */
  readonly isTagged: boolean;
}

/**
 * File descriptor of the open file that tags a job's processes. It is higher than the descriptors that shell scripts
 * use.
 */
export const TAG_DESCRIPTOR = 19;

export function processTable(tag: string): readonly ProcessRow[] {
  if (process.platform === "win32") return [];
  if (!fs.existsSync("/proc/self/stat")) return fromPs(tag);
  return fs.readdirSync("/proc").flatMap((name) => (/^\d+$/.test(name) ? fromProc(name, tag) : []));
}

function fromProc(pid: string, tag: string): readonly ProcessRow[] {
  const read = (name: string): string => orEmpty(() => fs.readFileSync(`/proc/${pid}/${name}`, "latin1"));
  const stat = read("stat");
  // proc(5): these fields follow the program's name, which can contain any character.
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  const { 0: state, 1: parent, 2: group, 5: foreground, 19: start } = fields;
  if (stat === "" || state === "Z") return [];
  const file = orEmpty(() => fs.readlinkSync(`/proc/${pid}/fd/${TAG_DESCRIPTOR}`));
  const isTagged = file.includes(tag) || read("environ").includes(`${tag}=`);
  return [
    {
      pid: Number(pid),
      parent: Number(parent),
      identity: `${pid}@${start}`,
      isForeground: group === foreground,
      isTagged,
    },
  ];
}

function fromPs(tag: string): readonly ProcessRow[] {
  const columns = ["pid", "ppid", "stat", "lstart", "command"].flatMap((name) => ["-o", `${name}=`]);
  const options = { encoding: "latin1", maxBuffer: Infinity, env: { LC_ALL: "C" } } as const;
  // `e` appends the environment to the command.
  const text = orEmpty(() => execFileSync("/bin/ps", ["axeww", ...columns], options));
  const lines = text.matchAll(/^ *(\d+) +(\d+) +([^Z ]\S*) +(.{24})(.*)$/gm);
  return Array.from(lines, ([, pid, parent, state = "", start, command = ""]) => ({
    pid: Number(pid),
    parent: Number(parent),
    identity: `${pid}@${start}`,
    isForeground: state.includes("+"),
    isTagged: command.includes(`${tag}=`),
  }));
}

/** Returns "" if `read` fails, which happens when a process has exited or belongs to another user. */
export function orEmpty(read: () => string): string {
  try {
    return read();
  } catch {
    return "";
  }
}
