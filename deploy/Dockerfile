# syntax=docker/dockerfile:1
# One image for nodes, gateways, the command line and jepsen. Build it from the root of the repository:
#   docker build --file deploy/Dockerfile --tag paycore .
FROM rust:1.100-slim-bookworm AS build
# mimalloc is compiled from C.
RUN apt-get update && apt-get install --yes --no-install-recommends gcc libc6-dev && rm -rf /var/lib/apt/lists/*
WORKDIR /source
COPY . .
RUN --mount=type=cache,target=/usr/local/cargo/registry --mount=type=cache,target=/source/target \
    cargo build --profile dist --locked --package paycore --package jepsen-tests && cp target/dist/paycore target/dist/jepsen /usr/local/bin/

FROM debian:bookworm-slim
# Root certificates for webhook receivers and banks.
RUN apt-get update && apt-get install --yes --no-install-recommends ca-certificates && rm -rf /var/lib/apt/lists/*
COPY --from=build /usr/local/bin/jepsen /usr/local/bin/jepsen
COPY --from=build /usr/local/bin/paycore /usr/local/bin/paycore
# The only directories that are written. A new Docker volume inherits their owner.
RUN groupadd --gid 10001 paycore && useradd --uid 10001 --gid 10001 --no-create-home --shell /usr/sbin/nologin paycore \
    && install --directory --owner=10001 --group=10001 --mode=0700 /var/lib/paycore /backup
USER 10001:10001
ENV HOME=/var/lib/paycore PAYCORE__LOG__FORMAT=json
VOLUME ["/var/lib/paycore"]
# gRPC, HTTP and the admin port, as in the topologies under deploy/.
EXPOSE 7100 7200 7400
# SIGTERM hands over and flushes; grant it 40 seconds.
STOPSIGNAL SIGTERM
ENTRYPOINT ["/usr/local/bin/paycore"]
CMD ["--help"]
