/**
 * Runs test jobs (see test-jobs.mjs) in a pool of processes, and reports their results.
 *
 * We start the test files ourselves instead of through `node --test`, because the jobs of one run differ in their
 * environment, and because the shards need each job's duration.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { stripVTControlCharacters } from "node:util";

/** The summary repeats this many lines from the end of a failed job's output. */
const SUMMARY_LINES = 60;
/** Each job gets a process group of its own, so that a timeout also ends its children. Windows has no such groups. */
const HAS_GROUPS = process.platform !== "win32";
const FORWARDED = HAS_GROUPS ? ["SIGINT", "SIGTERM", "SIGHUP"] : [];
/** The time between SIGTERM and SIGKILL. */
const GRACE_MS = 2000;

/** Runs all jobs, whatever fails, and resolves to `{ name, hasPassed, seconds }` for each. */
export async function runJobs(jobs, settings) {
  const began = performance.now();
  for (const row of new Set(jobs.map((job) => job.row))) await row.prepare?.();
  const folder = mkdtempSync(path.join(tmpdir(), "quorate-tests-"));
  const results = [];
  console.log(`Running ${jobs.length} jobs, ${settings.atOnce} at a time, on Node ${process.versions.node} ...`);
  // Each running job listens for signals.
  process.setMaxListeners(0);
  const work = async (queue) => {
    for (const job of queue) {
      const result = await runJob(job, path.join(folder, `${jobs.indexOf(job)}.txt`), settings);
      results.push(result);
      if (settings.isVerbose || !result.hasPassed) process.stdout.write(result.output);
      const count = `${results.length}/${jobs.length}`.padStart(7);
      const seconds = result.seconds.toFixed(1).padStart(6);
      console.log(`${count} ${result.hasPassed ? "ok    " : "FAILED"} ${seconds} s  ${job.name}`);
    }
  };
  await work(jobs.filter(({ isAlone }) => isAlone));
  const shared = jobs.filter(({ isAlone }) => !isAlone).values();
  await Promise.all(Array.from({ length: settings.atOnce }, () => work(shared)));
  rmSync(folder, { recursive: true });
  printSummary(results, (performance.now() - began) / 1000);
  return results;
}

/** Runs one job, and ends it with all its child processes after `timeoutMs`. */
export async function runJob({ name, row, files }, outputFile, { timeoutMs, isVerbose, nodeFlags }) {
  // Source maps slow the loading of every module down, so only a run of selected files has them.
  const flags = ["--test-reporter=spec", ...(isVerbose ? ["--enable-source-maps"] : []), ...nodeFlags];
  const args = [...(row.flags ?? []), ...flags, ...(row.kind === "quick" ? ["tools/test-group.mjs"] : []), ...files];
  const env = { ...row.env, ...process.env };
  // Node parses these extra certificates at every start. Only the tests with peers need them, to install packages.
  if (row.command !== "peers") delete env.NODE_EXTRA_CA_CERTS;
  // The output goes to a file, because a pipe would stay open if a test left a process behind.
  const descriptor = openSync(outputFile, "a");
  const began = performance.now();
  const child = spawn(process.execPath, args, { env, stdio: ["ignore", descriptor, descriptor], detached: HAS_GROUPS });
  const { status, signal, isLate } = await ended(child, timeoutMs);
  const seconds = (performance.now() - began) / 1000;
  closeSync(descriptor);
  let output = stripVTControlCharacters(readFileSync(outputFile, "utf8"));
  const running = output.match(/(?<=^# running ).*/gm)?.at(-1);
  output = output.replaceAll(/^# running .*\n/gm, "");
  const count = (what) => Number(output.match(new RegExp(`(?<=^ℹ ${what} )\\d+`, "gm"))?.at(-1) ?? 0);
  const [passed, skipped, failed] = [count("pass"), count("skipped"), count("fail") + count("cancelled")];
  // A process that exits before it has reported any test has not passed, whatever its status.
  const hasPassed = status === 0 && !isLate && count("tests") > 0;
  if (isLate) {
    // Node lists the failures only at the end of a run, which this job has not reached.
    const failures = output.match(/^ *✖ .*/gm) ?? [];
    output += `\nThe job has timed out${running === undefined ? "" : ` in ${running}`}.\n`;
    if (failures.length > 0) output += `These tests had failed until then:\n${failures.join("\n")}\n`;
  } else if (!hasPassed) output += `\nThe job has ended with ${signal ?? status}.\n`;
  return { name, hasPassed, seconds, output, passed, skipped, failed: hasPassed ? 0 : Math.max(1, failed) };
}

/**
 * Waits for a job's process. After `timeoutMs`, its process group gets SIGTERM, so that it can clean up, and then
 * SIGKILL.
 */
async function ended(child, timeoutMs) {
  const kill = (signal) => {
    try {
      process.kill(HAS_GROUPS ? -child.pid : child.pid, signal);
    } catch {
      // All of the job's processes have ended.
    }
  };
  // The terminal sends Ctrl-C only to our own process group, so pass it on. The last listener then ends this process.
  const forward = (signal) => {
    kill(signal);
    process.off(signal, forward).kill(process.pid, signal);
  };
  for (const signal of FORWARDED) process.on(signal, forward);
  const timers = [];
  timers[0] = setTimeout(() => {
    kill("SIGTERM");
    timers.push(setTimeout(kill, GRACE_MS, "SIGKILL"));
  }, timeoutMs);
  const [status, signal] = await once(child, "exit");
  const isLate = timers.length > 1;
  for (const timer of timers) clearTimeout(timer);
  for (const each of FORWARDED) process.off(each, forward);
  if (isLate) kill("SIGKILL");
  return { status, signal, isLate };
}

function printSummary(results, seconds) {
  console.log(`\n== ${results.length} jobs in ${Math.round(seconds)} s`);
  for (const { name, output } of results) {
    for (const [, test] of output.matchAll(/^\s*﹣ (.*)/gm)) console.log(`skipped in ${name}: ${test}`);
  }
  for (const { name, output } of results.filter(({ hasPassed }) => !hasPassed)) {
    const failures = output.slice(Math.max(0, output.lastIndexOf("✖ failing tests:"))).split("\n");
    const lines = output.includes("✖ failing tests:")
      ? failures.slice(0, SUMMARY_LINES)
      : failures.slice(-SUMMARY_LINES);
    console.log(`\nFAILED ${name}\n${lines.map((line) => `  ${line.slice(0, 300)}`).join("\n")}`);
  }
  const total = (field) => results.reduce((sum, result) => sum + result[field], 0);
  console.log(`${total("passed")} passed, ${total("failed")} failed, ${total("skipped")} skipped`);
}
