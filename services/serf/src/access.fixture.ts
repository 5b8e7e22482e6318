/** Who may run each command at the RPC port of a node's agent. The port's password is the operator token. */

import { parseAddress } from "@quorate/net";
import { type AccessTable, OPERATOR_TOKEN } from "@quorate/testkit/access";

import { RpcClient } from "./rpc/client.fixture.ts";
import { COMMANDS } from "./rpc/commands.ts";
import { hasBody } from "./rpc/messages.ts";

export const access: AccessTable = () => ({
  open: async (addresses) => [
    {
      port: "serf-rpc",
      routes: COMMANDS.keys(),
      rules: {
        anonymous: "handshake auth members members-filtered stats get-coordinate event query respond stream stop",
        // `leave` is last, since it stops the agent.
        operator: "join force-leave tags monitor install-key use-key remove-key list-keys leave",
      },
      admits: async (command, role) => {
        const client = await RpcClient.connected(parseAddress(addresses["serf-rpc"]!)!.port);
        const keys = { user: "", admin: "another password", operator: OPERATOR_TOKEN };
        if (role !== "anonymous") await client.request("auth", { AuthKey: keys[role] });
        const reply = await client.request(command, hasBody(command) ? {} : undefined);
        client.close();
        return !(reply as { Error: string }).Error.startsWith("Authentication required");
      },
    },
  ],
});
