#!/bin/bash
# keep-firewall.sh TABLE RULES: restores the table when another program flushes it, as a reload of Debian's nftables.service does.
set -u
table=$1 rules=$2

restore() {
  if [[ $(nft list chain inet "$table" prerouting 2>/dev/null) != *drop* ]]; then
    echo "the table $table was flushed; restoring it"
    nft --file "$rules"
  fi
}

# nftables 1.1 cannot parse "monitor destroy rules".
nft monitor rules | grep --line-buffered -F "delete rule inet $table postrouting " | {
  # Covers a flush before the monitor has subscribed.
  read -rt 1
  restore
  while read -r; do restore; done
}
