/**
 * Turns the parser's errors into advice. The parser only suggests words with a similar spelling, but most mistakes come
 * from the habits of other tools: someone who types `kv set` wants `put`, although `get` is spelled more like it.
 */

import { reasonOf } from "@quorate/server/settings";
import type { Command, CommanderError } from "commander";

/**
 * Groups of command names that mean the same in different tools. If the user types one that we lack, we suggest the one
 * from its group that we have.
 */
const SYNONYMS: readonly (readonly string[])[] = [
  ["put", "set", "write"],
  ["get", "read", "cat"],
  ["del", "delete", "rm", "remove"],
  ["ls", "list"],
  ["break", "release", "unlock"],
  ["run", "acquire", "exec"],
  ["up", "start", "dev"],
  ["status", "health", "info", "ps", "endpoint"],
  ["backup", "snapshot", "dump"],
  ["add", "join"],
];

const STOP = "to stop a cluster, press Ctrl-C where quorate up runs, or send it SIGTERM";
const ALL_KEYS = `to list keys, run quorate kv get "" --prefix --keys-only`;

/** Advice for common mistakes that no synonym corrects. The key is what the user typed after `quorate`. */
const ADVICE: ReadonlyMap<string, string> = new Map([
  ["get", "did you mean kv get?"],
  ["put", "did you mean kv put?"],
  ["set", "did you mean kv put?"],
  ["del", "did you mean kv del?"],
  ["watch", "did you mean kv watch?"],
  ["version", "did you mean --version?"],
  ["-v", "did you mean --version?"],
  ["stop", STOP],
  ["down", STOP],
  ["up -d", "quorate up always runs in the foreground: start it in a second terminal"],
  ["kv ls", ALL_KEYS],
  ["kv list", ALL_KEYS],
  ["kv keys", ALL_KEYS],
]);

/** Describes an error of the parser in one line, with the likely correction in parentheses. */
export function explain(error: CommanderError, root: Command): string {
  const [, problem = "", guess] = /^(?:error: )?(.*?)\.?(?: \([Dd]id you mean (.*)\?\))?$/.exec(reasonOf(error))!;
  const command = lastCommand(root);
  const word = /'(.*)'/.exec(problem)?.[1] ?? "";
  const advice = adviceFor(error.code, word, command, guess && `did you mean ${guess}?`);
  // The message repeats what the user has typed, which may be a database's address with its password.
  return (advice === undefined ? problem : `${problem} (${advice})`).replaceAll(
    /(?<=:\/\/)\S*(?=@)|(?<=password=)[^\s&']+/g,
    "…",
  );
}

/** @param similar - The parser's own suggestion. */
function adviceFor(code: string, word: string, command: Command, similar: string | undefined): string | undefined {
  const known = ADVICE.get([...namesOf(command).slice(1), word].join(" "));
  switch (code) {
    case "commander.unknownCommand": {
      const names = command
        .createHelp()
        .visibleCommands(command)
        .map((each) => each.name())
        .filter((name) => name !== "help");
      const meant = SYNONYMS.find((words) => words.includes(word))?.find((each) => names.includes(each));
      if (meant !== undefined) return `did you mean ${meant}?`;
      return known ?? similar ?? `the commands are ${names.join(", ")}`;
    }
    case "commander.unknownOption":
      return known ?? aboutOption(word.split("=")[0]!, command, similar);
    case "commander.missingArgument":
      return usageOf(command);
    case "commander.excessArguments":
      return aboutExcess(command);
    default:
      return similar;
  }
}

function aboutOption(flag: string, command: Command, similar: string | undefined): string | undefined {
  if (command.commands.length > 0 && hasOption(command, flag)) {
    return `options come last: put ${flag} after the name of the command`;
  }
  const longer = command.options.find(({ long }) => long?.startsWith(`${flag}-`) === true);
  if (longer !== undefined) return `did you mean ${longer.long}?`;
  const runsProgram = command.registeredArguments.at(-1)?.name() === "command";
  return similar ?? (runsProgram ? "if it is meant for your program, put -- before the program" : undefined);
}

function aboutExcess(command: Command): string {
  const expected = command.registeredArguments.length;
  const extra = command.args[expected] ?? "";
  if (expected > 0) return `${usageOf(command)}; put quotes around an argument with spaces`;
  if (/:\d+\/?$/.test(extra) && hasOption(command, "--endpoints")) {
    return `did you mean --endpoints ${extra}?`;
  }
  if (/^\d$/.test(extra) && hasOption(command, "--nodes")) return `did you mean --nodes ${extra}?`;
  return `'${extra}' belongs to no option; separate the items of a list with commas`;
}

/** Whether a command or one of its subcommands has an option. */
function hasOption(command: Command, flag: string): boolean {
  const isOwn = command.options.some(({ long }) => long === flag);
  return isOwn || command.commands.some((each) => hasOption(each, flag));
}

/**
 * Returns the innermost command that the user has named. The parser leaves each command's remaining words in `args`.
 */
function lastCommand(command: Command): Command {
  const next = command.commands.find((each) => each.name() === command.args[0]);
  return next === undefined ? command : lastCommand(next);
}

function namesOf(command: Command): readonly string[] {
  return command.parent ? [...namesOf(command.parent), command.name()] : [command.name()];
}

function usageOf(command: Command): string {
  return `usage: ${namesOf(command).join(" ")} ${command.usage()}`;
}
