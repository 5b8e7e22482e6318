// @ts-check
/**
 * The status page. Requests `/cluster` from the node that served it, once a second, and shows the response, its age
 * and the name of that node. Without a response the page turns grey, since its content may be outdated.
 */

import { showActions } from "./actions.js";
import { byId, count, decimal, duration, make, renew, size } from "./elements.js";
import { tell } from "./history.js";

/** @typedef {{ name: string, mode: string, holders: string[], waiting: number }} Lock */
/** @typedef {{ name: string, engine: string, role: string, term: number, leader: string | null, commitIndex: number, appliedIndex: number, voters: string[], learners: string[], stats: Record<string, number>, size?: { bytes: number, maxBytes: number }, alarms?: string[], locks?: Lock[] }} Group */
/** @typedef {{ name: string, version: string, healthy: boolean, reason: string, uptimeMs: number, peers: Record<string, boolean>, groups: Group[], stats?: Record<string, Record<string, number>>, counters: Record<string, number> }} Report */
/** @typedef {{ name: string, http: string, services: Record<string, string>, report?: Report, reason?: string }} Member */
/** @typedef {{ answeredBy: string, clusterId: string, version: string, members: Member[] }} Cluster */
/** @typedef {{ member: Member, report: Report, group: Group }} View */

const POLL_MS = 1000;
const STALE_MS = 3000;
/** Samples that a rate is taken over. */
const RATE_SAMPLES = 6;

/** @type {Cluster | undefined} */
let latest;
let latestMs = 0;
/** Why the last request failed; "" if it did not. */
let failure = "";
/** Leader of each group, as last seen. @type {Map<string, { leader: string, term: number }>} */
const leaders = new Map();
/** Names of the nodes that answered, as last seen. @type {Set<string> | undefined} */
let answering;
/** @type {Map<string, { atMs: number, value: number }[]>} */
const samples = new Map();

async function poll() {
  try {
    const response = await fetch("/cluster", { signal: AbortSignal.timeout(2500) });
    if (!response.ok) throw new Error(`status ${response.status}`);
    latest = await response.json();
    latestMs = performance.now();
    failure = "";
    if (latest !== undefined) show(latest);
  } catch {
    failure = "no answer";
  }
  showFreshness();
  setTimeout(() => void poll(), POLL_MS);
}

/** @param {Cluster} cluster */
function show(cluster) {
  const { answeredBy, clusterId, version, members } = cluster;
  byId("cluster").textContent = `cluster ${clusterId}, version ${version}`;
  const names = [
    ...new Set(members.flatMap(({ report }) => report?.groups ?? []).map((g) => g.name)),
  ];
  const summaries = names.map((name) => summary(name, members));
  noteChanges(summaries, members);
  showVerdict(summaries, members);
  showStats(summaries, members);
  renew(
    byId("members"),
    members.flatMap((member) => rows(member, summaries, answeredBy)),
  );
  showActions(members);
}

/**
 * The state of a group according to the nodes that answer.
 * @param {string} name
 * @param {Member[]} members
 */
function summary(name, members) {
  /** @type {View[]} */
  const views = members.flatMap((member) => {
    const group = member.report?.groups.find((each) => each.name === name);
    return member.report === undefined || group === undefined
      ? []
      : [{ member, report: member.report, group }];
  });
  // Its followers name a leader that is too busy to answer in time.
  const led = views.filter(({ group }) => group.leader !== null);
  /** @param {View} view */
  const rank = ({ group }) => 2 * group.term + Number(group.role === "leader");
  const newest = led.toSorted((a, b) => rank(b) - rank(a))[0];
  const { term, voters, engine } = (newest ?? views[0]).group;
  const leader = newest?.group.leader ?? undefined;
  const able = views.filter(
    ({ member, report, group }) =>
      report.healthy &&
      voters.includes(member.name) &&
      group.leader === leader &&
      group.term === term,
  ).length;
  const needed = Math.floor(voters.length / 2) + 1;
  const commit = Math.max(...views.map(({ group }) => group.commitIndex));
  const works = leader !== undefined && able >= needed;
  const { stats, size: state, locks = [] } = (newest ?? views[0]).group;
  const spare = able - needed;
  return { name, engine, leader, term, voters, able, spare, commit, works, stats, state, locks };
}

