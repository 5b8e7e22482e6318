import { ServerError } from "@quorate/service/settings";

/** Creates the error for etcd flags that are invalid or that Quorate does not support. */
export function usage(reason: string): ServerError {
  return new ServerError({ code: "usage", reason });
}
