# docker build --tag chronik:2.7.0 .
#
# deploy/image/build.sh builds the same image without a container engine. Keep the second stage equal to
# deploy/image/config.json; tests/containers/test_image.py compares the two images.
ARG BUILDER=docker.io/library/rust:1.100.1-bookworm

FROM $BUILDER AS build
WORKDIR /src
COPY . .
# The build context has no git history: --build-arg CHRONIK_BUILD_COMMIT=$(git rev-parse HEAD)
ARG CHRONIK_BUILD_COMMIT=unknown
RUN cargo build --release --locked --bin chronik-server --bin chronikctl
RUN deploy/image/rootfs.sh target/release /rootfs && chown 10001:10001 /rootfs/var/lib/chronik

FROM scratch
COPY --from=build /rootfs /
USER 10001:10001
ENV PATH=/usr/bin \
    CHRONIK_DEFAULT_DATA_DIR=/var/lib/chronik \
    CHRONIK_BIND_HOST=* \
    CHRONIK_ADMIN_API_PORT=10000 \
    CHRONIK_PROBE_PORT=9644
WORKDIR /var/lib/chronik
VOLUME /var/lib/chronik
# Kafka, probes, admin API
EXPOSE 9092 9644 10000
HEALTHCHECK --interval=5s --timeout=5s --start-period=5m CMD ["chronik-server", "probe"]
LABEL org.opencontainers.image.title="Chronik" \
    org.opencontainers.image.description="A Kafka-compatible streaming broker, clustered by Raft"
ENTRYPOINT ["chronik-server"]
CMD ["start"]
