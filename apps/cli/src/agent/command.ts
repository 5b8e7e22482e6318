/** The command line of `quorate agent`. */

import { agentTable, CONFIG_FLAGS, DISABLE_COMPRESSION } from "@quorate/serf/flags";
import { type Command, Option } from "commander";

import { collect } from "../cluster/flags.ts";

/** Adds the agent's flags to a command. Users may also write them with a single dash. */
export function addAgentFlags(command: Command): Command {
  for (const { kind, flag, argument, description } of Object.values(agentTable)) {
    if (flag === undefined) continue;
    const many = kind === "list" || kind === "tags";
    const flags = argument === undefined ? `--${flag}` : `--${flag} ${argument}`;
    if (kind === "secret") command.addOption(new Option(flags).hideHelp());
    else if (many) command.option(flags, description, collect);
    else command.option(flags, description);
  }
  // Config files and directories share one list, because they are read in the order in which their flags were given.
  const both: string[] = [];
  for (const flag of CONFIG_FLAGS) {
    const what = flag === "config-file" ? "<file>" : "<dir>";
    const whatFor =
      flag === "config-file" ? "JSON file of settings" : "directory of JSON settings files, read in alphabetical order";
    command.option(`--${flag} ${what}`, `${whatFor}, in Serf's format; may be repeated`, (value: string) => {
      both.push(value);
      command.setOptionValue("configFile", both);
      return both;
    });
  }
  return command.option(`--${DISABLE_COMPRESSION}`, "disable compression of sent messages");
}
