/**
 * Server reflection (gRPC's `doc/server-reflection.md`), in the versions v1 and v1alpha. Tools such as grpcurl use it
 * to discover the services and the types of their messages.
 */

import { create, type DescFile, type DescService, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { FileDescriptorProtoSchema } from "@bufbuild/protobuf/wkt";

import {
  ServerReflectionRequestSchema as RequestSchema,
  ServerReflectionResponseSchema as ResponseSchema,
} from "../generated/reflection_pb.ts";
import { decode } from "../protobuf/decode.ts";
import { type CallHandler, endUnread, type ServerCall } from "./call.ts";
import type { GrpcServer } from "./server.ts";
import { Status } from "./status.ts";

type Answer = NonNullable<MessageInitShape<typeof ResponseSchema>["messageResponse"]>;

/** The paths of the one method of reflection, in both versions. */
export const REFLECTION_PATHS: readonly string[] = ["v1", "v1alpha"].map(
  (version) => `/grpc.reflection.${version}.ServerReflection/ServerReflectionInfo`,
);

/** Registers the service, which describes `services`. */
export function serveReflection(server: GrpcServer, services: readonly DescService[]): void {
  const open = (call: ServerCall): CallHandler => ({
    onMessage: (bytes) => {
      if (endUnread(call)) return;
      const originalRequest = decode(RequestSchema, bytes);
      const { host: validHost, messageRequest: question } = originalRequest;
      const messageResponse =
        question.case === "listServices" ? listOf(services) : describe(services, question.value ?? "");
      call.send(toBinary(ResponseSchema, create(ResponseSchema, { validHost, originalRequest, messageResponse })));
    },
    onEnd: () => call.finish(Status.ok),
  });
  for (const path of REFLECTION_PATHS) server.stream(path, open);
}

function listOf(services: readonly DescService[]): Answer {
  return { case: "listServicesResponse", value: { service: services.map(({ typeName: name }) => ({ name })) } };
}

/** Answers with the file that has this name or declares it, followed by the files that it imports. */
function describe(services: readonly DescService[], name: string): Answer {
  const found = withImports(services.map(({ file }) => file)).find((file) => namesOf(file).includes(name));
  if (found === undefined) {
    return { case: "errorResponse", value: { errorCode: Status.notFound, errorMessage: `there is no ${name}` } };
  }
  const fileDescriptorProto = withImports([found]).map(({ proto }) => toBinary(FileDescriptorProtoSchema, proto));
  return { case: "fileDescriptorResponse", value: { fileDescriptorProto } };
}

function withImports(files: readonly DescFile[]): readonly DescFile[] {
  return [...new Set(files.flatMap((file) => [file, ...withImports(file.dependencies)]))];
}

/** The name of a file, and the full names of its messages, enums, services and methods. */
function namesOf({ proto, messages, enums, services }: DescFile): readonly string[] {
  const types = [...messages, ...messages.flatMap(({ nestedEnums }) => nestedEnums), ...enums, ...services];
  const methods = services.flatMap((service) => service.methods.map(({ name }) => `${service.typeName}.${name}`));
  return [proto.name, ...types.map(({ typeName }) => typeName), ...methods];
}
