# Builds an image with the `quorate` command: docker build -f deploy/Dockerfile -t quorate .
FROM node:26-bookworm-slim AS build
WORKDIR /source
COPY . .
# Discard any packages copied from the host, because they may have been built for another system.
RUN rm -rf node_modules && npm run pack

FROM node:26-bookworm-slim
COPY --from=build /source/quorate-*.tgz /tmp/
# The package's optional peer dependencies are Ethereum's libraries and the database drivers for transactions. With them,
# the image can run every service. They come with prebuilt binaries, so no install script has to run.
# Socket.IO is left out, because only applications use its adapter.
RUN peers=$(tar -xOf /tmp/quorate-*.tgz package/package.json \
    | node -p 'Object.entries(JSON.parse(fs.readFileSync(0)).peerVersions).filter(([name]) => name !== "socket.io").map((peer) => peer.join("@^")).join(" ")') \
  && npm install --global --ignore-scripts --no-audit --no-fund --cache /tmp/npm /tmp/quorate-*.tgz $peers \
  && rm -r /tmp/quorate-*.tgz /tmp/npm
RUN install -d -o node -g node -m 700 /var/lib/quorate /etc/quorate
COPY deploy/single-node.json /usr/local/etc/single-node.json
USER 1000
VOLUME /var/lib/quorate
ENV QUORATE_DATA_DIR=/var/lib/quorate
# The node creates the operator token at its first start, unless a file is mounted at this path.
ENV QUORATE_OPERATOR_TOKEN_FILE=/etc/quorate/operator-token
ENV QUORATE_HOST=0.0.0.0
# docs/operating/containers.md says which port belongs to which service.
EXPOSE 7500 7501 7502 7503 7504 7507 7508 7509/udp
# The check ignores the out-of-space alarm. A full member must stay reachable, so that clients can delete keys and compact.
# It also ignores a chain that lags or stands still, because some platforms restart unhealthy containers, which would not help.
# Excluding ethereum also hides a failure of that service, so a second request asks this node alone about all of them.
HEALTHCHECK --interval=10s --timeout=5s --start-period=30s \
  CMD ["node", "-e", "Promise.all(['exclude=ethereum', 'serializable=true'].map((query) => fetch('http://127.0.0.1:7500/health?exclude=NOSPACE&' + query))).then((all) => process.exit(all.every(({ ok }) => ok) ? 0 : 1))"]
ENTRYPOINT ["quorate"]
# Without arguments, the image runs a single node with every service but Ethereum, for which you must choose a chain.
# Variables override the settings in this file.
CMD ["serve", "--config", "/usr/local/etc/single-node.json"]
