# Builds an image with the `quorate` command: docker build -f deploy/Dockerfile -t quorate .
FROM node:22-bookworm-slim AS build
WORKDIR /source
COPY . .
# Discard any packages copied from the host, because they may have been built for another system.
RUN rm -rf node_modules && npm run pack

FROM node:22-bookworm-slim
COPY --from=build /source/quorate-*.tgz /tmp/
RUN npm install --global --no-audit --no-fund /tmp/quorate-*.tgz \
  && rm -r /tmp/quorate-*.tgz /root/.npm \
  && install -d -o node -g node -m 700 /var/lib/quorate /etc/quorate
USER 1000
VOLUME /var/lib/quorate
ENV QUORATE_DATA_DIR=/var/lib/quorate
# The node creates the operator token at its first start, unless a file is mounted at this path.
ENV QUORATE_OPERATOR_TOKEN_FILE=/etc/quorate/operator-token
ENV QUORATE_HOST=0.0.0.0
# Port 7500 serves status and operations, 7501 the other members, and 7502 etcd clients.
EXPOSE 7500 7501 7502
# The check ignores the out-of-space alarm. A full member must stay reachable, so that clients can delete keys and compact.
HEALTHCHECK --interval=10s --timeout=5s --start-period=30s \
  CMD ["node", "-e", "fetch('http://127.0.0.1:7500/health?exclude=NOSPACE').then(({ ok }) => process.exit(ok ? 0 : 1))"]
ENTRYPOINT ["quorate"]
CMD ["serve"]
