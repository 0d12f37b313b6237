# yaml-language-server: $schema=regent.schema.json
# For `./regent up --config FILE`, with the default values.

# the name of the cluster, and of everything made for it
# (a DNS label: lower-case letters, digits and hyphens, beginning with a letter, at most 24)
name: regent

# how many containers, each an etcd voter
# (a whole number from 3 to 9)
nodes: 3

# how many Mesos agents the rig has
# (a whole number from 1 to 9)
agents: 3

# the outside address at which Jupyter is served
# (an IPv4 address and a port, such as 127.0.0.1:8888)
listen: 127.0.0.1:8888

# serves Jupyter and the inspector over TLS; where tls-cert names no certificate, `up` makes one, and an authority to trust
# (true or false)
tls: false

# the certificate of Jupyter and the inspector, with those between it and its authority, in PEM; read again when it is renewed
# (a path)
#tls-cert: FILE

# the certificate's private key, in PEM (mode 0600)
# (a path)
#tls-key: FILE

# lets Jupyter and the inspector be served without TLS to other machines
# (true or false)
insecure: false

# names by which browsers reach this machine: the inspector answers to them, and `up --tls` writes them into its certificate
# (DNS names, separated by commas, such as lab.example.org)
#host-names: NAME[,NAME]

# origins beside Jupyter's own whose pages may use it, with the login of the person who opens them
# (origins as browsers write them, separated by commas, such as https://hub.example.org)
#allow-origin: ORIGIN[,ORIGIN]

# proxies in front of Jupyter whose headers X-Forwarded-Proto, -Host and -For are believed
# (IPv4 addresses, separated by commas)
#trusted-proxy: ADDRESS[,ADDRESS]

# the Calico pool of container addresses
# (an IPv4 network of 64 addresses or more that hosts may have, such as 10.60.0.0/16)
#pool: CIDR

# CPUs of each container
# (a number from 0.1 to 64, at most three decimals)
cpus: 0.5

# memory of each container, in MiB; where absent, half of this machine's divided by the nodes (512 to 2048), or 1024 on your own Mesos
# (a whole number from 256 to 1048576)
#mem: MIB

# the node image: a file for `up`, a name for `run`
# (the path of an image archive, or an image name)
#image: IMAGE

# what a notebook has beside Python: numpy, pandas and matplotlib, or nothing
# (full or minimal)
notebook: full

# Python packages of yours that are built into the node image
# (a file as `pip install -r` takes it)
#requirements: FILE

# the Mesos masters; the embedded one where absent
# (http://host:port, a list of them, or zk://host:port,…/path)
#mesos: URL

# the principal to subscribe as, where the Mesos masters authenticate frameworks
# (a name without spaces and colons)
#mesos-principal: NAME

# the principal's secret (mode 0600)
# (a path)
#mesos-secret-file: FILE

# the certificate authority of masters that speak TLS, in PEM
# (a path)
#mesos-ca: FILE

# the roles in which resources are wanted; what is reserved for them is used first
# (Mesos roles, separated by commas, such as * or web/staging)
mesos-roles: ["*"]

# the Mesos containerizer that makes the containers; chosen by what the agents have where absent
# (docker, where Mesos' Docker executor joins CNI networks, or mesos)
#containerizer: KIND

# a folder with Calico's own programs; the embedded ones where absent
# (a folder with calico, calico-ipam and calico-felix)
#calico-bin: DIR

# etcd's heartbeat interval, in milliseconds; auto: a tenth of the election timeout
# (auto, or a whole number from 5 to 5000)
heartbeat-ms: auto

# etcd's election timeout, in milliseconds, at least five heartbeats; auto: from stall-ms; `status` says which, and why
# (auto, or a whole number from 25 to 50000)
election-ms: auto

# whether an etcd member waits until the disk has what it writes; auto: not, because a container that is gone never comes back
# (auto or always)
etcd-fsync: auto

# warm: each container keeps a Jupyter ready (up to 140 MB), which serves at once when it leads; cold: Jupyter is started then
# (warm or cold)
standby: warm

# where Mesos says that most etcd members have ended: auto, the one that knows most goes on by itself; ask, Regent waits for `regent recover`
# (auto or ask)
on-quorum-loss: auto

# daemons that stand by: one of them goes on where the one in charge is lost
# (a whole number from 0 to 2)
standbys: 0

# Mesos masters of the rig; of three, one is elected through a ZooKeeper ensemble, which is installed for it
# (1 or 3)
masters: 1

# how much the daemon logs
# (fatal, error, warn, info, debug or trace)
log-level: info

# where the inspector is served
# (an IPv4 address and a port, 0 for any that is free, such as 127.0.0.1:7000; or off)
inspect: 127.0.0.1:0

# lets people who have the address of `regent inspect --control` send events to the statecharts
# (true or false)
allow-control: false
