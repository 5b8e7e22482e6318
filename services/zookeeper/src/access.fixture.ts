/** Who may access a znode with an ACL, the four-letter words and the HTTP commands. */

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import net from "node:net";
import { text } from "node:stream/consumers";
import type { TestContext } from "node:test";

import { HttpPort } from "@quorate/http";
import { formatAddress, parseAddress } from "@quorate/net";
import {
  type AccessTable,
  byStatus,
  headersOf,
  pathsAt,
  post,
  type Role,
  type RouteSet,
  type Rules,
  SECRET,
} from "@quorate/testkit/access";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import { ClientConnection } from "./client/connection.ts";
import {
  check,
  create,
  EPHEMERAL,
  multi,
  type Operation,
  operation,
  read,
  remove,
  setData,
  watchTree,
  writeAcl,
} from "./client/requests.ts";
import { readZooConfig } from "./compat/zoo-config.ts";
import { CLOSE, Read, RECONFIG } from "./gateway/opcodes.ts";
import { WORDS } from "./gateway/words.ts";
import { Code } from "./state/errors.ts";
import { Op } from "./state/requests.ts";

const REQUEST_RULES: Rules = {
  // Anyone may set a watch, because the ACL is checked when its event fires.
  anonymous:
    "sync ping auth sasl whoAmI close getEphemerals addWatch setWatches setWatches2 checkWatches removeWatches",
  user: `exists getData getAcl getChildren getChildren2 getAllChildrenNumber multiRead
    create create2 createContainer createTtl delete setData setAcl check multi`,
  none: "reconfig",
};
const WORD_RULES: Rules = {
  anonymous: "conf envi isro mntr ruok srvr stat",
  none: "cons crst dirs dump gtmk hash srst stmk wchc wchp wchs",
};
const paths = (names: string): string => names.replaceAll(/\S+/g, "/commands/$&");
const HTTP_RULES: Rules = {
  anonymous: `/commands ${paths(`* configuration conf config connections cons dirs environment env envi get_trace_mask gtmk
    hash initial_configuration icfg is_read_only isro last_snapshot lsnp leader lead monitor mntr observers obsr ruok
    server_stats srvr stats stat system_properties sysp voting_view watch_summary wchs zabstate`)}`,
  admin: paths("snapshot snap restore rest"),
  operator: paths(`dump watches wchc watches_by_path wchp set_trace_mask stmk stat_reset srst connection_stat_reset crst
    observer_connection_stat_reset orst`),
};

const OPCODES: Readonly<Record<string, number>> = { ...Op, ...Read, close: CLOSE, reconfig: RECONFIG };
const LOGINS = { anonymous: undefined, user: "ann:a", admin: "super:s", operator: "super:s" };
const ADMIN = `digest ${LOGINS.admin}`;
const AUTHORIZATIONS = { user: `digest ${LOGINS.user}`, admin: ADMIN, operator: ADMIN };
const ACL = [{ permissions: 31, scheme: "digest", id: digestOf(LOGINS.user) }];
const PATH = `/${SECRET}`;
const CHILD = `${PATH}/child`;

export const access: AccessTable = (t, file) => ({
  flags: { zookeeperSuperFile: file(digestOf(LOGINS.admin)) },
  open: async ({ http = "", zookeeper = "" }) => {
    await protect(t, zookeeper);
    return [
      { port: "http", rules: HTTP_RULES, admits: byStatus(http, AUTHORIZATIONS) },
      viewsAt(http),
      requestsAt(zookeeper),
      {
        port: "zookeeper words",
        routes: Object.keys(WORDS),
        rules: WORD_RULES,
        admits: async (word) => {
          const socket = net.connect(parseAddress(zookeeper)!);
          socket.write(word === "stmk" ? word.padEnd(12, "\0") : word);
          const answer = await text(socket);
          assert.ok(answer !== "" && !answer.includes(SECRET), answer);
          return !answer.includes("not in the whitelist");
        },
      },
    ];
  },
});

export const zooCfg: AccessTable = (t, file) => {
  const config = `dataDir=${temporaryDirectory(t)}
clientPortAddress=127.0.0.1
clientPort=0
admin.serverAddress=127.0.0.1
admin.serverPort=0
metricsProvider.className=PrometheusMetricsProvider
metricsProvider.httpHost=127.0.0.1
metricsProvider.httpPort=0
DigestAuthenticationProvider.superDigest=${digestOf(LOGINS.admin)}`;
  // Spy on `listen`, because the node does not report which ports these HTTP servers get.
  const { mock } = t.mock.method(HttpPort.prototype, "listen");
  return {
    settings: { fromFile: { zooConfig: readZooConfig(file(config)), lines: new Map() } },
    open: async ({ http = "", zookeeper = "" }) => {
      await protect(t, zookeeper);
      const bound = await Promise.all(mock.calls.map(({ result }) => result!));
      const [admin = "", metrics = "", ...others] = bound.map(formatAddress).filter((address) => address !== http);
      assert.deepEqual(others, []);
      const { operator = "", ...rules } = HTTP_RULES;
      return [
        viewsAt(http),
        requestsAt(zookeeper),
        { port: "AdminServer", routes: await pathsAt(admin), rules, admits: byStatus(admin, AUTHORIZATIONS) },
        // As in ZooKeeper, this port has no operators, and shows protected paths to every client.
        {
          port: "AdminServer",
          rules: { anonymous: operator },
          admits: async (path) => (await fetch(`http://${admin}${path}`)).ok,
        },
        {
          port: "metrics",
          routes: await pathsAt(metrics),
          rules: { anonymous: "/metrics" },
          admits: byStatus(metrics),
        },
      ];
    },
  };
};

