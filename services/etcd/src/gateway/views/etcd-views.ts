/**
 * The endpoints through which the status page browses a store's keys and locks. As on etcd's own port, a client is
 * identified by its token or its certificate.
 */

import type { Group } from "@quorate/host";
import {
  done,
  type GroupCalls,
  notServing,
  type Refused,
  refused,
  storeViews,
  type View,
  view,
  type ViewClient,
} from "@quorate/service";
import * as v from "valibot";

import { ALARM } from "../../state/alarms.ts";
import { type Failure, FAILURES } from "../../state/errors.ts";
import type { LogPosition } from "../../state/log.ts";
import type { EtcdResult } from "../../state/results.ts";
import type { Callers } from "../auth/callers.ts";
import { logIn, type LoginParts } from "../auth/log-in.ts";
import { keyOf } from "./key-text.ts";
import { VisibleKeys } from "./visible-keys.ts";

interface ViewParts extends LoginParts {
  readonly group: Group<EtcdResult>;
  readonly calls: GroupCalls<EtcdResult>;
  readonly callers: Callers;
}

export function etcdViews(parts: ViewParts): readonly View[] {
  const { group, calls } = parts;
  const ofKeys = storeViews<VisibleKeys>(group.name, {
    whenReadable: (then) => calls.read("local", ({ type }) => then(type === "done" && group.fault === "")),
    readerOf: (client) => keysOf(parts, client),
    list: (keys, prefix, from) => keys.list(keyOf(prefix), keyOf(from)),
    details: (keys, path) => withKey(keys, path, (put) => keys.detailsAt(put)),
    value: (keys, path) => withKey(keys, path, (put) => keys.valueAt(put)),
    locks: (keys, query) => keys.locks({ ...query, filter: keyOf(query.filter) }),
    watch: ({ revision }, prefix) => ({
      take: (keys) => {
        const changes = keys.changes(keyOf(prefix), revision);
        revision = keys.revision;
        return changes;
      },
    }),
  });
  const login = v.strictObject({ user: v.string(), password: v.string() });
  return [
    ...ofKeys,
    view(group.name, "login", login, async ({ user, password }, { socket }) => {
      await group.read("linearizable");
      const call = {
        get done() {
          return socket.destroyed;
        },
      };
      const token = group.fault === "" ? await logIn(parts, call, user, password) : undefined;
      if (token === undefined) return notServing();
      return typeof token === "string" ? done({ token }) : needsLogin(token);
    }),
  ];
}

function keysOf({ store, callers }: ViewParts, client: ViewClient): VisibleKeys | Refused {
  if (store.alarms.has(ALARM.corrupt)) return refused(503, "unavailable", FAILURES.corrupt.message);
  if (!store.accounts.enabled) return new VisibleKeys(store.view(), undefined);
  const { socket, headers } = client;
  const metadata = (name: string) => (name === "authorization" ? headers.authorization : undefined);
  const caller = callers.of({ socket, metadata });
  if ("type" in caller) return needsLogin(caller);
  const access = store.accessOf(caller);
  const denial = access.known();
  return denial === undefined ? new VisibleKeys(store.view(), access) : needsLogin(denial);
}

function withKey<T>(keys: VisibleKeys, path: string, read: (put: LogPosition) => T): T | Refused {
  const key = keyOf(path);
  if (!keys.mayRead(key)) return refused(403, "permission", FAILURES.permissionDenied.message);
  const put = keys.find(key);
  return put === undefined ? refused(404, "notFound", "the key does not exist") : read(put);
}

function needsLogin({ message }: Failure): Refused {
  return refused(401, "login", message);
}
