# A local cluster in one container. compose.yaml has the options that it needs; see docs/operations/installation.md#docker-compose.
ARG BASE_IMAGE=debian:13-slim

FROM ${BASE_IMAGE} AS source
COPY . /opt/regent
WORKDIR /opt/regent
# A checkout may have Windows line endings, or any umask. The marker omits the development tools, as in an npm installation.
RUN grep -rlIZP '\r$' . | xargs -0r sed -i 's/\r$//' \
  && touch src/.installed \
  && chmod -R u=rwX,go=rX . \
  && mv container /opt/container

FROM ${BASE_IMAGE}
# A build cannot create the mount namespaces in which Regent builds the node image, so the first start builds it.
RUN apt-get update \
  && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends \
    bindfs ca-certificates conntrack containerd docker-cli docker.io e2fsprogs \
    iproute2 ipset iptables kmod mmdebstrap mount nftables openssh-client openssl procps python3 python3-venv \
    restic runc runit util-linux \
  && apt-get clean \
  && rm -rf /var/lib/apt/lists/*

COPY --from=source /opt/regent /opt/regent
# The launcher installs Node and the modules for any command. The second step builds the inspector's page.
RUN ln -s /opt/regent/regent /usr/local/bin/regent \
  && export REGENT_CACHE=/var/tmp/regent \
  && regent --version \
  && /opt/regent/node_modules/.bin/node --eval \
    "import { installNeeds } from '/opt/regent/src/host/needs/install.ts'; await installNeeds({ page: true }, console.error)" \
  && rm -rf /var/tmp/regent /root/.cache

# A new volume takes this mode, which the setting `storage` requires.
RUN install -d -m 700 /srv/regent

COPY --from=source /opt/container /opt/container
# The variable overrides a name in a configuration file, so that all commands and the health check find the same cluster.
ENV LANG=C.UTF-8 REGENT_CACHE=/var/cache/regent REGENT_NAME=regent
WORKDIR /root
HEALTHCHECK --interval=30s --timeout=30s --start-period=30m CMD test -e /run/regent-started && regent status --check || exit 1
ENTRYPOINT ["/opt/container/entrypoint.sh"]
CMD ["up"]
