/**
 * Changes of the members. Each action shows its command, and the reason if the cluster would refuse it now. A removal
 * needs a second click. The operator token stays in the memory of the page.
 */

import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";

import type { Member } from "./reports.ts";
import { groupsOf } from "./summary.ts";

interface Answer {
  readonly error?: string;
  readonly code?: string;
}

interface Action {
  readonly label: string;
  /** Of `quorate members`, and the end of the path. */
  readonly command: string;
  /** Empty if the action is possible. */
  readonly refusal: string;
}

/** Time for the second click, and between two checks of a removal. */
const CONFIRM_MS = 5000;
/** A click so soon after another one belongs to a double click, or to a key that is held. */
const HASTY_MS = 700;
/** Without this, a command reaches the cluster at the default ports, which may be another one. */
const ENDPOINTS = location.protocol === "https:" ? location.origin : location.host;

export function Actions({ members }: { readonly members: readonly Member[] }): ComponentChildren {
  const [chosen, choose] = useState("");
  const [token, setToken] = useState("");
  const [result, setResult] = useState("");
  const [isRunning, setRunning] = useState(false);
  const name = (members.find((member) => member.name === chosen) ?? members[0])?.name ?? "";
  const trial = useTrialRemoval(name, token);
  const isDenied = trial?.code === "forbidden";
  const run = async ({ label, command }: Action): Promise<void> => {
    setResult("");
    setRunning(true);
    const { error } = await post(command, { name }, token);
    setRunning(false);
    setResult(error ?? `Done: ${label.toLowerCase()}, ${name}`);
  };
  return (
    <section class="card actions">
      <h2>Change the members</h2>
      <p class="row">
        <label for="member">Member</label>
        <select id="member" value={name} onChange={(event) => choose(event.currentTarget.value)}>
          {members.map((member) => (
            <option key={member.name}>{member.name}</option>
          ))}
        </select>
        <label class="row">
          Operator token
          <input
            type="password"
            autocomplete="off"
            onInput={(event) => setToken(event.currentTarget.value.trim())}
          />
        </label>
      </p>
      {isDenied && (
        <p class="hint">
          {token !== "" && "This token was refused. "}
          The buttons need an operator’s certificate or the node’s token, by default in{" "}
          <code>~/.config/quorate/operator-token</code>.
        </p>
      )}
      {actionsOn(name, members, isDenied ? undefined : trial).map((action) => (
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
    const isHasty = timeStamp - clickedMs.current < HASTY_MS;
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
        {isAsking ? `Remove ${name} for good?` : label}
      </button>
      <code>{`npx quorate members ${command} ${name} --endpoints ${ENDPOINTS}`}</code>
      <span class="hint">{refusal}</span>
    </p>
  );
}

function actionsOn(
  name: string,
  members: readonly Member[],
  trial: Answer | undefined,
): readonly Action[] {
  const groups = groupsOf(members);
  const leads = groups.some(({ leader }) => leader === name);
  const learns = groups.some(({ learners }) => learners.includes(name));
  const fixed = "the nodes replicate no log, so their number is fixed";
  return [
    {
      label: "Transfer leadership",
      command: "step-down",
      refusal: leads ? "" : `${name} leads no group`,
    },
    {
      label: "Promote to voter",
      command: "promote",
      refusal: learns ? "" : `${name} is no learner`,
    },
    {
      label: "Remove",
      command: "remove",
      refusal: groups.length === 0 ? fixed : (trial?.error ?? ""),
    },
  ];
}

/** The latest answer to a dry run of the removal, which also shows whether the page has the rights of an operator. */
function useTrialRemoval(name: string, token: string): Answer | undefined {
  const [latest, setLatest] = useState<Answer & { readonly name: string }>();
  useEffect(() => {
    let isCurrent = true;
    const check = async (): Promise<void> => {
      if (document.hidden) return;
      const answer = await post("remove", { name, dryRun: true }, token);
      if (answer.code === "forbidden") clearInterval(timer);
      if (isCurrent) setLatest({ ...answer, name });
    };
    void check();
    const timer = setInterval(() => void check(), CONFIRM_MS);
    return () => {
      isCurrent = false;
      clearInterval(timer);
    };
  }, [name, token]);
  return latest?.name === name ? latest : undefined;
}

async function post(command: string, body: object, token: string): Promise<Answer> {
  try {
    const headers = { "Content-Type": "application/json", "Quorate-Operator-Token": token };
    const response = await fetch(`/members/${command}`, {
      method: "POST",
      headers,
      body: JSON.stringify(body),
    });
    // Every response of a node is a JSON object.
    return (await response.json()) as Answer;
  } catch {
    return { error: "this node does not answer" };
  }
}
