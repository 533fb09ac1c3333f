# ackdrop's image, from source:
#
#   docker build -f docker/Dockerfile -t ackdrop .
#
# docker/image.sh packs a binary built on this machine into the same image, without a builder: files as docker/binary.sh lays them out, and
# all that the last stage here says of the image. So the last stage runs nothing, and what it copies is copied there too.

# The SBOM of `docker buildx build --sbom=true` lists the crates of Cargo.lock; the binary alone does not tell them.
ARG BUILDKIT_SBOM_SCAN_CONTEXT=true
ARG BUILDER=rust:1.95.0-slim-bookworm
FROM ${BUILDER} AS build
WORKDIR /src
COPY . .
RUN docker/binary.sh "$(rustc -vV | sed -n 's/^host: //p')" /out

FROM scratch
ARG VERSION=unknown
ARG REVISION=unknown
LABEL org.opencontainers.image.title="ackdrop" \
      org.opencontainers.image.description="Provider test doubles that commit, count every side effect, and lose the response exactly where told" \
      org.opencontainers.image.licenses="MIT" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${REVISION}"
# The binary is root's, so that its own process cannot change it; /ca is the process's own, for it keeps its CA there.
COPY --from=build /out/ackdrop /ackdrop
COPY --from=build --chown=65532:65532 /out/owned /
ENV PATH=/ \
    ACKDROP_HTTP=:8080 \
    ACKDROP_HTTPS=:8443 \
    ACKDROP_SMTP=:1025 \
    ACKDROP_SMTPS=:1465 \
    ACKDROP_CA=/ca
VOLUME /ca
EXPOSE 8080 8443 1025 1465
USER 65532:65532
HEALTHCHECK --interval=2s --timeout=2s --retries=3 CMD ["/ackdrop", "ready"]
ENTRYPOINT ["/ackdrop"]
