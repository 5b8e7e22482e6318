/** The options of the JVM that `zkServer.sh` would start: from variables, and from the scripts beside `zoo.cfg`. */

import { execFileSync } from "node:child_process";
import { statSync } from "node:fs";
import path from "node:path";

import { reasonOf } from "@quorate/service/settings";

import { ZooConfigError } from "./config-error.ts";

type Environment = Readonly<Record<string, string | undefined>>;

/** In the order in which they are read. */
const SCRIPTS = ["zookeeper-env.sh", "java.env"];
/** Each variable, and the options that its value stands for. Later options take precedence. */
const VARIABLES: Readonly<Record<string, (value: string) => string>> = {
  JAVA_TOOL_OPTIONS: (options) => options,
  ZOO_DATADIR_AUTOCREATE_DISABLE: () => "-Dzookeeper.datadir.autocreate=false",
  ZOO_LOG4J_PROP: (logger) => `-Dzookeeper.root.logger=${logger}`,
  ZK_SERVER_HEAP: (megabytes) => `-Xmx${megabytes}m`,
  SERVER_JVMFLAGS: (options) => options,
  JVMFLAGS: (options) => options,
  JMXPORT: (port) => `-Dcom.sun.management.jmxremote.port=${port}`,
};

/**
 * Options such as `-Dzookeeper.skipACL=yes` and `-Xmx1g`.
 * @param file - The `zoo.cfg`.
 * @throws ZooConfigError if a script cannot be run.
 */
export function jvmOptions(file: string, environment: Environment): readonly string[] {
  const values = valuesOf(Object.keys(VARIABLES), file, environment);
  return Object.values(VARIABLES).flatMap((optionsOf, i) => {
    return values[i] ? (optionsOf(values[i]).match(/\S+/g) ?? []) : [];
  });
}

function valuesOf(
  names: readonly string[],
  file: string,
  environment: Environment,
): readonly (string | undefined)[] {
  const directory = path.resolve(path.dirname(file));
  const scripts = SCRIPTS.map((name) => path.join(directory, name)).filter((script) => {
    const owner = statSync(script, { throwIfNoEntry: false })?.uid;
    if (owner === undefined) return false;
    if ([0, process.getuid?.(), statSync(file).uid].includes(owner)) return true;
    throw new ZooConfigError(`${script} is not run, since it has another owner than ${file}`);
  });
  if (scripts.length === 0) return names.map((name) => environment[name]);
  const variables = names.map((name) => `"$${name}"`).join(" ");
  const command = `for script; do . "$script" >&2; done; printf '%s\\0' ${variables}`;
  try {
    const env = { ZOOCFGDIR: directory, ...environment };
    return execFileSync("bash", ["-c", command, "bash", ...scripts], { env })
      .toString()
      .split("\0");
  } catch (error) {
    throw new ZooConfigError(`cannot run ${scripts.join(" and ")} with bash: ${reasonOf(error)}`);
  }
}
