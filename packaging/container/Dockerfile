# The image of members and executors. The build context is the output of tools/package:
#
#   docker build -t tutti -f packaging/container/Dockerfile build/packages
ARG BASE=docker.io/library/debian:12-slim
FROM ${BASE}
LABEL org.opencontainers.image.version="0.7.0-dev"

# The user is created first, so that its ID is the same in every build. The driver of SQL Server needs the two libraries.
RUN --mount=type=bind,target=/packages \
    groupadd --gid 10001 tutti \
    && useradd --uid 10001 --gid tutti --home-dir /var/lib/tutti --no-create-home tutti \
    && apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends \
        /packages/tutti-server_*.deb /packages/tutti-client_*.deb ca-certificates git python3 python3-venv tini \
        libgssapi-krb5-2 libltdl7 \
    && rm -rf /var/lib/apt/lists/* \
    && install -d -m 0700 -o tutti -g tutti /var/lib/tutti /run/tutti

USER 10001:10001
# A subdirectory, because the root of a volume often belongs to another user.
ENV TUTTI_DATA=/var/lib/tutti/data
# The CLI in the container uses the admin socket.
ENV TUTTI_SERVER=unix:/var/lib/tutti/data/admin.sock
VOLUME /var/lib/tutti
# The API, connections between members, and connections from executors.
EXPOSE 8080 7070 7072
ENTRYPOINT ["tini", "--", "tuttid"]
CMD ["--http", "0.0.0.0:8080", "--login", "required"]