async function protect(t: TestContext, zookeeper: string): Promise<void> {
  const owner = await until(() => connect(zookeeper, "user"));
  atEnd(t, () => owner.close());
  const renewing = setInterval(() => void owner.request(read("exists", "/")).catch(() => {}), 5000);
  atEnd(t, () => clearInterval(renewing));
  await owner.request(create(PATH, { acl: ACL }));
  // Create an ephemeral node and a watch, so that commands which list them would reveal the protected path.
  await owner.request(create(`${PATH}/lock-0000000001`, { acl: ACL, flags: EPHEMERAL }));
  await owner.request(watchTree(PATH));
}

/** The views of the status page. */
function viewsAt(http: string): RouteSet {
  const views = (names: string): string => names.replaceAll(/\w+/g, "/views/zookeeper/$&");
  return {
    port: "http",
    rules: { anonymous: views("watch"), user: views("list details value locks") },
    admits: async (path, role) => {
      const headers = headersOf(role, role === "anonymous" ? undefined : AUTHORIZATIONS[role]);
      if (path.endsWith("locks")) return (await (await post(http + path, {}, headers)).text()).includes(SECRET);
      const response = await post(http + path, { path: PATH }, headers);
      await response.body!.cancel();
      assert.ok(response.ok || response.status === 403, `status ${response.status}`);
      return response.ok;
    },
  };
}

function requestsAt(address: string): RouteSet {
  return {
    port: "zookeeper",
    routes: Object.keys(OPCODES),
    rules: REQUEST_RULES,
    admits: (name, role) => admits(address, name, role),
  };
}

function digestOf(login: string): string {
  return `${login.split(":")[0]}:${createHash("sha1").update(login).digest("base64")}`;
}

async function connect(address: string, role: Role): Promise<ClientConnection> {
  const times = { sessionMs: 40_000, timeoutMs: 40_000, lastZxid: 0 };
  const options = { ...times, login: LOGINS[role], onEvent: () => {}, onClose: () => {} };
  return (await ClientConnection.open(address, options)).connection;
}

async function admits(address: string, name: string, role: Role): Promise<boolean> {
  const connection = await connect(address, role);
  // A check is valid only within a multi.
  const op = name === "check" ? Op.multi : OPCODES[name]!;
  const replies = [connection.request({ ...requestOf(name), op })];
  // The client ignores replies to `ping` and `auth`, because they have special xids. To find out whether they were
  // refused, send a further request, which then fails.
  if (op === Read.ping || op === Read.auth) replies.push(connection.request(read("exists", "/")));
  const { code, body } = await Promise.race(replies).finally(() => connection.close());
  if (op !== Op.multi && op !== Read.multiRead) return code !== Code.noAuth && code !== Code.reconfigDisabled;
  // Read the header of the first result: its type, the "done" flag and its error code.
  body.int();
  body.boolean();
  return body.int() !== Code.noAuth;
}

/** Builds a request body for the named operation. The caller sets the opcode. */
function requestOf(name: string): Operation {
  const getData = read("getData", PATH);
  const empty = { op: 0, record: new Uint8Array(28) };
  const requests: Readonly<Record<string, Operation>> = {
    create: create(CHILD),
    create2: create(CHILD),
    createContainer: create(CHILD, { flags: 4 }),
    createTtl: create(CHILD, { flags: 5, ttlMs: 60_000 }),
    delete: remove(CHILD),
    setData: setData(PATH, SECRET),
    setAcl: operation(0, (out) => {
      out.text(PATH);
      writeAcl(out, ACL);
      out.int(-1);
    }),
    check: multi(check(PATH)),
    multi: multi(setData(PATH, SECRET)),
    multiRead: multi(getData),
    auth: operation(0, (out) => {
      out.int(0);
      out.text("digest");
      out.text("bob:b");
    }),
    sasl: empty,
    setWatches: empty,
    setWatches2: empty,
    reconfig: empty,
  };
  // Any other request consists of a path, followed by a number, a flag or nothing. So this body fits them all.
  return requests[name] ?? watchTree(PATH);
}
