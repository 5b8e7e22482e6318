/**
 * Server reflection (gRPC's `doc/server-reflection.md`), in the versions v1 and v1alpha. Tools such as grpcurl use it
 * to discover the services and the types of their messages.
 */

import { bytes, int32, nested, oneof, repeated, string } from "../protobuf/fields.ts";
import { type JsonNames } from "../protobuf/json.ts";
import { message } from "../protobuf/message.ts";
import { type CallHandler, endUnread, type ServerCall } from "../server/call.ts";
import type { GrpcServer } from "../server/server.ts";
import { Status } from "../server/status.ts";
import { type DescribedMethod, describe, type Descriptors } from "./descriptors.ts";

const request = message("grpc.reflection.v1.ServerReflectionRequest", {
  host: string(1),
  question: oneof({ fileByFilename: string(3), fileContainingSymbol: string(4), listServices: string(7) }),
});
const files = message("grpc.reflection.v1.FileDescriptorResponse", { fileDescriptorProto: repeated(bytes(1)) });
const service = message("grpc.reflection.v1.ServiceResponse", { name: string(1) });
const services = message("grpc.reflection.v1.ListServiceResponse", { service: repeated(nested(1, service)) });
const fault = message("grpc.reflection.v1.ErrorResponse", { errorCode: int32(1), errorMessage: string(2) });
const response = message("grpc.reflection.v1.ServerReflectionResponse", {
  validHost: string(1),
  originalRequest: nested(2, request),
  answer: oneof({
    fileDescriptorResponse: nested(4, files),
    listServicesResponse: nested(6, services),
    errorResponse: nested(7, fault),
  }),
});

type Answer = NonNullable<ReturnType<typeof response.decode>["answer"]>;

/** Registers the service, which describes `methods`. */
export function serveReflection(server: GrpcServer, methods: readonly DescribedMethod[], names: JsonNames): void {
  // The descriptors are built when the first client asks for them.
  let descriptors: Descriptors | undefined;
  const open = (call: ServerCall): CallHandler => ({
    onMessage: (bytesOfRequest) => {
      if (endUnread(call)) return;
      const originalRequest = request.decode(bytesOfRequest);
      const { host: validHost, question } = originalRequest;
      descriptors ??= describe(methods, names);
      const answer =
        question?.type === "listServices"
          ? listOf(methods)
          : answerOf(descriptors, question?.type, question?.value ?? "");
      call.send(response.toBytes({ validHost, originalRequest, answer }));
    },
    onEnd: () => call.finish(Status.ok),
  });
  for (const version of ["v1", "v1alpha"]) {
    server.stream(`/grpc.reflection.${version}.ServerReflection/ServerReflectionInfo`, open);
  }
}

function listOf(methods: readonly DescribedMethod[]): Answer {
  const names = new Set(methods.map(({ path }) => path.slice(1, path.indexOf("/", 1))));
  const value = { service: Array.from(names, (name) => ({ name })) };
  return { type: "listServicesResponse", value };
}

/**
 * Answers a request for a descriptor file. All other files are included, since the requested file may depend on them.
 */
function answerOf({ files: all, symbols }: Descriptors, type: string | undefined, name: string): Answer {
  const file = type === "fileByFilename" ? name : symbols.get(name);
  const found = all.get(file ?? "");
  if (found === undefined) {
    const value = { errorCode: Status.notFound, errorMessage: `there is no ${name}` };
    return { type: "errorResponse", value };
  }
  const others = [...all.values()].filter((each) => each !== found);
  return { type: "fileDescriptorResponse", value: { fileDescriptorProto: [found, ...others] } };
}
