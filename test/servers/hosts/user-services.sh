#!/usr/bin/env bash
# Runs on a test host and plays a user who has Docker, GlusterFS and a LAN of their own.
#
#   user-services.sh start   starts the services, a web server in a container and a neighbour on the LAN
#   user-services.sh reach   uses each of them and prints one line per success
#   user-services.sh state   prints the host's configuration, without counters and timers
set -euo pipefail
host=192.168.77.1 neighbour=192.168.77.2

start_lan() {
  ip netns add neighbour
  ip link add lan type veth peer name eth0 netns neighbour
  ip address add $host/24 dev lan
  ip link set lan up
  ip -n neighbour address add $neighbour/24 dev eth0
  ip -n neighbour link set eth0 up
  mkdir -p /srv/www/bin
  echo ok >/srv/www/index.html
  systemd-run --quiet --unit=neighbour nsenter --net=/run/netns/neighbour busybox httpd -f -h /srv/www
}

start_docker() {
  mkdir -p /etc/docker
  echo '{"log-opts": {"max-size": "1m"}, "data-root": "/srv/docker", "live-restore": true}' >/etc/docker/daemon.json
  systemctl enable --now docker.service docker.socket containerd.service
  cp /bin/busybox /srv/www/bin
  tar -C /srv/www -c . | docker import - web
  docker run --detach --name web --publish 8080:80 web busybox httpd -f -h /
}

start_gluster() {
  systemctl enable --now glusterd.service
  gluster --mode=script volume create share $host:/srv/brick force
  gluster --mode=script volume start share
  glusterfs --volfile-server=$host --volfile-id=/share /mnt
}

reach() {
  echo "published port: $(nsenter --net=/run/netns/neighbour curl -sS -m 10 http://$host:8080)"
  echo "container to LAN: $(timeout 20 docker exec web busybox wget -qO- http://$neighbour)"
  echo "volume: $(echo ok >/mnt/file && cat /srv/brick/file && rm /mnt/file)"
}

state() {
  ip -oneline link
  ip -4 -oneline address
  ip -4 route show table all
  ip rule
  ip netns list
  nft --stateless list ruleset
  sysctl --all --pattern '^net\.(ipv[46]\.(conf|ip_forward)|bridge)' 2>/dev/null
  findmnt --raw --output TARGET,FSTYPE,PROPAGATION
  systemctl list-unit-files --no-legend --state=enabled
  systemctl show --property=Id,ActiveState,MainPID docker.service containerd.service glusterd.service
  docker inspect --format '{{.State.Pid}} {{.State.StartedAt}}' web
  docker images --quiet
  gluster --mode=script pool list
  gluster --mode=script volume status
  find /etc /opt /usr/local /var/lib/glusterd -type f -exec md5sum {} + | sort -k 2
  find /opt /var/lib /var/log -maxdepth 1 ! -name regent | sort
}

case $1 in
  start)
    start_lan
    start_docker
    start_gluster
    ;;
  reach) reach ;;
  state) state ;;
  *) echo "user-services.sh: unknown action: $1" >&2 && exit 2 ;;
esac
