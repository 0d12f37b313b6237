#!/bin/bash
# write-hosts REVOCATION_FILE: reads the revocation list (one line, escaped for `printf %b`), then the hosts table.
# The list comes first, so that a replaced container is refused as soon as its name is reassigned.
umask 022
read -r list
printf %b "$list" > "$1.new" || exit
cmp -s "$1.new" "$1" || mv "$1.new" "$1" || exit

# /etc/hosts is a bind mount and cannot be renamed over. It is rewritten only if it differs, because a reader could see it empty.
IFS= read -rd '' table
is_current() { ! IFS= read -rd '' current < /etc/hosts && [ "$current" = "$table" ]; }
is_current || { printf %s "$table" > /run/regent/hosts.new && cat /run/regent/hosts.new > /etc/hosts && is_current; }
