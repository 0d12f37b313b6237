# yaml-language-server: $schema=regent.schema.json
# For `./regent up --config FILE`, with the default values.

# cluster name
# (a DNS label: lower-case letters, digits and hyphens, beginning with a letter, at most 24)
name: regent

# number of containers, each an etcd voter
# (a whole number from 3 to 9)
nodes: 3

# number of local Mesos agents
# (a whole number from 1 to 9)
agents: 3

# CPUs per container
# (a number from 0.1 to 64, at most three decimals)
cpus: 0.5

# MiB of memory per container (default: half of the RAM divided by nodes, within 512 to 2048; 1024 on servers or your own Mesos)
# (256 to 1048576 MiB, such as 4096 or 4G)
#mem: MIB

# the node image: a file for `up`, a name for `run`
# (the path of an image archive, or an image name)
#image: IMAGE

# preinstalled packages; full adds numpy, pandas and matplotlib
# (full or minimal)
notebook: full

# extra Python packages to build into the node image
# (a pip requirements file)
#requirements: FILE

# extra Debian 13 packages to build into the node image
# (package names, such as graphviz,g++)
#debian-packages: NAME[,NAME]

# a folder of this machine to use as Jupyter's root (default: one on the share)
# (a path)
#notebook-dir: DIR

# folders of the host to show in every container, read-only without :rw (repeatable)
# (paths without a comma or colon, each with an optional :rw)
#data: DIR[:rw]

# write the output of cells to the notebook, even if no page is open (default: on)
# (on or off)
#keep-outputs: KIND

# space on the share for earlier versions and deleted files, in MiB; 0 keeps none (default: 1024)
# (0 to 1048576 MiB, such as 4096 or 4G)
#versions-size: MIB

# time zone of kernels, terminals and jobs (default: UTC)
# (a named time zone, such as UTC or Europe/Berlin)
#timezone: ZONE

# address at which Jupyter is served
# (an IPv4 address or localhost, and a port, such as 127.0.0.1:8888)
listen: 127.0.0.1:8888

# path under which Jupyter is served, for a reverse proxy
# (a URL path of letters, digits and . _ ~ @ -, such as /jupyter/)
base-url: /

# where users reach a reverse proxy; printed URLs, invitations and other links start with it
# (a URL without a path, such as https://example.org; the path is base-url)
#public-origin: ORIGIN

# serve Jupyter and the inspector over TLS; without tls-cert, `up` creates a certificate and a CA
# (true or false)
tls: false

# PEM certificate chain for Jupyter and the inspector; the gateway reloads it when it changes
# (a path)
#tls-cert: FILE

# the certificate's private key, in PEM (mode 0600)
# (a path)
#tls-key: FILE

# allow plain HTTP on a non-loopback address
# (true or false)
insecure: false

# hostnames of this machine; the inspector accepts them, and `up --tls` adds them to its certificate
# (DNS names, separated by commas, such as lab.example.org)
#host-names: NAME[,NAME]

# other web origins that may call Jupyter with the user's session
# (origins, separated by commas, such as https://hub.example.org)
#allow-origin: ORIGIN[,ORIGIN]

# reverse proxies whose X-Forwarded-Proto, -Host and -For headers are trusted
# (IPv4 addresses, separated by commas)
#trusted-proxy: ADDRESS[,ADDRESS]

# users log in, instead of sharing the token
# (true or false)
#logins: true

# OpenID Connect issuer
# (an HTTPS URL)
#oidc-issuer: URL

# client id at that provider
# (any text)
#oidc-client-id: TEXT

# its client secret (mode 0600)
# (a path)
#oidc-secret-file: FILE

# who signs on as an editor
# (EMAIL, @DOMAIN or group:NAME)
#oidc-editors: RULES

# who signs on as a viewer
# (EMAIL, @DOMAIN or group:NAME)
#oidc-viewers: RULES

# the claim for group rules, if not groups
# (any text)
#oidc-groups-claim: CLAIM

# scopes to request besides openid and email
# (a list, separated by commas)
#oidc-scopes: SCOPES

# group rules also admit users without a verified email
# (true or false)
#oidc-allow-unverified: true

# a user whom the provider disables loses access within this time, if not 1d
# (a duration from 1m to 30d)
#oidc-recheck: DURATION

# what notebooks may reach (`run` defaults to direct)
# (none, direct, or a list of internet and hosts such as pypi.org, *.example.org, git.example.org:22 or 10.1.0.0/16; no paths, loopback or link-local addresses; for a port of the host, host.regent.internal:5432)
egress: [none]

# routed serves every TCP client, proxy only those that use http_proxy (a new cluster defaults to routed)
# (routed or proxy)
#egress-mode: KIND

# the site's HTTP proxy
# (http://[USER:PASSWORD@]HOST:PORT)
#egress-proxy: URL

