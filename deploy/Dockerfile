# The `quorate` command: docker build -f deploy/Dockerfile -t quorate .
FROM node:22-bookworm-slim AS build
WORKDIR /source
COPY . .
# Packages of the host may be for another system.
RUN rm -rf node_modules && npm run pack

FROM node:22-bookworm-slim
COPY --from=build /source/quorate-*.tgz /tmp/
RUN npm install --global --no-audit --no-fund /tmp/quorate-*.tgz \
  && rm -r /tmp/quorate-*.tgz /root/.npm \
  && install -d -o node -g node -m 700 /var/lib/quorate /etc/quorate
USER 1000
VOLUME /var/lib/quorate
ENV QUORATE_DATA_DIR=/var/lib/quorate
# Created at the first start, unless a file is mounted there.
ENV QUORATE_OPERATOR_TOKEN_FILE=/etc/quorate/operator-token
ENV QUORATE_HOST=0.0.0.0
# Status and operations, the other members, clients of etcd.
EXPOSE 7000 7001 7002
# A full member must stay reachable, so that clients can delete keys and compact.
HEALTHCHECK --interval=10s --timeout=5s --start-period=30s \
  CMD ["node", "-e", "fetch('http://127.0.0.1:7000/health?exclude=NOSPACE').then(({ ok }) => process.exit(ok ? 0 : 1))"]
ENTRYPOINT ["quorate"]
CMD ["serve"]
