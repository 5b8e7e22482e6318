/**
 * Keeps a process from starting on a log with other `load` and `change` hooks than the application has. A script
 * without `load` would take a document that was never imported for an empty one, and a script without `change` would
 * not wait for its exports.
 *
 * A log comes with a list of the allowed combinations of these hooks, and the first process puts its own combination
 * there. After that only the operator changes the list, because we cannot tell a new release from a script with the
 * wrong options.
 */

import { existsSync } from "node:fs";
import path from "node:path";

import type { Log } from "@quorate/net/log";
import { readTextFile } from "@quorate/net/text-file";
import { ServerError } from "@quorate/service/settings";
import { replaceFile } from "@quorate/storage";

import type { Hooks } from "./hooks.ts";

/** The file in a member's data directory that lists the allowed combinations, one on each line. */
const FILE = "document-hooks";
const COMBINATIONS = ["none", "load", "change", "load,change"];

interface AllowedHooks {
  readonly combinations: readonly string[];
  /** The table or the file that holds the list. */
  readonly place: string;
  /** Tells the operator how to add this process's combination to the list. */
  readonly remedy: string;
}

/** Returns `none`, `load`, `change` or `load,change`. */
export function combinationOf(hooks: Hooks): string {
  return (["load", "change"] as const).filter((name) => hooks[name] !== undefined).join() || "none";
}

/** @throws ServerError if the process's own combination is not in the list. */
export function checkAllowed(own: string, { combinations, place, remedy }: AllowedHooks, logger: Log): void {
  const allowed = combinations.map((each) => `"${each}"`).join(" or ");
  if (!combinations.includes(own)) {
    const differsInLoad = combinations.some((each) => each.includes("load") !== own.includes("load"));
    const risk =
      ". If a process without load writes a document that was not imported yet, the export overwrites your row";
    const reason =
      `this process has the hooks "${own}", but ${place} allows only ${allowed}: give every instance and script the same load and change hooks. ` +
      `To add or retire a hook on purpose, ${remedy}${differsInLoad ? risk : ""}`;
    throw new ServerError({ code: "settings", reason });
  }
  if (combinations.length > 1) {
    logger.warn(
      `${place} allows the hooks ${allowed}, so a process that lacks a hook can start: remove the old entry once your deployment is complete`,
    );
  }
}

/** Whether the documents service has ever started on a data directory. */
export function hasRunIn(dataDir: string): boolean {
  return existsSync(path.join(dataDir, FILE));
}

/**
 * Checks a member's hooks against the list in its data directory.
 * @returns A function that writes the list if there was none. Call it once the node has locked the directory.
 * @throws ServerError if the hooks are not allowed, or a line of the list is invalid.
 */
export function checkDirectory(dataDir: string, hooks: Hooks, logger: Log): () => void {
  const [place, own] = [path.join(dataDir, FILE), combinationOf(hooks)];
  const combinations = existsSync(place) ? readTextFile(place).match(/\S(?:.*\S)?/g) : null;
  if (combinations === null) return () => replaceFile(place, `${own}\n`);
  const invalid = combinations.find((line) => !COMBINATIONS.includes(line));
  if (invalid !== undefined) {
    const reason = `${place} has the line "${invalid}", but each line must be "${COMBINATIONS.join('" or "')}"`;
    throw new ServerError({ code: "settings", reason });
  }
  checkAllowed(own, { combinations, place, remedy: `add the line "${own}" to that file` }, logger);
  return () => {};
}
