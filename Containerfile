# Wolfden and the compilers for resource types, for Docker and podman on amd64 and arm64 (docs/getting-started/containers.md).
#
#     docker build --file Containerfile --tag wolfden .
#     docker run --rm --publish 127.0.0.1:7820:7820 wolfden

# Any image of Debian 13 or later.
ARG BASE_IMAGE=debian:13-slim
# Debian's own Node.js is too old for the dashboard's build.
ARG NODE_IMAGE=node:26-slim

FROM ${NODE_IMAGE} AS node

FROM ${BASE_IMAGE} AS compilers
ARG DEBIAN_FRONTEND=noninteractive
# Windows resource DLLs are x86-64 code, so only the amd64 image gets Wine.
RUN packages="ca-certificates curl g++ gcc libc6-dev make passwd pkgconf rustup tini" \
    && if [ "$(dpkg --print-architecture)" = amd64 ]; then packages="$packages g++-mingw-w64-x86-64 wine wine64"; fi \
    && apt-get update -qq \
    && apt-get install -qq --no-install-recommends $packages \
    && rm -rf /var/lib/apt/lists/*
ENV LANG=C.UTF-8 HOME=/home/wolfden RUSTUP_HOME=/opt/rustup
# The home folder is empty and writable by all, so that `--user` can name the owner of a mounted folder.
RUN useradd --uid 1000 --home-dir "$HOME" --no-create-home --shell /bin/bash wolfden \
    && install -d -m 1777 "$HOME" /work
ARG RUST_VERSION=1.100
# Any user may add a target, as in the official Rust images.
RUN export CARGO_HOME=/tmp/cargo \
    && rustup toolchain install "$RUST_VERSION" --profile minimal --no-self-update \
    && if command -v wine; then rustup target add x86_64-pc-windows-gnu; fi \
    && chmod -R a+w "$RUSTUP_HOME" \
    && rm -rf "$CARGO_HOME"

# For working on Wolfden itself. This stage is the devcontainer.
FROM compilers AS development
ARG DEBIAN_FRONTEND=noninteractive
RUN apt-get update -qq \
    && apt-get install -qq --no-install-recommends git iproute2 libatomic1 procps \
    && rm -rf /var/lib/apt/lists/*
COPY --from=node /usr/local/bin /usr/local/bin
COPY --from=node /usr/local/lib/node_modules /usr/local/lib/node_modules
# Like the other tools, Node.js is to trust the certificate authorities of the base image.
ENV NODE_USE_SYSTEM_CA=1
USER wolfden

FROM development AS build
USER root
WORKDIR /src
COPY . .
RUN --mount=type=cache,target=/home/wolfden/.cargo --mount=type=cache,target=/src/target \
    cargo xtask dist --only tar --uncompressed --out /tmp/dist \
    && mkdir /opt/wolfden \
    && tar --extract --file /tmp/dist/wolfden-*.tar --strip-components 1 --directory /opt/wolfden

FROM compilers
COPY --from=build /opt/wolfden /usr/local
USER 1000:1000
WORKDIR /work
EXPOSE 7820
# Most programs would ignore Ctrl-C as process 1.
ENTRYPOINT ["tini", "-s", "--"]
CMD ["cluster", "demo", "--listen", "0.0.0.0"]
