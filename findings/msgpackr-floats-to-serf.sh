#!/bin/sh
# Software:  msgpackr 2.1.4, @msgpack/msgpack 3.1.3 (npm), serf 0.9.4 (Debian 12)
# Expected:  MessagePack libraries write whole numbers as integers: the specification has int 64 and uint 64, and
#            msgpackr's README describes formats of floats only for numbers with a fraction. So each of them can talk
#            to an agent's RPC port, whose query takes its timeout in nanoseconds.
# Seen:      msgpackr writes whole numbers from 2^32 on as floats (msgpack-lite and, in CBOR, cbor-x do the same). A
#            query with a timeout of 4 s works; with 5 s serf closes the connection without an answer.
# Hurts:     Timestamps in milliseconds, sizes above 4 GiB and long timeouts fail at typed peers (Go, Rust, Java),
#            while every test with small numbers passes.
set -eu
dir=$(mktemp -d)
trap 'kill $agent 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
agent=
cd "$dir"
npm install --silent --no-audit --no-fund msgpackr@2.1.4 @msgpack/msgpack@3.1.3
apt-get download -qq -o APT::Sandbox::User=root 'serf=0.9.4*'
dpkg -x serf*.deb .
free_port() { python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])'; }
rpc=$(free_port)
usr/bin/serf agent -node=n1 -bind="127.0.0.1:$(free_port)" -rpc-addr="127.0.0.1:$rpc" >agent.log &
agent=$!
sleep 2

cat >try.mjs <<'END'
import net from "node:net";
import { decodeMulti, encode } from "@msgpack/msgpack";
import { pack } from "msgpackr";

/** Sends a query with a timeout; returns the agent's answer to it. */
const query = (write, seconds) =>
  new Promise((resolve) => {
    const received = [];
    const socket = net.connect(Number(process.argv[2]), "127.0.0.1");
    const finish = () => {
      clearTimeout(timer);
      socket.destroy();
      const answers = [...decodeMulti(Buffer.concat(received))];
      resolve(answers.some(({ Seq }) => Seq === 1) ? "accepted" : "connection closed");
    };
    const timer = setTimeout(finish, 1500);
    socket.on("data", (data) => received.push(data)).on("close", finish);
    for (const message of [
      { Command: "handshake", Seq: 0 },
      { Version: 1 },
      { Command: "query", Seq: 1 },
      { Name: "ping", Timeout: seconds * 1e9 },
    ]) {
      socket.write(write(message));
    }
  });

const rows = [];
for (const seconds of [4, 5]) {
  const [other, msgpackr] = [await query(encode, seconds), await query(pack, seconds)];
  rows.push({ "timeout (s)": seconds, "@msgpack/msgpack": other, msgpackr });
}
console.table(rows);
console.log("5e9 is written as", Buffer.from(encode(5e9)).toString("hex"), "and", pack(5e9).toString("hex"));
const seen = rows.flatMap((row) => [row["@msgpack/msgpack"], row.msgpackr]).join();
process.exit(seen === "accepted,accepted,accepted,connection closed" ? 0 : 1);
END
node try.mjs "$rpc"
grep 'decode failed' agent.log
