// A Socket.IO adapter that connects the instances of a server through a mesh, in place of Redis.
//
//     const io = new Server(httpServer, { adapter: createAdapter(mesh) });
//
// Socket.IO's ClusterAdapter implements rooms, acknowledgements, fetchSockets and serverSideEmit. It only needs a way to
// send messages to the other instances, and their number.

import { deserialize, serialize } from "node:v8";

import { ClusterAdapter } from "socket.io-adapter";

export function createAdapter(mesh) {
  // Socket.IO calls this with `new` for each namespace, so it cannot be an arrow function.
  return function (namespace) {
    return new MeshAdapter(namespace, mesh);
  };
}

class MeshAdapter extends ClusterAdapter {
  #mesh;
  #topic;
  #subscriptions;

  constructor(namespace, mesh) {
    super(namespace);
    this.#mesh = mesh;
    this.#topic = `socket.io${namespace.name}`;
    this.#subscriptions = [
      mesh.subscribe(this.#topic, (bytes) => this.onMessage(deserialize(bytes))),
      mesh.subscribe(`socket.io#${this.uid}`, (bytes) => this.onResponse(deserialize(bytes))),
    ];
  }

  // Messages are serialized by V8 instead of as JSON, because events may contain buffers.
  async doPublish(message) {
    this.#send(this.#topic, message);
  }

  async doPublishResponse(requesterUid, response) {
    this.#send(`socket.io#${requesterUid}`, response);
  }

  // Socket.IO waits for this many answers to a request, so every member of the mesh must run the Socket.IO server.
  async serverCount() {
    return this.#mesh.members.length;
  }

  close() {
    for (const unsubscribe of this.#subscriptions) unsubscribe();
  }

  #send(topic, message) {
    try {
      this.#mesh.publish(topic, serialize(message));
    } catch (error) {
      // Socket.IO would swallow the error, and an event that is too large would silently stay on this instance.
      process.emitWarning(error);
    }
  }
}
