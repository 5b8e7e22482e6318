#!/bin/sh
# Software:  @grpc/grpc-js 1.14.7, @grpc/proto-loader 0.8.1 (npm)
# Expected:  A `map<int64, string>` with the key 1 arrives as `{ "1": … }`, as in protobuf's JSON form: the option
#            `longs: String` asks for 64-bit numbers as text. A service that passes a message on passes on what it
#            received.
# Seen:      The key arrives as the eight bytes of the number in a string. When the service returns the same message,
#            all keys become 0: of two entries the client gets one.
# Hurts:     Look-ups by number fail, and proxies and read-modify-write cycles destroy maps without an error.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @grpc/grpc-js@1.14.7 @grpc/proto-loader@0.8.1

cat >names.proto <<'END'
syntax = "proto3";
message Names { map<int64, string> names = 1; }
service Directory { rpc Echo(Names) returns (Names); }
END

cat >try.cjs <<'END'
const grpc = require("@grpc/grpc-js");
const loader = require("@grpc/proto-loader");
const definition = loader.loadSync("names.proto", { longs: String, defaults: true });
const { Directory } = grpc.loadPackageDefinition(definition);

const server = new grpc.Server();
let received;
server.addService(Directory.service, {
  Echo({ request }, answer) {
    received = Object.keys(request.names);
    answer(null, request);
  },
});
server.bindAsync("127.0.0.1:0", grpc.ServerCredentials.createInsecure(), (_, port) => {
  const client = new Directory(`127.0.0.1:${port}`, grpc.credentials.createInsecure());
  const sent = { 1: "ann", 2: "bob" };
  client.Echo({ names: sent }, (error, { names }) => {
    console.log("sent:    ", JSON.stringify(sent));
    console.log("received:", JSON.stringify(received));
    console.log("returned:", JSON.stringify(names));
    process.exit(!received.includes("1") && Object.keys(names).length === 1 ? 0 : 1);
  });
});
END
timeout 30 node try.cjs
