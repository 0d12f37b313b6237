# `docker compose up` starts a local cluster in one container, and prints its URLs. See docs/operations/installation.md#docker-compose.
name: regent

services:
  regent:
    build:
      context: .
      args:
        - BASE_IMAGE
    hostname: regent
    # Each port has the same number on both sides, so that the printed URLs work on the host.
    ports:
      - 127.0.0.1:${JUPYTER_PORT:-8888}:${JUPYTER_PORT:-8888}
      - 127.0.0.1:${INSPECTOR_PORT:-8899}:${INSPECTOR_PORT:-8899}
    environment:
      REGENT_LISTEN: 0.0.0.0:${JUPYTER_PORT:-8888}
      REGENT_INSPECT: 0.0.0.0:${INSPECTOR_PORT:-8899}
      # This allows plain HTTP. Set up TLS before you publish a port beyond loopback.
      REGENT_INSECURE: 'true'
      ## Examples of settings. Each folder also needs its line under `volumes`.
      # REGENT_NOTEBOOK_DIR: /srv/notebooks
      # REGENT_DATA: /srv/datasets
      # REGENT_EGRESS: pypi.org,files.pythonhosted.org
      ## This keeps the files in the volume `storage`, apart from the cluster's state. Set it before the first start.
      # REGENT_STORAGE: /srv/regent
    volumes:
      # These two volumes hold your notebooks. `docker compose down -v` deletes them.
      - state:/var/lib/regent
      - storage:/srv/regent
      - cache:/var/cache/regent
      - logs:/var/log/regent
      ## Create these before you start the container.
      # - ~/notebooks:/srv/notebooks
      # - ~/datasets:/srv/datasets:ro
      # - ./regent.yaml:/etc/regent.yaml:ro
    ## Settings can also come from a file.
    # command: up --config /etc/regent.yaml

    init: true
    # This leaves time for the final etcd snapshot.
    stop_grace_period: 5m
    tmpfs:
      - /run:exec,mode=755
    cgroup: private

    # The container runs its own Docker engine, network and file system. These privileges amount to root on the Docker host.
    cap_add:
      - SYS_ADMIN # mounts, namespaces and cgroups
      - NET_ADMIN # links, routes and packet rules
      - SYS_PTRACE # access to the namespaces of other users' processes
    devices:
      - /dev/fuse
    security_opt:
      - apparmor=unconfined # Docker's profile forbids mounts
      - seccomp=unconfined # Docker's filter forbids pivot_root
      - systempaths=unconfined # /proc/sys must be writable

volumes:
  state:
  storage:
  cache:
  logs:
