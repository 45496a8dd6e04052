# SPDX-License-Identifier: Apache-2.0
#
#     docker build -t steellb .                            the image; --platform selects linux/amd64, linux/arm64 or linux/arm/v7
#     docker build --target cli --output build/cli .       the CLI; --build-arg TARGET=darwin-arm64 selects the one for macOS
#
# Every command runs on the architecture of the builder and cross-compiles, so no emulator is needed. See docs/internals/release.md.

ARG BASE=debian:12

# The Podman of Debian 12 does not define BUILDPLATFORM.
FROM --platform=${BUILDPLATFORM:-local} $BASE AS toolchain
COPY tools/deps tools/packages.txt /opt/steellb/
RUN /opt/steellb/deps build image container
ENV PATH=/usr/lib/ccache:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin

# The dev container. The checkout that is mounted into it belongs to another user.
FROM toolchain AS dev
RUN /opt/steellb/deps demo suites peers check && git config --system safe.directory '*'
# Debian's default compiler is too old, and an editor runs meson without make.
ENV CC=clang-22

FROM toolchain AS build
ARG TARGETARCH
ARG TARGET=""
COPY tools/container-stage /opt/steellb/
RUN /opt/steellb/container-stage packages
WORKDIR /src
COPY . .
# By default, these three come from .git.
ARG STEELLB_BUILD_VERSION=""
ARG STEELLB_BUILD_COMMIT=""
ARG SOURCE_DATE_EPOCH=""
ARG SOURCE_URL=""
# This step has no cache mount, because Podman 4.3 can empty the whole stage when it removes one.
RUN tools/container-stage build

FROM scratch AS cli
COPY --from=build /out/cli/ /

# What tools/container-build copies out.
FROM scratch AS files
COPY --from=build /out/ /out/

# Keep the configuration equal to the one in tools/image.
FROM scratch AS image
COPY --from=build /out/image/root/ /
ARG SOURCE_URL=""
LABEL org.opencontainers.image.licenses=Apache-2.0 org.opencontainers.image.source=$SOURCE_URL
ENTRYPOINT ["/steellb"]
