#!/bin/bash
# find-neighbour.sh ADDRESS: prints the neighbour entry if a machine on the local network answers ARP for the address.
# A minimal Debian has neither ping nor arping, so a datagram to the discard port triggers the request.
ip neighbour flush to "$1"
echo >"/dev/udp/$1/9"
sleep 1.2
ip neighbour show to "$1" nud reachable
