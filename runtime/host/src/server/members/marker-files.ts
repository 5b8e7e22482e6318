/**
 * The marker files by which an operator, or an earlier start, tells a node what it may do with its data directory.
 *
 *     INIT          The directory may found a cluster. `quorate init` and a restore write it.
 *     JOINS         The directory is meant for a cluster that exists, so it must not found one.
 *     INDEPENDENT   The node belongs to no cluster but its own. It leaves INIT to its service, such as a
 *                   consortium's chain.
 *     REJECTED      The cluster has gone on without this directory. The file contains the reason.
 *     origin.json   The initial state that a restore, a recovery or a conversion has written, and the clusters that it
 *                   replaces.
 *     set-aside-*   The data of rejected directories, which is kept for the operator and never read by the node.
 *
 * The node deletes the first two as soon as it belongs to a cluster, unless it is independent.
 */

import fs from "node:fs";
import path from "node:path";

import type { Origin } from "@quorate/consensus/admission";
import {
  DataDirectory,
  INIT_NAME,
  isLockName,
  readSmallFile,
  replaceFile,
  syncDirectorySync,
  writeSmallFile,
} from "@quorate/storage";

import { HostError } from "../../core/errors.ts";
import { readAdmissionState } from "./admission-file.ts";

const JOINS = "JOINS";
const INDEPENDENT = "INDEPENDENT";
const REJECTED = "REJECTED";
const ORIGIN = "origin.json";
const SET_ASIDE = "set-aside-";

/**
 * Durably allows the node of a directory to found a cluster, once.
 * @param speaksFor - `all` says that the caller creates every founder's directory, so an independent node need not ask
 *   the others.
 */
export function markFounder(dataDir: string, speaksFor: "" | "all" = ""): void {
  fs.mkdirSync(dataDir, { recursive: true });
  fs.rmSync(path.join(dataDir, JOINS), { force: true });
  fs.writeFileSync(path.join(dataDir, INIT_NAME), speaksFor);
  syncDirectorySync(dataDir);
}

export function isMarkedFounder(dataDir: string, speaksFor?: "all"): boolean {
  const file = path.join(dataDir, INIT_NAME);
  return fs.existsSync(file) && (speaksFor === undefined || fs.readFileSync(file, "utf8") === speaksFor);
}

/** Takes back {@link markFounder}, once there is nothing left to found. */
export function unmarkFounder(dataDir: string): void {
  fs.rmSync(path.join(dataDir, INIT_NAME), { force: true });
}

/** The part of a cluster's origin that comes with its data. */
export type DataOrigin = Omit<Origin, "settings">;

export function writeOrigin(dataDir: string, { state, replaces }: DataOrigin): void {
  writeSmallFile(path.join(dataDir, ORIGIN), { state, replaces });
}

/**
 * Returns what a restore, a recovery or a conversion has recorded about a directory, or undefined if it began empty.
 * @throws HostError if the file and its copy are damaged.
 */
export function readOrigin(dataDir: string): DataOrigin | undefined {
  const file = path.join(dataDir, ORIGIN);
  const origin = readSmallFile(file, ({ state, replaces }) => {
    return typeof state === "string" && Array.isArray(replaces) ? { state, replaces: replaces.map(String) } : undefined;
  });
  if (origin !== "damaged") return origin;
  throw new HostError({ code: "unusableData", reason: `${file} is damaged: copy it from another founder` });
}

/** Durably records whether the node is independent, so that `quorate init` knows what is left to found. */
export function markIndependent(dataDir: string, isIndependent: boolean): void {
  if (!isIndependent) fs.rmSync(path.join(dataDir, INDEPENDENT), { force: true });
  else if (!isMarkedIndependent(dataDir)) replaceFile(path.join(dataDir, INDEPENDENT), "");
}

export function isMarkedIndependent(dataDir: string): boolean {
  return fs.existsSync(path.join(dataDir, INDEPENDENT));
}

/** Durably forbids the node of a directory to found a cluster. */
export function markJoiner(dataDir: string): void {
  replaceFile(path.join(dataDir, JOINS), "");
}

export function isMarkedJoiner(dataDir: string): boolean {
  return fs.existsSync(path.join(dataDir, JOINS));
}

/** Deletes the markers that only matter while a directory belongs to no cluster. */
export function unmark(dataDir: string): void {
  for (const name of [INIT_NAME, JOINS]) fs.rmSync(path.join(dataDir, name), { force: true });
}

/**
 * Durably marks a directory as one whose data the next start sets aside. Returns the error with which its node stops.
 */
export function rejectDirectory(dataDir: string, reason: string): HostError {
  replaceFile(path.join(dataDir, REJECTED), `${reason}\n`);
  return new HostError({ code: "directoryRejected", dataDir, reason });
}

/** Returns why a directory was rejected, or undefined if it was not. */
export function rejectionOf(dataDir: string): string | undefined {
  const file = path.join(dataDir, REJECTED);
  return fs.existsSync(file) ? fs.readFileSync(file, "utf8").trim() : undefined;
}

/**
 * Whether a directory's log has diverged from its leader's. Such a disk names itself as the `peer` of its quarantine
 * (admission-A5).
 */
export function hasDiverged(dataDir: string): boolean {
  const state = readAdmissionState(dataDir);
  return state?.quarantine?.type === "outdated" && state.quarantine.peer === state.name;
}

/**
 * Returns the time of day, in milliseconds, at which data with writes that the cluster has lost was last set aside
 * here.
 */
export function divergedAt(dataDir: string): number | undefined {
  const names = fs.existsSync(dataDir) ? fs.readdirSync(dataDir).toSorted() : [];
  const last = names
    .filter((name) => name.startsWith(SET_ASIDE))
    .map((name) => path.join(dataDir, name))
    .findLast((aside) => rejectionOf(aside) !== undefined && hasDiverged(aside));
  return last === undefined ? undefined : Math.floor(fs.statSync(path.join(last, REJECTED)).mtimeMs);
}

/**
 * If the cluster has rejected this data directory, moves its data into a subdirectory. The directory itself stays in
 * place, because it may be a mount point. It is marked so that the node can rejoin its
 * cluster, but cannot found a new one. After a crash, the next call resumes the work.
 * @param kept - Names of the caller's own files that stay valid without the data. They are copied instead of moved.
 * @returns The subdirectory, or undefined if the directory is not rejected or another process still uses it.
 */
export async function setAsideIfRejected(dataDir: string, kept: readonly string[] = []): Promise<string | undefined> {
  if (rejectionOf(dataDir) === undefined) return undefined;
  if ((await DataDirectory.userOf(dataDir)) !== undefined) return undefined;
  const mark = path.join(dataDir, REJECTED);
  // Name the subdirectory after the time of the rejection, so that a retry after a crash uses the same subdirectory.
  const time = fs.statSync(mark).mtime.toISOString().replaceAll(":", "-");
  const aside = path.join(dataDir, SET_ASIDE + time);
  fs.mkdirSync(aside, { recursive: true });
  for (const name of fs.readdirSync(dataDir)) {
    if (name.startsWith(SET_ASIDE) || name === "lost+found" || isLockName(name)) continue;
    const [from, to] = [path.join(dataDir, name), path.join(aside, name)];
    if (["FORMAT", REJECTED, ...kept].includes(name)) fs.copyFileSync(from, to);
    else if (!fs.existsSync(to)) fs.renameSync(from, to);
  }
  syncDirectorySync(aside);
  markJoiner(dataDir);
  fs.rmSync(mark);
  syncDirectorySync(dataDir);
  return aside;
}
