/** Shows each service's held locks and leader elections, with their holders and waiters. */

import type { Lock, Participant } from "@quorate/service/view-responses";
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";

import { linkTo } from "./address.ts";
import { count } from "./format.ts";
import { Pager, usePages } from "./pager.tsx";
import { useView } from "./requests.ts";
import { Access } from "./sign-in.tsx";
import { isStore } from "./summary.ts";

/** How many locks a service's card on the overview lists. */
const BRIEF = 3;

export function Locks({ groups }: { readonly groups: readonly string[] }): ComponentChildren {
  const [filter, setFilter] = useState("");
  return (
    <>
      <label class="row">
        Filter by name
        <input type="text" autocapitalize="none" onInput={(event) => setFilter(event.currentTarget.value)} />
      </label>
      {groups.map((group) => (
        <LocksOf key={group} group={group} filter={filter} />
      ))}
    </>
  );
}

/** Lists a group's first few locks for its card on the overview. The list is empty if the reader may not see any. */
export function FirstLocks({ group }: { readonly group: string }): ComponentChildren {
  const { locks = [] } = useView(group, "locks", {})?.value ?? {};
  return (
    <ul class="locks">
      {locks.slice(0, BRIEF).map(({ name, holders, waiters, more }) => (
        <li key={name}>
          <code>{name}</code> held by <b>{holders.map((each) => each.name || each.owner).join(", ")}</b>
          {waiters.length > 0 && `; ${count(waiters.length + more)} waiting`}
        </li>
      ))}
    </ul>
  );
}

function LocksOf({ group, filter }: Record<"group" | "filter", string>): ComponentChildren {
  const pages = usePages(filter);
  const { value, refusal } = useView(group, "locks", { filter, from: pages.from }) ?? {};
  const isWhole = pages.from === "" && value?.next === undefined;
  return (
    <section class="card titled" id={`locks-${group}`}>
      <h2>
        <b>{group}</b>
      </h2>
      <Access group={group} refusal={refusal} />
      <Pager pages={pages} next={value?.next} />
      {value?.locks.length === 0 && (
        <p class="hint">{`No ${filter && "matching "}lock is ${isWhole ? "held right now" : "on this page"}. You see only the locks that you have permission to read.`}</p>
      )}
      {value !== undefined && value.locks.length > 0 && (
        <table class="things queues" aria-label={`Locks of ${group}`}>
          <thead>
            <tr>
              <th>Lock</th>
              <th>Held by</th>
              <th>Waiting, in order</th>
            </tr>
          </thead>
          <tbody>
            {value.locks.map((lock) => (
              <Row key={lock.name} group={group} lock={lock} />
            ))}
          </tbody>
        </table>
      )}
    </section>
  );
}

function Row({ group, lock }: { readonly group: string; readonly lock: Lock }): ComponentChildren {
  const { name, mode, holders, waiters, more } = lock;
  const rest = more > 0 && <li class="hint">and {count(more)} more</li>;
  return (
    <tr>
      <th scope="row">
        {isStore(group) ? <a href={linkTo({ tab: group, path: `${name}/` })}>{name}</a> : name}
        {mode === "shared" && <span class="tag">shared</span>}
      </th>
      <td data-label="Held by">
        <ul>
          {holders.map(named)}
          {waiters.length === 0 && rest}
        </ul>
      </td>
      <td data-label="Waiting">
        {waiters.length > 0 && (
          <ol>
            {waiters.map(named)}
            {rest}
          </ol>
        )}
      </td>
    </tr>
  );
}

function named({ name, owner }: Participant): ComponentChildren {
  return (
    <li>
      {name !== "" && <b>{name}</b>} <span class={name === "" ? undefined : "hint"}>{owner}</span>
    </li>
  );
}