/** @typedef {ReturnType<typeof summary>} Summary */

/**
 * The alarms of these groups, each of them once; undefined without any.
 * @param {Group[]} groups
 */
function alarmsOf(groups) {
  const names = new Set(groups.flatMap(({ alarms = [] }) => alarms));
  return names.size === 0 ? undefined : `ALARM ${[...names].join(", ")}`;
}

/**
 * How the alarms of these groups end, in the words of `quorate status`.
 * @param {Group[]} groups
 */
function remediesOf(groups) {
  if (groups.length === 0) return [];
  const disarm = "An alarm that a client has raised ends with “etcdctl alarm disarm”.";
  const free = "Delete keys that are not needed, then run “quorate kv compact”.";
  return groups.some(({ alarms }) => alarms?.includes("NOSPACE")) ? [free, disarm] : [disarm];
}

/**
 * @param {Summary[]} summaries
 * @param {Member[]} members
 */
function showVerdict(summaries, members) {
  const verdict = byId("verdict");
  const broken = summaries.filter(({ works }) => !works);
  const silent = members.filter(({ report }) => report === undefined);
  const spare = Math.min(...summaries.map((each) => each.spare));
  const alone = members.length === 1;
  const groups = members.flatMap(({ report }) => report?.groups ?? []);
  const alarmed = groups.filter(({ alarms = [] }) => alarms.length > 0);
  if (broken.length > 0) {
    verdict.className = "bad";
    const why = broken[0].leader === undefined ? "no leader" : "too few nodes";
    verdict.textContent = `No quorum: ${why}. Writes wait.`;
  } else if (alarmed.length > 0) {
    verdict.className = "bad";
    const names = [...new Set(alarmed.map(({ name }) => name))].join(", ");
    verdict.textContent = `Writes to ${names} are rejected: ${alarmsOf(alarmed)}`;
  } else if (summaries.length === 0) {
    // These services have no replicated log. How many nodes they need depends on the service.
    const able = members.filter(({ report }) => report?.healthy === true).length;
    verdict.className = able === members.length ? "good" : "warn";
    verdict.textContent =
      able === members.length ? "Working" : `${able} of ${members.length} nodes work`;
  } else if (spare === 0) {
    verdict.className = alone ? "good" : "warn";
    verdict.textContent = alone ? "Working, on one node" : "Working, but no node can be lost";
  } else {
    verdict.className = "good";
    const nodes = spare === 1 ? "1 more node" : `${spare} more nodes`;
    verdict.textContent = `Working; ${nodes} can be lost`;
  }
  const answers =
    silent.length === 0
      ? `All ${members.length} members answer.`
      : `Not answering: ${silent.map(({ name, reason }) => `${name} (${reason})`).join(", ")}.`;
  byId("explanation").textContent = [answers, ...remediesOf(alarmed)].join(" ");
}

/** Stats that count what is at one node; the others are the same on all nodes. */
const LOCAL = new Set(["watchers", "pending", "clients", "subscribers", "hashesPerSecond"]);

/**
 * A box for each service.
 * @param {Summary[]} summaries
 * @param {Member[]} members
 */
function showStats(summaries, members) {
  const replicated = summaries.map((summary) => {
    const { name, engine, leader, term, commit, stats: own, state, locks } = summary;
    const groups = members.flatMap(({ report }) => report?.groups ?? []);
    const all = groups.filter((group) => group.name === name).map(({ stats }) => stats);
    /** @type {[string, string][]} */
    const stats = [["entries/s", rate(`${name} commit`, commit)]];
    for (const [figure, value] of Object.entries(own)) {
      // The next figure shows it beside its limit.
      if (figure === "bytes" && state !== undefined) continue;
      stats.push(worded(figure, LOCAL.has(figure) ? sum(all, figure) : value));
    }
    if (state !== undefined) {
      stats.push(["data", `${size(state.bytes)} of ${size(state.maxBytes)}`]);
    }
    const led = leader === undefined ? "no leader" : `led by ${leader} in term ${term}`;
    const box = serviceBox(name, `${engine}, ${led}`, stats);
    if (locks.length > 0) box.append(lockList(locks));
    return box;
  });
  renew(byId("stats"), [...replicated, ...otherServices(members)]);
}

/**
 * The services without a replicated log, such as blockchains. Nodes may differ, so the highest value is shown.
 * @param {Member[]} members
 */
function otherServices(members) {
  const reports = members.flatMap(({ report }) => report ?? []);
  const names = new Set(reports.flatMap(({ stats = {} }) => Object.keys(stats)));
  return Array.from(names, (name) => {
    const all = reports.flatMap(({ stats = {} }) => stats[name] ?? []);
    const keys = [...new Set(all.flatMap((each) => Object.keys(each)))];
    const stats = keys.map((figure) => {
      const highest = Math.max(...all.map((each) => each[figure] ?? 0));
      return worded(figure, LOCAL.has(figure) ? sum(all, figure) : highest);
    });
    return serviceBox(name, `on ${all.length} ${all.length === 1 ? "node" : "nodes"}`, stats);
  });
}

/**
 * The name of a figure in words, and its value with a unit.
 * @param {string} figure
 * @param {number} value
 * @returns {[string, string]}
 */
function worded(figure, value) {
  const term = figure
    .replaceAll(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`)
    .replaceAll("_", " ");
  if (!/bytes$/i.test(figure)) return [term, count(value)];
  return [term.replace(/ ?bytes$/, "") || "data", size(value)];
}

/**
 * @param {string} name
 * @param {string} note
 * @param {[string, string][]} stats
 */
function serviceBox(name, note, stats) {
  const box = make("section", "", "service");
  const title = make("h2", `${name} `);
  title.append(make("span", note, "note"));
  const list = document.createElement("dl");
  for (const [term, value] of stats) {
    const pair = document.createElement("div");
    pair.append(make("dt", term), make("dd", value));
    list.append(pair);
  }
  box.append(title, list);
  return box;
}

/** @param {Lock[]} locks */
function lockList(locks) {
  const list = make("ul", "", "locks");
  for (const { name, mode, holders, waiting } of locks) {
    const item = make("li", "");
    const held = `${mode}, held by ${holders.join(", ")}`;
    const queue = waiting === 0 ? "" : `; ${count(waiting)} waiting`;
    item.append(make("code", name), ` ${held}${queue}`);
    list.append(item);
  }
  return list;
}

/**
 * @param {Record<string, number>[]} nodes
 * @param {string} figure
 */
function sum(nodes, figure) {
  return nodes.reduce((total, stats) => total + (stats[figure] ?? 0), 0);
}

/**
 * Per second, over the last samples; a counter that falls back begins anew.
 * @param {string} key
 * @param {number} value
 * @param {(value: number) => string} [word]
 */
function rate(key, value, word = decimal) {
  const atMs = performance.now();
  let list = samples.get(key) ?? [];
  if (list.some((sample) => sample.value > value)) list = [];
  list = [...list, { atMs, value }].slice(-RATE_SAMPLES);
  samples.set(key, list);
  const first = list[0];
  if (list.length < 2) return "–";
  return word(((value - first.value) / (atMs - first.atMs)) * 1000);
}

/**
 * One row for each group of a member; the first also has the cells of the node. Roles are spelled out since the narrow
 * layout takes the display of a table away, and with it its meaning.
 * @param {Member} member
 * @param {Summary[]} summaries
 * @param {string} answeredBy
 */
function rows(member, summaries, answeredBy) {
  const { name, report, reason, http, services } = member;
  const head = make("th", name);
  head.setAttribute("scope", "row");
  head.setAttribute("role", "rowheader");
  if (name === answeredBy) head.append(" ", make("span", "this page", "note"));
  const places = [["http", http], ...Object.entries(services)];
  const addresses = cell("Addresses", "", "addresses");
  addresses.append(...places.map(([purpose, address]) => make("div", `${purpose} ${address}`)));
  const row = document.createElement("tr");
  row.setAttribute("role", "row");
  if (report === undefined) {
    const health = cell("Health", "", "");
    health.append(make("span", "unreachable", "bad"), make("div", reason ?? "", "note"));
    const blanks = Array.from({ length: 8 }, () => cell("", "", ""));
    row.append(head, health, ...blanks, addresses);
    return [row];
  }
  const health = cell("Health", "", "");
  const fault = report.healthy ? alarmsOf(report.groups) : report.reason;
  health.append(make("span", fault ?? "ok", fault === undefined ? "good" : "bad"));
  if ("memoryBytes" in report.counters) {
    const { residentBytes, memoryBytes } = report.counters;
    health.append(make("div", `${size(residentBytes)} of ${size(memoryBytes)} memory`, "note"));
  }
  const uptime = cell("Uptime", duration(report.uptimeMs), "number");
  const [first, ...others] = report.groups;
  const ofNode = [head, health, peersCell(report.peers), uptime, addresses];
  for (const each of ofNode) each.setAttribute("rowspan", String(others.length + 1));
  row.append(head, health, ...groupCells(first, summaries), ...ofNode.slice(2));
  const more = others.map((group) => {
    const next = make("tr", "", "more");
    next.setAttribute("role", "row");
    next.append(...groupCells(group, summaries));
    return next;
  });
  return [row, ...more];
}

/**
 * Role and progress of a member in a group; dashes without a group.
 * @param {Group | undefined} group
 * @param {Summary[]} summaries
 */
function groupCells(group, summaries) {
  const name = cell("Group", group?.name ?? "–", "");
  const role = cell("Role", group === undefined ? "–" : "", "");
  if (group !== undefined) role.append(make("span", group.role, `role ${group.role}`));
  const commit = summaries.find((each) => each.name === group?.name)?.commit ?? 0;
  /** @type {[string, string | undefined][]} */
  const numbers = [
    ["Term", group && String(group.term)],
    ["Commit", group && count(group.commitIndex)],
    ["Applied", group && count(group.appliedIndex)],
    ["Lag", group && count(Math.max(0, commit - group.appliedIndex))],
  ];
  return [name, role, ...numbers.map(([label, text]) => cell(label, text ?? "–", "number"))];
}

/** @param {Record<string, boolean>} peers */
function peersCell(peers) {
  const element = cell("Sends to", "", "");
  const entries = Object.entries(peers);
  if (entries.length === 0) element.append("–");
  for (const [peer, up] of entries) {
    element.append(make("span", up ? peer : `not ${peer}`, up ? "" : "bad"), " ");
  }
  return element;
}

/**
 * @param {string} label
 * @param {string} text
 * @param {string} className
 */
function cell(label, text, className) {
  const element = make("td", text, className);
  element.dataset.label = label;
  element.setAttribute("role", "cell");
  return element;
}

/**
 * @param {Summary[]} summaries
 * @param {Member[]} members
 */
function noteChanges(summaries, members) {
  for (const { name, leader, term } of summaries) {
    const before = leaders.get(name);
    if (leader === undefined || (before?.leader === leader && before.term === term)) continue;
    leaders.set(name, { leader, term });
    // The event itself is in the history of the leader.
    if (before !== undefined) {
      byId("announcer").textContent = `${leader} leads ${name} in term ${term}`;
    }
  }
  const now = new Set(members.filter(({ report }) => report !== undefined).map(({ name }) => name));
  const before = answering;
  answering = now;
  if (before === undefined) return;
  for (const name of before) if (!now.has(name)) tell(`${name} does not answer`);
  for (const name of now) if (!before.has(name)) tell(`${name} answers again`);
}

let wasStale = false;

function showFreshness() {
  const badge = byId("freshness");
  if (latest === undefined) {
    badge.textContent = failure === "" ? "no response yet" : "this node does not answer";
    badge.classList.toggle("stale", failure !== "");
    return;
  }
  const ageMs = performance.now() - latestMs;
  // A page that was suspended has asked nothing for some time.
  const stale = failure !== "" && ageMs > STALE_MS;
  document.body.classList.toggle("stale", stale);
  badge.classList.toggle("stale", stale);
  badge.textContent = stale
    ? `stale: ${latest.answeredBy} last answered ${duration(ageMs)} ago`
    : `answered by ${latest.answeredBy}`;
  if (stale) {
    byId("verdict").textContent = `Not known: ${latest.answeredBy} does not answer`;
    byId("explanation").textContent = "The values below are those of its last response.";
  }
  if (stale && !wasStale) tell(`${latest.answeredBy}, which serves this page, does not answer`);
  if (!stale && wasStale) tell(`${latest.answeredBy} answers this page again`);
  wasStale = stale;
}

setInterval(showFreshness, POLL_MS);
void poll();
