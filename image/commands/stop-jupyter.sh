#!/bin/bash
# Stops Jupyter with SIGTERM, and with SIGKILL after 0.3 s.
sv down jupyter
for _ in {1..12}; do
  [[ $(sv status jupyter) != down:* ]] || exit 0
  sleep 0.025
done
sv kill jupyter
sv -w 2 down jupyter
