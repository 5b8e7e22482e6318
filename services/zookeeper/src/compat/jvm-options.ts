/**
 * Finds the options that `zkServer.sh`, Debian's service or Kafka's script would pass to the JVM. They come from
 * environment variables and from the scripts beside `zoo.cfg`.
 */

import { execFileSync } from "node:child_process";
import { statSync } from "node:fs";
import path from "node:path";

import { reasonOf } from "@quorate/service/settings";

import { ZooConfigError } from "./config-error.ts";

type Environment = Readonly<Record<string, string | undefined>>;

/** The scripts beside `zoo.cfg` that set variables, in the order in which they are read. */
const SCRIPTS = ["zookeeper-env.sh", "java.env"];
/** Debian's service reads these two scripts first. The second is used only if the first exists beside `zoo.cfg`. */
const DEBIAN_SCRIPTS = ["environment", "/etc/default/zookeeper"] as const;
const asGiven = (options: string): string => options;
/**
 * The environment variables that add JVM options, each with a function from its value to those options. Later options
 * take precedence.
 */
const VARIABLES: Readonly<Record<string, (value: string) => string>> = {
  JAVA_TOOL_OPTIONS: asGiven,
  JDK_JAVA_OPTIONS: asGiven,
  JAVA_OPTS: asGiven,
  KAFKA_HEAP_OPTS: asGiven,
  KAFKA_OPTS: asGiven,
  ZOO_DATADIR_AUTOCREATE_DISABLE: () => "-Dzookeeper.datadir.autocreate=false",
  // The directory is URI-encoded because options are split at spaces.
  ZOO_LOG_DIR: (directory) => `-Dzookeeper.log.dir=${encodeURI(directory)}`,
  ZOO_LOG4J_PROP: (logger) => `-Dzookeeper.root.logger=${logger}`,
  ZK_SERVER_HEAP: (megabytes) => `-Xmx${megabytes}m`,
  SERVER_JVMFLAGS: asGiven,
  JVMFLAGS: asGiven,
  JMXPORT: (port) => `-Dcom.sun.management.jmxremote.port=${port}`,
  _JAVA_OPTIONS: asGiven,
};

/**
 * Returns the JVM options, such as `-Dzookeeper.skipACL=yes` and `-Xmx1g`.
 * @param file - The `zoo.cfg`.
 * @throws ZooConfigError if a script cannot be run.
 */
export function jvmOptions(file: string, environment: Environment): readonly string[] {
  const values = valuesOf(Object.keys(VARIABLES), file, environment);
  return Object.values(VARIABLES).flatMap((optionsOf, i) => {
    return values[i] ? (optionsOf(values[i]).match(/\S+/g) ?? []) : [];
  });
}

function valuesOf(names: readonly string[], file: string, environment: Environment): readonly (string | undefined)[] {
  const directory = path.resolve(path.dirname(file));
  const inDirectory = (name: string): string => path.resolve(directory, name);
  // Skip Debian's scripts if `JAVA_OPTS` is already set, because they would overwrite it.
  const isDebian = !environment["JAVA_OPTS"] && isFile(inDirectory(DEBIAN_SCRIPTS[0]));
  const scripts = [...(isDebian ? DEBIAN_SCRIPTS : []), ...SCRIPTS].map(inDirectory).filter((script) => {
    if (!isFile(script)) return false;
    if ([0, process.getuid?.(), statSync(file).uid].includes(statSync(script).uid)) return true;
    throw new ZooConfigError(`${script} is not run, since its owner differs from that of ${file}`);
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

function isFile(file: string): boolean {
  return statSync(file, { throwIfNoEntry: false })?.isFile() === true;
}
