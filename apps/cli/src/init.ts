/** `quorate init`: allows the node of a data directory to found a cluster or a consortium's chain, once. */

import {
  isMarkedIndependent,
  markFounder,
  nodeTable,
  readAdmissionState,
  resolveSettings,
} from "@quorate/server/settings";
import { DataDirectory } from "@quorate/storage";

import { EXIT, type ExitStatus } from "./errors.ts";
import type { Terminal } from "./terminal/terminal.ts";

const FOUNDERS = "more than two thirds of its --validators run, and have had quorate init";

export interface InitFlags {
  readonly config?: string;
  readonly dataDir?: string;
}

/**
 * It is no error if the directory belongs to a cluster already, so that a deployment can repeat the command.
 * @throws ServerError if no data directory is given; StorageError if it is something else.
 */
export async function init({ config: file, ...flags }: InitFlags, terminal: Terminal): Promise<ExitStatus> {
  const { dataDir } = resolveSettings({ dataDir: nodeTable.dataDir }, { flags, environment: process.env, file }).values;
  if (isMarkedIndependent(dataDir)) {
    markFounder(dataDir);
    terminal.write(`if the node of ${dataDir} has no blocks, it founds its chain as soon as ${FOUNDERS}\n`);
    return EXIT.fine;
  }
  const clusterIdentity = readAdmissionState(dataDir)?.cluster;
  if (clusterIdentity !== undefined) {
    terminal.write(`${dataDir} already belongs to the cluster ${clusterIdentity.id}, so nothing was changed\n`);
    return EXIT.fine;
  }
  await DataDirectory.prepare(dataDir);
  markFounder(dataDir);
  terminal.write(`the node of ${dataDir} founds a cluster as soon as all members in its --cluster run and are empty\n`);
  terminal.write(`(a consortium's node has no --cluster, and founds its chain as soon as ${FOUNDERS})\n`);
  return EXIT.fine;
}
