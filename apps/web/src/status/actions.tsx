/**
 * The status page's card for membership changes. Each action shows its equivalent command and, if the cluster would
 * refuse it now, the reason. Removing a member needs a second click.
 */

import type { ComponentChildren } from "preact";
import { useRef, useState } from "preact/hooks";

import { useHeaders } from "./credentials.ts";
import type { Member } from "./reports.ts";
import { post, type Refusal, usePolled } from "./requests.ts";
import { Refused } from "./sign-in.tsx";
import { groupsOf } from "./summary.ts";

interface Action {
  readonly label: string;
  /** The subcommand of `quorate members`, which is also the last segment of the request's path. */
  readonly command: string;
  /** What the page says once the action has succeeded. */
  readonly done: string;
  /** Why the cluster would refuse the action, or an empty string if it is possible. */
  readonly refusal: string;
}

/** How long the page waits for the confirming click. It is also the interval between dry runs of a removal. */
const CONFIRM_MS = 5000;
/**
 * A second click within this time does not count as a confirmation, because it probably comes from a double click or a
 * held key.
 */
const DOUBLE_CLICK_MS = 700;
/**
 * The address of this node, for the commands that the page shows. Without it, a command would use the default ports,
 * where a different cluster may be running.
 */
const ENDPOINTS: string = location.protocol === "https:" ? location.origin : location.host;

export function Actions({ members }: { readonly members: readonly Member[] }): ComponentChildren {
  const [chosen, choose] = useState("");
  const headers = useHeaders("");
  const [result, setResult] = useState("");
  const [isRunning, setRunning] = useState(false);
  const name = (members.find((member) => member.name === chosen) ?? members[0])?.name ?? "";
  // Keep asking the cluster whether it would allow removing this member (a dry run). The answer also shows whether the
  // reader has operator rights.
  const trial = usePolled("/members/remove", { name, dryRun: true }, headers, CONFIRM_MS);
  const isDenied = trial?.refusal?.code === "forbidden";
  const run = async ({ command, done }: Action): Promise<void> => {
    setResult("");
    setRunning(true);
    const { refusal } = await post(`/members/${command}`, { name }, headers);
    setRunning(false);
    setResult(refusal?.error ?? done);
  };
  return (
    <section class="card actions">
      <h2>Manage members</h2>
      <p class="row">
        <label for="member">Member</label>
        <select id="member" value={name} onChange={(event) => choose(event.currentTarget.value)}>
          {members.map((member) => (
            <option key={member.name}>{member.name}</option>
          ))}
        </select>
      </p>
      {isDenied && <Refused refusal={trial.refusal} />}
      {actionsOn(name, members, isDenied ? undefined : trial?.refusal).map((action) => (
        <ActionRow
          key={`${name} ${action.command}`}
          action={action}
          name={name}
          isEnabled={trial !== undefined && !isDenied && !isRunning}
          onRun={() => void run(action)}
        />
      ))}
      <p id="result" role="status">
        {result || undefined}
      </p>
    </section>
  );
}

interface ActionRowProps {
  readonly action: Action;
  readonly name: string;
  readonly isEnabled: boolean;
  readonly onRun: () => void;
}

function ActionRow({ action, name, isEnabled, onRun }: ActionRowProps): ComponentChildren {
  const { label, command, refusal } = action;
  const [isAsking, setAsking] = useState(false);
  const clickedMs = useRef(-Infinity);
  const onClick = ({ timeStamp }: Event): void => {
    if (command !== "remove") return onRun();
    const isHasty = timeStamp - clickedMs.current < DOUBLE_CLICK_MS;
    clickedMs.current = timeStamp;
    if (!isAsking) {
      setAsking(true);
      setTimeout(() => setAsking(false), CONFIRM_MS);
    } else if (!isHasty) {
      setAsking(false);
      onRun();
    }
  };
  return (
    <p class="row">
      <button type="button" disabled={!isEnabled || refusal !== ""} onClick={onClick}>
        {isAsking ? `Remove ${name} permanently?` : label}
      </button>
      <code>{`npx quorate members ${command} ${name} --endpoints ${ENDPOINTS}`}</code>
      <span class="hint">{refusal}</span>
    </p>
  );
}

function actionsOn(name: string, members: readonly Member[], trial: Refusal | undefined): readonly Action[] {
  const groups = groupsOf(members);
  const leads = groups.some(({ leader }) => leader === name);
  const learns = groups.some(({ learners }) => learners.includes(name));
  const fixed = "The members are fixed, because none of this cluster’s services replicates a log.";
  return [
    {
      label: "Transfer leadership",
      command: "step-down",
      done: `${name} has handed over its leadership.`,
      refusal: leads ? "" : `${name} is not a leader.`,
    },
    {
      label: "Promote to voter",
      command: "promote",
      done: `${name} is now a voter.`,
      refusal: learns ? "" : `Only a learner (a member without a vote) can be promoted.`,
    },
    {
      label: "Remove",
      command: "remove",
      done: `${name} was removed from the cluster.`,
      refusal: groups.length === 0 ? fixed : (trial?.error ?? ""),
    },
  ];
}
