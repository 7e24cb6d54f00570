# Build from the root of the repository: docker build --file deploy/Dockerfile --tag quorate:0.1.0 .
FROM node:26-slim AS package
WORKDIR /source
COPY . .
RUN npm ci --ignore-scripts --no-audit --no-fund && npm pack --pack-destination /tmp

FROM node:26-slim
COPY --from=package /tmp/quorate-*.tgz /tmp/
RUN npm install --global --no-audit --no-fund /tmp/quorate-*.tgz \
  && rm -rf /tmp/quorate-*.tgz /root/.npm \
  && install -d -o 1000 -g 1000 /var/lib/quorate
# The base image's `node` user. Kubernetes needs a numeric ID to verify runAsNonRoot.
USER 1000:1000
ENV QUORATE_HOST=0.0.0.0
ENV QUORATE_DATA_DIR=/var/lib/quorate/data
ENV QUORATE_LOG_FORMAT=json
EXPOSE 7410 7411 7412
# The exec form makes the node receive SIGTERM, so that it transfers leadership before it exits.
ENTRYPOINT ["quorate"]
CMD ["serve"]
