// The page: a list with search, the editor with the carets of the others, and the history of the note.

import { HocuspocusProvider, type onStatusParameters, WebSocketStatus } from "@hocuspocus/provider";
import { Editor, type JSONContent } from "@tiptap/core";
import { Collaboration } from "@tiptap/extension-collaboration";
import { CollaborationCaret } from "@tiptap/extension-collaboration-caret";
import { StarterKit } from "@tiptap/starter-kit";
import { DocumentClient } from "quorate/documents";
import type { Grant } from "quorate/node";

import { Drafts } from "./drafts.ts";
import type { SearchResult } from "./search.ts";

const COLORS = ["#b4235c", "#1d63c4", "#0b7a52", "#8a46c9", "#a85400"];
const REFRESH_MS = 3000;

const chosen = new URLSearchParams(location.search).get("note");
const note = chosen ?? "welcome";
const newNote = Math.random().toString(36).slice(2);
const content = new DocumentClient({ endpoints: [location.origin], timeoutMs: 10_000 });
const dialog = find("dialog", HTMLDialogElement);
const searchBox = find("#words", HTMLInputElement);
const $ = (selector: string) => find(selector, HTMLElement);

/** Returns an element of the page, and checks that it has the expected class. */
function find<T extends Element>(selector: string, type: new () => T): T {
  const found = document.querySelector(selector);
  if (!(found instanceof type)) throw new Error(`the page has no ${type.name} at ${selector}`);
  return found;
}

function element<Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  properties: Partial<HTMLElementTagNameMap[Tag]>,
  ...children: (Node | string)[]
) {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children);
  return made;
}

async function call<Reply>(method: string, path: string, body?: object): Promise<Reply> {
  const headers = { "Content-Type": "application/json" };
  const response = await fetch(path, { method, headers, ...(body && { body: JSON.stringify(body) }) });
  if (!response.ok) throw new Error(response.status === 401 ? "wrong name or password" : response.statusText);
  return response.json();
}

/** A handler that shows its error. */
function action(run: () => Promise<void>) {
  return (event: Event) => {
    event.preventDefault();
    $("#error").textContent = "";
    run().catch(showError);
  };
}

function showError(error: unknown) {
  $("#error").textContent = `That has failed: ${error instanceof Error ? error.message : String(error)}`;
}

/** Replaces the items of a list if they have changed, so that it keeps the focus otherwise. */
function showList<Item>(list: HTMLElement, items: Item[], itemOf: (item: Item) => Node) {
  if (list.dataset.shown === JSON.stringify(items)) return;
  list.dataset.shown = JSON.stringify(items);
  list.replaceChildren(...items.map((item) => element("li", {}, itemOf(item))));
}

/** Resolves to the user, or to undefined if nobody is logged in. While the server cannot tell, it keeps asking. */
async function whoIsLoggedIn(): Promise<Grant | undefined> {
  for (;;) {
    const response = await fetch("/api/login").catch(() => undefined);
    const isAnswered = response !== undefined && (response.ok || response.status === 401);
    $("#error").textContent = isAnswered ? "" : "The server is not available. Trying again…";
    if (isAnswered) return response.ok ? response.json() : undefined;
    await new Promise((resolve) => setTimeout(resolve, REFRESH_MS));
  }
}

/** Replaces the start page, whose note was deleted, by the note that has changed last, or else by a new one. */
async function openAnother({ access }: Grant) {
  const other = (await call<SearchResult[]>("GET", "/api/notes")).find((each) => each.note !== note);
  if (other || access === "write") location.replace(`?${new URLSearchParams({ note: other?.note ?? newNote })}`);
}

function openEditor(grant: Grant) {
  const { user, access } = grant;
  const drafts = new Drafts(user);
  const provider = new HocuspocusProvider({
    url: `${location.origin.replace("http", "ws")}/documents`,
    name: note,
    onAuthenticationFailed({ reason }) {
      // Any other refusal means that the login has ended.
      if (reason !== "document-deleted") return location.reload();
      isDeleted = true;
      // Discard our copy. It may have offline edits, which must not reach a new note of this name.
      editor.destroy();
      provider.destroy();
      $("#status").textContent = "Deleted";
      if (chosen === null) openAnother(grant).catch(showError);
    },
  });
  let [isConnected, isDeleted] = [false, false];
  const showStatus = () => {
    if (isDeleted) return;
    const connected = provider.hasUnsyncedChanges || drafts.hasOthers ? "Saving…" : "Saved";
    $("#status").textContent = isConnected ? (access === "write" ? connected : "Read only") : "Offline";
  };
  provider.on("unsyncedChanges", showStatus).on("status", ({ status }: onStatusParameters) => {
    isConnected = status === WebSocketStatus.Connected;
    showStatus();
  });
  provider.document.on("update", (update: Uint8Array, origin: unknown) => {
    try {
      if (origin !== provider && access === "write") drafts.add(note, update);
    } catch (error) {
      // The browser's storage is full. The provider still sends the edit while this page is open.
      showError(error);
    }
  });
  const sendDrafts = async () => {
    await drafts.send();
    showStatus();
    setTimeout(() => void sendDrafts(), REFRESH_MS);
  };
  void sendDrafts();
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
  const words = searchBox.value;
  const found = await call<SearchResult[]>("GET", `/api/notes?${new URLSearchParams({ words })}`);
  if (words !== searchBox.value) return;
  showList($("#notes"), found, ({ note: name, title, excerpt }) => {
    const parts = excerpt.split(/[«»]/).map((part, at) => (at % 2 ? element("mark", {}, part) : part));
    const link = { href: `?${new URLSearchParams({ note: name })}`, ariaCurrent: String(name === note) };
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

async function showVersion(version: number, title: string) {
  const json = await content.json<{ default: JSONContent }>(note, { version });
  if (json === undefined) throw new Error("this version no longer exists");
  const viewer = new Editor({
    element: $("#version"),
    editable: false,
    extensions: [StarterKit],
    content: json.default,
  });
  const restore = action(async () => {
    dialog.close();
    await call("POST", "/api/restore", { note, version });
  });
  $("dialog h2").textContent = title;
  $("#restore").addEventListener("click", restore);
  const onClose = () => {
    viewer.destroy();
    $("#restore").removeEventListener("click", restore);
  };
  dialog.addEventListener("close", onClose, { once: true });
  dialog.showModal();
}

async function refresh() {
  // While the server is down, the lists stay as they are.
  await Promise.allSettled([showNotes(), grant?.access === "write" && showHistory()]);
  setTimeout(() => void refresh(), REFRESH_MS);
}

const on = (selector: string, event: string, run: () => Promise<void>) =>
  $(selector).addEventListener(event, action(run));
on("#login", "submit", async () => {
  await call("POST", "/login", Object.fromEntries(new FormData(find("#login", HTMLFormElement))));
  location.reload();
});
on("#logout", "click", () => call("DELETE", "/api/login").then(() => location.reload()));
on("#delete", "click", async () => {
  if (confirm("Delete this note and its history?")) await call("POST", "/api/delete", { note });
});
on("#words", "input", showNotes);
on("#keep", "submit", async () => {
  const label = find("#keep input", HTMLInputElement);
  await call("POST", "/api/keep", { note, label: label.value });
  label.value = "";
  await showHistory();
});

const grant = await whoIsLoggedIn();
document.body.className = grant?.access ?? "anonymous";
if (grant) {
  $("#user").textContent = grant.user;
  find("#new", HTMLAnchorElement).href = `?note=${newNote}`;
  openEditor(grant);
  await refresh();
}
