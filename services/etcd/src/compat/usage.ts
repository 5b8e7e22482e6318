import { ServerError } from "@quorate/service/settings";

/** The error for flags of etcd that a member cannot follow. */
export function usage(reason: string): ServerError {
  return new ServerError({ code: "usage", reason });
}
