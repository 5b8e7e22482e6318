// Shared notes: the application's own HTTP server, with Quorate's documents mounted into it. See README.md.

import { readFileSync } from "node:fs";
import { createServer } from "node:http";

import express, { type Response } from "express";
import pg from "pg";
import { Documents, type Grant } from "quorate/node";

import { index, search } from "./search.ts";
import { addUser, logIn, logOut, userOf } from "./users.ts";

const { DATABASE_URL, HOST = "127.0.0.1", PORT = "3000", NAME, CLUSTER, CLUSTER_SECRET } = process.env;

const db = new pg.Pool({ connectionString: DATABASE_URL }).on("error", console.error);
await db.query(readFileSync("schema.sql", "utf8"));
await addUser(db, "ann", "ann", "write");
await addUser(db, "bob", "bob", "write");
await addUser(db, "guest", "guest", "read");

const heading = { type: "heading", attrs: { level: 1 }, content: [{ type: "text", text: "Untitled" }] };
const template = { default: { type: "doc", content: [heading, { type: "paragraph" }] } };

// The notes are in PostgreSQL, so instances can come and go. With CLUSTER, they are on the instances' disks instead.
const members = CLUSTER && Object.fromEntries(CLUSTER.split(",").map((member) => member.split("=")));
const place = members ? { name: NAME, members, dataDir: `data/${NAME}`, secret: CLUSTER_SECRET } : { database: db };

const documents = await Documents.start({
  ...place,
  authenticate: ({ headers }) => userOf(db, headers.cookie),
  load: () => template,
  change: (change) => index(db, change),
});

const app = express().use(express.static("public"), express.json());
app.use("/documents", documents.handler());

app.post("/login", async ({ body }, response) => {
  const id = await logIn(db, String(body?.name), String(body?.password));
  if (id) response.cookie("login", id, { httpOnly: true, sameSite: "strict" });
  response.status(id ? 200 : 401).json({});
});

/** The routes below `/api` find the logged-in user in `response.locals`. */
type ApiResponse = Response<unknown, { grant: Grant }>;

app.use("/api", async ({ headers, method }, response: ApiResponse, next) => {
  const grant = await userOf(db, headers.cookie);
  if (!grant) return response.sendStatus(401);
  if (method === "POST" && grant.access !== "write") return response.sendStatus(403);
  response.locals.grant = grant;
  next();
});
app.get("/api/login", (_request, response: ApiResponse) => response.json(response.locals.grant));
app.delete("/api/login", async (_request, response: ApiResponse) => {
  await logOut(db, response.locals.grant.user);
  // Editors that are still open lose their access, on all nodes.
  await documents.revoke({ user: response.locals.grant.user });
  response.json({});
});
app.get("/api/notes", async ({ query }, response) => {
  response.json(await search(db, typeof query.words === "string" ? query.words : ""));
});
app.post("/api/keep", async ({ body }, response) => {
  await documents.keep(body.note, body.label);
  response.json({});
});
app.post("/api/restore", async ({ body }, response) => {
  await documents.restore(body.note, body.version);
  response.json({});
});
app.post("/api/delete", async ({ body }, response) => {
  await documents.delete(body.note);
  response.json({});
});

const server = createServer(app);
documents.mount(server);
server.listen(Number(PORT), HOST, () => console.log(`open http://${HOST}:${PORT}`));
for (const signal of ["SIGINT", "SIGTERM"]) {
  process.on(signal, () => void documents.close().then(() => process.exit()));
}
