/** Shows the jobs of `q.every`, and the stored schedules of `q.schedules`. */

import { type JobStatus, scheduleText } from "@quorate/client/jobs";
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";

import { useHeaders } from "./credentials.ts";
import { duration } from "./format.ts";
import { Pager, usePages } from "./pager.tsx";
import { readJobs, type ScheduleGroup } from "./read-jobs.ts";
import { useRepeated } from "./requests.ts";
import { Access } from "./sign-in.tsx";
import { isEtcd } from "./summary.ts";

const OUTCOMES = { succeeded: "succeeded", failed: "failed", timedOut: "timed out", interrupted: "was interrupted" };
/** Each job costs two or three requests, so this page asks less often than the others. */
const POLL_MS = 3000;

export function Jobs({ group }: { readonly group: string }): ComponentChildren {
  const [chroot, setChroot] = useState("");
  const headers = useHeaders(group);
  const [schedules, setSchedules] = useState<ScheduleGroup>();
  const pages = usePages(JSON.stringify([chroot, schedules]));
  const root = isEtcd(group) ? "" : `/${chroot}/`.replaceAll(/\/+/g, "/");
  const load = (signal: AbortSignal) => readJobs({ group, root, headers, signal }, schedules, pages.from);
  const { value, refusal } = useRepeated(JSON.stringify([root, schedules, pages.from, headers]), load, POLL_MS) ?? {};
  return (
    <section class="card titled" id={`jobs-${group}`}>
      <h2>
        <b>{group}</b>
      </h2>
      <Access group={group} refusal={refusal} />
      {!isEtcd(group) && (
        <label class="row">
          Your clients’ chroot
          <input
            type="text"
            autocapitalize="none"
            placeholder="/"
            onChange={(event) => setChroot(event.currentTarget.value)}
          />
        </label>
      )}
      {schedules !== undefined && (
        <p class="row">
          The schedules of <b>{schedules.name}</b>
          <button type="button" onClick={() => setSchedules(undefined)}>
            Back to all jobs
          </button>
        </p>
      )}
      {value !== undefined && value.groups.length > 0 && (
        <p class="row">
          Groups of stored schedules:
          {value.groups.map((each) => (
            <button type="button" key={each.directory} onClick={() => setSchedules(each)}>
              {each.name}
            </button>
          ))}
        </p>
      )}
      <Pager pages={pages} next={value?.next} />
      {value?.jobs.length === 0 && value.groups.length === 0 && pages.from === "" && (
        <p class="hint">No job has been scheduled. You see only the jobs that you have permission to read.</p>
      )}
      {value !== undefined && value.jobs.length > 0 && (
        <table class="things queues" aria-label={`Jobs of ${group}`}>
          <thead>
            <tr>
              <th>Job</th>
              <th>Last run</th>
              <th>Next due</th>
            </tr>
          </thead>
          <tbody>{value.jobs.map(rowOf)}</tbody>
        </table>
      )}
    </section>
  );
}

function rowOf({ name, schedule, nextDue, lastRun, running }: JobStatus): ComponentChildren {
  const lateMs = Date.now() - nextDue;
  return (
    <tr key={name}>
      <th scope="row">
        {name} <span class="hint">{scheduleText(schedule)}</span>
      </th>
      <td data-label="Last run">
        <ul>
          {running !== undefined && (
            <li>
              <b>running</b> for {lengthOf(Date.now() - running.startedAt)} on {running.instance}
              <div class="hint">due {timeOf(running.due)}</div>
            </li>
          )}
          {lastRun !== undefined && (
            <li>
              <b class={lastRun.outcome === "succeeded" ? undefined : "bad"}>{OUTCOMES[lastRun.outcome]}</b>
              {lastRun.durationMs !== undefined && ` after ${lengthOf(lastRun.durationMs)}`} on {lastRun.instance}
              <div class="hint">due {timeOf(lastRun.due)}</div>
              {lastRun.error !== undefined && <div class="bad">{lastRun.error}</div>}
            </li>
          )}
          {running === undefined && lastRun === undefined && <li class="hint">none yet</li>}
        </ul>
      </td>
      <td data-label="Next due">
        {nextDue === Infinity ? "paused" : timeOf(nextDue)}{" "}
        {lateMs > 2 * POLL_MS && <b class="bad">overdue by {duration(lateMs)}</b>}
      </td>
    </tr>
  );
}

function timeOf(ms: number): string {
  return new Date(ms).toLocaleString("en-GB", { dateStyle: "medium", timeStyle: "long" });
}

function lengthOf(ms: number): string {
  return ms < 1000 ? `${Math.max(0, ms)} ms` : duration(ms);
}