# hosts to reach without egress-proxy
# (hosts, as in egress)
#egress-no-proxy: HOST[,HOST]

# the Calico pool of container addresses
# (a unicast IPv4 network from /8 to /26, such as 10.60.0.0/16)
#pool: CIDR

# Mesos masters (default: the embedded Mesos)
# (http://host:port, a list of them, or zk://host:port,…/path)
#mesos: URL

# principal for framework authentication
# (a name without spaces and colons)
#mesos-principal: NAME

# the principal's secret (mode 0600)
# (a path)
#mesos-secret-file: FILE

# PEM CA certificate of Mesos masters that use TLS
# (a path)
#mesos-ca: FILE

# Mesos roles to subscribe with; reserved resources are used first
# (Mesos roles, separated by commas, such as * or web/staging)
mesos-roles: ["*"]

# Mesos containerizer (default: docker; `up --mesos` detects it, and `deploy` uses mesos on a real Mesos)
# (docker (if Mesos' Docker executor supports CNI) or mesos)
#containerizer: KIND

# a Calico release, or a folder with its programs (default: the embedded ones)
# (release-vX.Y.Z.tgz, or a folder with calico and calico-felix or calico-node)
#calico-bin: PATH

# a folder that holds the share as `share`, or with `up` also `replicated` for the servers' engine (default: a folder in a local cluster's state, CephFS on servers); with `run`, an agent's attribute `storage` overrides it
# (replicated, or a path that starts with /, ./ or ../)
#storage: PATH

# the disk space that each of CephFS' three replicas takes; it can only grow (default: up to a fifth of a shared disk)
# (4096 to 1073741824 MiB, such as 4096 or 4G)
#storage-size: MIB

# etcd's heartbeat interval, in milliseconds; auto: a tenth of election-ms if that is set, else 90 to 100
# (auto, or 5 to 5000 ms, such as 500 or 2s)
heartbeat-ms: auto

# etcd's election timeout in milliseconds, at least five heartbeats; auto derives it from stall-ms (see `status --verbose`)
# (auto, or 25 to 50000 ms, such as 500 or 2s)
election-ms: auto

# size of the keys in etcd above which it refuses puts, in MiB (default: an eighth of mem, at most 256)
# (16 to 4096 MiB, such as 4096 or 4G)
#etcd-quota: MIB

# warm preloads Jupyter in every container for a fast failover; cold saves that memory (for daemons, see standbys)
# (warm or cold)
standby: warm

# where new kernels start: on the leader, or spread by free memory, followers first
# (leader or spread)
kernels: leader

# which notebooks save their variables after each cell; opt-in: those that run %load_ext regent
# (opt-in or all)
checkpoints: all

# when to force a new etcd cluster after most members have died: auto, if no user write can be lost; accept-loss, always; ask, only on `regent recover`
# (auto, ask or accept-loss)
on-quorum-loss: auto

# number of standby daemons that can take over from the active one (for Jupyter, see standby)
# (a whole number from 0 to 2)
standbys: 0

# number of embedded Mesos masters; 3 installs ZooKeeper for their election
# (1 or 3)
masters: 1

# daemon log level
# (fatal, error, warn, info, debug or trace)
log-level: info

# where to report failed jobs and outages (mode 0600)
# (the path of a YAML file with the key webhook or mail)
#notify: FILE

# address of the daemon's Prometheus metrics; the gateway uses the next port, and standby daemons those after it
# (off, or an IPv4 address or localhost, and a port, such as 127.0.0.1:9750)
#metrics: ADDRESS:PORT

# address of the inspector
# (off, or an IPv4 address or localhost, and a port (0 picks a free one), such as 127.0.0.1:7000)
inspect: 127.0.0.1:0

# allow sending events to the statecharts from the URL of `regent inspect --control`
# (true or false)
allow-control: false

# restic repository for backups
# (a folder, sftp:USER@HOST:PATH, sftp://USER@HOST:PORT//PATH or s3:HOST/BUCKET, without a password)
#backup-repository: LOCATION

# the repository's password (mode 0600)
# (a path)
#backup-password-file: FILE

# S3 or SFTP credentials, as NAME=VALUE lines (mode 0600)
# (a path)
#backup-credentials-file: FILE

# time between scheduled backups, at least a minute
# (off, or a duration, such as 30m, 6h or 1d)
backup-interval: 1d

# time of day from which backup-interval counts
# (a 24-hour time and UTC or a named time zone, such as "02:30 UTC" or "02:30 Europe/Berlin")
#backup-time: TIME

# scheduled backups to keep
# (all, or a count from 1 to 10000, or an age of at least a day, such as 30d)
backup-keep: 14

# also serve the API on TLS, to clients with a certificate
# (an IPv4 address or localhost, and a port, such as 127.0.0.1:7443)
#api-listen: ADDRESS:PORT
