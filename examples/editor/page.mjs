// The page: a list with search, the editor with the carets of the others, and the history of the note.

import { HocuspocusProvider } from "@hocuspocus/provider";
import { Editor } from "@tiptap/core";
import { Collaboration } from "@tiptap/extension-collaboration";
import { CollaborationCaret } from "@tiptap/extension-collaboration-caret";
import { StarterKit } from "@tiptap/starter-kit";
import { DocumentClient } from "quorate/documents";

const COLORS = ["#b4235c", "#1d63c4", "#0b7a52", "#8a46c9", "#a85400"];
const REFRESH_MS = 3000;

const note = new URLSearchParams(location.search).get("note") ?? "welcome";
const content = new DocumentClient({ endpoints: [location.origin], timeoutMs: 10_000 });
const $ = (selector) => document.querySelector(selector);

function element(tag, properties, ...children) {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children);
  return made;
}

async function call(method, path, body) {
  const headers = { "Content-Type": "application/json" };
  const response = await fetch(path, { method, headers, ...(body && { body: JSON.stringify(body) }) });
  if (!response.ok) throw new Error(response.status === 401 ? "wrong name or password" : response.statusText);
  return response.json();
}

/** A handler that shows its error. */
function action(run) {
  return (event) => {
    event.preventDefault();
    $("#error").textContent = "";
    run(event).catch((error) => ($("#error").textContent = `That has failed: ${error.message}`));
  };
}

/** Replaces the items of a list if they have changed, so that it keeps the focus otherwise. */
function showList(list, items, itemOf) {
  if (list.dataset.shown === JSON.stringify(items)) return;
  list.dataset.shown = JSON.stringify(items);
  list.replaceChildren(...items.map((item) => element("li", {}, itemOf(item))));
}

function openEditor({ user, access }) {
  const provider = new HocuspocusProvider({
    url: `${location.origin.replace("http", "ws")}/documents`,
    name: note,
    onAuthenticationFailed: () => location.reload(),
  });
  let isConnected = false;
  const showStatus = () => {
    const connected = provider.hasUnsyncedChanges ? "Saving…" : "Saved";
    $("#status").textContent = isConnected ? (access === "write" ? connected : "Read only") : "Offline";
  };
  provider.on("unsyncedChanges", showStatus).on("status", ({ status }) => {
    isConnected = status === "connected";
    showStatus();
  });
  const color = COLORS[user.charCodeAt(0) % COLORS.length];
  const editor = new Editor({
    element: $("#editor"),
    editable: false,
    editorProps: { attributes: { "aria-label": "Note" } },
    extensions: [
      StarterKit.configure({ undoRedo: false, trailingNode: false }),
      Collaboration.configure({ document: provider.document }),
      CollaborationCaret.configure({ provider, user: { name: user, color } }),
    ],
  });
  provider.on("synced", () => editor.setEditable(access === "write"));
}

async function showNotes() {
  const words = $("#words").value;
  const found = await call("GET", `/api/notes?${new URLSearchParams({ words })}`);
  if (words !== $("#words").value) return;
  showList($("#notes"), found, ({ note: name, title, excerpt }) => {
    const parts = excerpt.split(/[«»]/).map((part, at) => (at % 2 ? element("mark", {}, part) : part));
    const link = { href: `?${new URLSearchParams({ note: name })}`, ariaCurrent: name === note };
    return element("a", link, element("b", {}, title || "Untitled"), element("small", {}, ...parts));
  });
}

async function showHistory() {
  const versions = (await content.versions(note)) ?? [];
  showList($("#versions"), versions.toReversed(), ({ timeMs, label, authors }) => {
    const time = new Date(timeMs).toLocaleString([], { dateStyle: "medium", timeStyle: "short" });
    const details = [label && time, authors.join(", ")].filter(Boolean).join(" · ");
    const show = action(() => showVersion(timeMs, label || time));
    return element("button", { onclick: show }, element("b", {}, label || time), element("small", {}, details));
  });
}

async function showVersion(version, title) {
  const json = await content.json(note, { version });
  const viewer = new Editor({
    element: $("#version"),
    editable: false,
    extensions: [StarterKit],
    content: json.default,
  });
  const restore = action(async () => {
    $("dialog").close();
    await call("POST", "/api/restore", { note, version });
  });
  $("dialog h2").textContent = title;
  $("#restore").addEventListener("click", restore);
  const onClose = () => {
    viewer.destroy();
    $("#restore").removeEventListener("click", restore);
  };
  $("dialog").addEventListener("close", onClose, { once: true });
  $("dialog").showModal();
}

async function refresh() {
  // While the server is down, the lists stay as they are.
  await Promise.allSettled([showNotes(), showHistory()]);
  setTimeout(() => void refresh(), REFRESH_MS);
}

const on = (selector, event, run) => $(selector).addEventListener(event, action(run));
on("#login", "submit", async ({ target }) => {
  await call("POST", "/login", Object.fromEntries(new FormData(target)));
  location.reload();
});
on("#logout", "click", () => call("DELETE", "/api/login").then(() => location.reload()));
on("#words", "input", showNotes);
on("#keep", "submit", async ({ target }) => {
  await call("POST", "/api/keep", { note, label: target.elements.label.value });
  target.reset();
  await showHistory();
});

const grant = await call("GET", "/api/login").catch(() => undefined);
document.body.className = grant?.access ?? "anonymous";
if (grant) {
  $("#user").textContent = grant.user;
  $("#new").href = `?note=${Math.random().toString(36).slice(2)}`;
  openEditor(grant);
  await refresh();
}
